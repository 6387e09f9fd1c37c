#include "keep/free_names.h"
#include <algorithm>
#include "virtuallog/consumer_log.h"

namespace vlog::keep {
namespace {

using virtuallog::Chain;

// From the newest state, which stray records may follow.
Task<StatusOr<std::optional<SegmentIndex>>> FindSourceBirth(TableRestore* table) {
  const Lsn first = table->restored().origin.keeping.floor;
  std::optional<SegmentIndex> born;
  Lsn end = table->restored().origin.base;
  for (uint64_t span = 1; !born && end > first; span *= 2) {
    const Lsn from(end.value() - std::min(span, end - first));
    table->Seek(from);
    for (Lsn next = from; next < end;) {
      StatusOr<virtuallog::ReadItem> item = co_await table->Next();
      VLOG_CO_RETURN_IF_ERROR(item);
      next = item->gap ? item->gap->end : item->runs.back().end;
      CutRuns(end, &item->runs);
      for (const virtuallog::RecordRun& run : item->runs) {
        run.ForEach([&born](Lsn, std::string_view record) {
          if (auto state = virtuallog::DecodeState(record); state.ok()) born = state->source_born;
        });
      }
    }
    end = from;
  }
  co_return born;
}

}  // namespace

Task<StatusOr<FreeName>> ReadFreeName(metastore::Metastore* metastore, std::string log) {
  StatusOr<metastore::Versioned> read = co_await metastore->Read(log);
  if (absl::IsNotFound(read.status())) co_return FreeName();
  VLOG_CO_RETURN_IF_ERROR(read);
  if (read->value.empty()) co_return FreeName{read->version, SegmentIndex()};
  StatusOr<Chain> chain = Chain::Decode(read->value);
  VLOG_CO_RETURN_IF_ERROR(chain);
  if (!chain->deleted())
    co_return WithCauses(absl::AlreadyExistsError("there is a log '" + log + "' already"),
                         kCauseLogExists);
  co_return FreeName{read->version, SegmentIndex(chain->last().index.value() + 1)};
}

Task<StatusOr<FreeName>> ReserveFreeName(metastore::Metastore* metastore, std::string log) {
  StatusOr<FreeName> name = co_await ReadFreeName(metastore, log);
  VLOG_CO_RETURN_IF_ERROR(name);
  // After a purge, the first index is known only once the name is in the catalog.
  StatusOr<metastore::Versioned> empty = co_await metastore->Read(log);
  if (metastore::IsPurged(empty.status())) {
    (void)co_await metastore->Reserve(log, Version());
    empty = co_await metastore->Read(log);
  }
  if (!empty.ok() || !empty->value.empty()) co_return name;
  co_return FreeName{empty->version, metastore::FirstIndexAt(empty->version)};
}

Task<void> DiscardCopy(Context* context, metastore::Metastore* metastore, std::string log,
                       virtuallog::Segment copy) {
  StatusOr<FreeName> name = co_await ReadFreeName(metastore, log);
  if (!name.ok() || name->next > copy.index) co_return;
  const virtuallog::Proposal why{copy.made.id, virtuallog::kMarkerKind, "", "its restore failed",
                                 copy.made.who};
  const Chain grave = Chain::Begin(copy.made, copy.made_at, copy.index).Delete(why, copy.made_at);
  const StatusOr<Version> written = co_await metastore->Write(log, grave.Encode(), name->version);
  loglets::LogletKind* kind = *context->factory.KindOf(copy.made);
  if (written.ok()) (void)co_await kind->Drop(log, SegmentIndex(), grave.last().index);
}

Task<Status> RetireSourceBirth(env::Env* env, metastore::Metastore* metastore,
                               std::string cursor_log, TableRestore* table) {
  const auto consumer = virtuallog::ParseConsumerLog(cursor_log);
  if (!consumer) co_return absl::OkStatus();
  const StatusOr<std::optional<SegmentIndex>> found = co_await FindSourceBirth(table);
  VLOG_CO_RETURN_IF_ERROR(found);
  const SegmentIndex born = found->value_or(SegmentIndex(virtuallog::kOrphanedBirth));
  if (born.value() >= virtuallog::kOrphanedBirth) co_return absl::OkStatus();
  Status written = absl::AbortedError("the name is in use");
  for (int attempt = 0; attempt < 4 && absl::IsAborted(written); ++attempt) {
    const StatusOr<FreeName> name = co_await ReserveFreeName(metastore, consumer->source);
    if (absl::IsAlreadyExists(name.status())) co_return absl::OkStatus();
    if (!name.ok() || name->next > born) co_return name.status();
    const virtuallog::Proposal why{ProposalId(env->RandomId()), virtuallog::kMarkerKind, "",
                                   "a cursor was restored without it", env->ProcessName()};
    const Chain grave = Chain::Begin(why, env->WallNow(), born).Delete(why, env->WallNow());
    written = (co_await metastore->Write(consumer->source, grave.Encode(), name->version)).status();
  }
  co_return written;
}

}  // namespace vlog::keep

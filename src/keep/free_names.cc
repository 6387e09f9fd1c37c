#include "keep/free_names.h"

namespace vlog::keep {
using virtuallog::Chain;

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

}  // namespace vlog::keep

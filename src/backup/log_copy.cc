#include "backup/log_copy.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/crc32c.h"
#include "virtuallog/consumer_log.h"

namespace vlog::backup {
namespace {

using virtuallog::Chain;
using virtuallog::Gap;
using virtuallog::Proposal;

using virtuallog::RecordRun;

constexpr int kMostRestarts = 20;
// A local loglet remembers every writer of a segment until it is sealed.
constexpr size_t kMostWriters = 10'000;

// The records of `run` as a batch of their own. The body is shared if it holds exactly these.
Batch BatchOf(const RecordRun& run) {
  Batch batch;
  batch.header.writer = run.first_id.writer;
  batch.header.first = run.first_id.seq;
  batch.header.count = static_cast<uint32_t>(run.end - run.begin);
  batch.body = run.body;
  if (run.skipped == 0 && HoldsItsRecords(batch)) {
    batch.body_crc = Crc32c(batch.body.view());
    return batch;
  }
  BatchBuilder builder(batch.header.writer, batch.header.first);
  run.ForEach([&builder](Lsn, std::string_view payload) { builder.Add(payload); });
  return std::move(builder).Finish();
}

// Writes one log. Lost ranges get segments of their own, so that the others can be replicated.
class SegmentWriter final : public keep::LogSink {
 public:
  SegmentWriter(env::Env* env, storage::Journal* journal, SegmentFormat format, std::string name,
                SegmentIndex born, CursorBirths* births)
      : env_(env),
        journal_(journal),
        format_(std::move(format)),
        born_(born),
        births_(births),
        consumer_(virtuallog::ParseConsumerLog(name)) {
    summary_.name = std::move(name);
  }

  Lsn position() const override { return summary_.records.end; }

  Task<Status> Skip(Gap gap) override {
    if (gap.why == Gap::Why::kDataLoss) co_return co_await Lose(gap.end);
    if (!segments_.empty() && ++restarts_ > kMostRestarts) {
      co_return absl::UnavailableError("the log is being trimmed faster than it can be copied");
    }
    Restart(gap.end);
    co_return absl::OkStatus();
  }

  // Discards what was written; the log begins at `first`.
  void Restart(Lsn first) {
    for (const Written& segment : segments_) {
      journal_->DropStream(segment.stream,
                           [journal = journal_](const Status&) { journal->ReclaimSoon(); });
    }
    segments_.clear();
    open_ = false;
    summary_.records = {first, first};
    summary_.missing.clear();
    summary_.checksum = 0;
  }

  Task<Status> Write(std::vector<RecordRun> runs) override {
    for (const RecordRun& run : runs) {
      if (consumer_) run.ForEach([this](Lsn, std::string_view record) { NoteCursor(record); });
      Batch batch = BatchOf(run);
      auto known = writers_.find(batch.header.writer);
      bool fits = known == writers_.end() ? writers_.size() < kMostWriters
                                          : batch.header.first > known->second;
      if (!open_ || !fits || lost_) {
        Status begun = co_await Begin(/*lost=*/false);
        VLOG_CO_RETURN_IF_ERROR(begun);
      }
      Add(std::move(batch));
    }
    co_return co_await Flush();
  }

  Task<Status> Lose(Lsn end) {
    if (!open_ || !lost_) {
      Status begun = co_await Begin(/*lost=*/true);
      VLOG_CO_RETURN_IF_ERROR(begun);
      summary_.missing.push_back({position(), end});
    }
    summary_.records.end = summary_.missing.back().end = end;
    co_return absl::OkStatus();
  }

  Task<Status> StopCursor() {
    if (!format_.stops_cursor || !cursor_) co_return absl::OkStatus();
    unstopped_ = summary_;
    std::vector<RecordRun> stop(1, virtuallog::StopRecordOf(*cursor_, position()));
    co_return co_await Write(std::move(stop));
  }

  Task<Status> Seal() {
    if (!std::exchange(open_, false)) co_return absl::OkStatus();
    for (storage::Entry& entry : format_.seal_entries(Offset(position() - segments_.back().base))) {
      entries_.push_back(std::move(entry));
    }
    co_return co_await Flush();
  }

  // REQUIRES: the last segment is sealed.
  StatusOr<CopiedLog> Finish(const LogSource::Extent& extent, const loglets::Policy& policy) {
    summary_.policy = extent.policy;
    summary_.retention = extent.retention;
    summary_.write_quorum = extent.write_quorum;
    summary_.confirmed = std::clamp(extent.confirmed, summary_.records.begin, position());
    WallTime now = env_->WallNow();
    // A chain begins at LSN 0, so its first segment stands for what is trimmed, and is dropped at
    // once.
    Proposal trimmed = Propose(format_.active);
    trimmed.policy = policy;
    StatusOr<Chain> chain = Chain::Begin(std::move(trimmed), now, born_);
    for (const Written& segment : segments_) {
      chain = chain->Extend(chain->last().index, segment.base, segment.made, now);
      VLOG_RETURN_IF_ERROR(chain);
    }
    // A recovery may find a cursor of a later log of this name. Empty segments use up its index.
    constexpr uint64_t kMostSkipped = 1 << 20;
    const auto named = births_->highest.find(summary_.name);
    while (named != births_->highest.end() && chain->last().index < named->second) {
      if (named->second.value() - chain->last().index.value() > kMostSkipped)
        return absl::DataLossError(
            "a consumer's cursor is of a much later log of this name; delete that consumer");
      chain = chain->Extend(chain->last().index, position(), Propose(format_.active), now);
      VLOG_RETURN_IF_ERROR(chain);
    }
    Proposal last = Propose(format_.active);
    if (extent.ended) {
      last.kind = virtuallog::kMarkerKind;
      last.params.clear();
      last.reason = *extent.ended;
    }
    chain = chain->Extend(chain->last().index, position(), std::move(last), now);
    VLOG_RETURN_IF_ERROR(chain);
    ProposalId truncation(env_->RandomId());
    CopiedLog copied{summary_, chain->Truncate(summary_.records.begin, truncation).Encode()};
    if (unstopped_) {
      copied.summary.records = unstopped_->records;
      copied.summary.checksum = unstopped_->checksum;
    }
    if (cursor_ && virtuallog::AwaitsSeek(*cursor_)) copied.stopped_cursor = cursor_->cursor;
    return copied;
  }

 private:
  struct Written {
    Lsn base;
    Proposal made;
    storage::StreamId stream;
  };

  void NoteCursor(std::string_view record) {
    const StatusOr<virtuallog::ConsumerState> state = virtuallog::DecodeState(record);
    if (state.ok()) cursor_ = *state;
    if (!state.ok() || virtuallog::AwaitsSeek(*state)) return;
    SegmentIndex& highest = births_->highest[consumer_->source];
    highest = std::max(highest, state->source_born);
  }

  Proposal Propose(Proposal proposal) {
    proposal.id = ProposalId(env_->RandomId());
    proposal.who = env_->ProcessName();
    return proposal;
  }

  Task<Status> Begin(bool lost) {
    Status sealed = co_await Seal();
    VLOG_CO_RETURN_IF_ERROR(sealed);
    Proposal made = Propose(format_.sealed);
    LogletId id{summary_.name, SegmentIndex(born_.value() + segments_.size() + 1), made.id};
    // If the stream cannot be created, its entries fail too.
    storage::StreamId stream =
        journal_->CreateStream(format_.stream_kind, format_.stream_key(id), [](const Status&) {});
    segments_.push_back({position(), std::move(made), stream});
    writers_.clear();
    open_ = true;
    lost_ = lost;
    co_return absl::OkStatus();
  }

  void Add(Batch batch) {
    std::string summed = EncodeBatchHeader(batch.header);
    PutFixed(&summed, summary_.checksum);
    PutFixed(&summed, position().value());
    PutFixed(&summed, batch.body_crc);
    summary_.checksum = Crc32c(summed);
    auto [writer, first] = writers_.try_emplace(batch.header.writer);
    batch.header.first_in_loglet = first;
    if (!first) batch.header.prev = writer->second;
    writer->second = batch.header.last();
    loglets::StoredBatch stored{Offset(position() - segments_.back().base), std::move(batch)};
    entries_.push_back(format_.batch_entry(stored));
    summary_.records.end += stored.batch.header.count;
  }

  Task<Status> Flush() {
    if (entries_.empty()) co_return absl::OkStatus();
    std::vector<storage::Entry> entries;
    entries.swap(entries_);
    co_return co_await AppendEntries(env_, journal_, segments_.back().stream, std::move(entries));
  }

  env::Env* env_;
  storage::Journal* journal_;
  const SegmentFormat format_;
  const SegmentIndex born_;
  CursorBirths* const births_;
  const std::optional<virtuallog::ConsumerName> consumer_;
  SavedLog summary_;
  std::optional<virtuallog::ConsumerState> cursor_;  // the newest
  std::optional<SavedLog> unstopped_;                // before StopCursor()
  std::vector<Written> segments_;
  int restarts_ = 0;
  // Of the last segment.
  bool open_ = false;
  bool lost_ = false;
  std::map<WriterId, SeqNo> writers_;
  std::vector<storage::Entry> entries_;
};

}  // namespace

Task<Status> AppendEntries(env::Env* env, storage::Journal* journal, storage::StreamId stream,
                           std::vector<storage::Entry> entries) {
  struct Pending {
    size_t left = 0;
    Status status;
    async::Completer<Status> done;
  };
  // One entry that is refused alone would leave a hole before those that follow.
  for (const storage::Entry& entry : entries) {
    if (entry.payload.size() + entry.meta.size() <= journal->MaxEntryBytes()) continue;
    co_return absl::InvalidArgumentError(
        "a batch of records is too large for a journal file; raise the segment size");
  }
  if (entries.empty()) co_return absl::OkStatus();
  auto append = [journal, stream, &entries](async::Completer<Status> done) {
    auto pending = std::make_shared<Pending>();
    pending->left = entries.size();
    pending->done = std::move(done);
    for (storage::Entry& entry : entries) {
      entry.stream = stream;
      journal->Append(std::move(entry), storage::EntryClass::kData,
                      [pending](const Status& status) {
                        pending->status.Update(status);
                        if (--pending->left == 0) pending->done(pending->status);
                      });
    }
  };
  co_return co_await async::Completer<Status>::Await(env->scheduler(), std::move(append));
}

std::map<std::string, std::string> CursorBirths::Graves(env::Env& env,
                                                        const std::vector<SavedLog>& copied) const {
  std::map<std::string, SegmentIndex> missing = highest;
  for (const SavedLog& log : copied) missing.erase(log.name);
  std::map<std::string, std::string> graves;
  for (const auto& [name, born] : missing) {
    const Proposal why{ProposalId(env.RandomId()), virtuallog::kMarkerKind, "",
                       "it is not in the backup", env.ProcessName()};
    graves[name] = Chain::Begin(why, env.WallNow(), born).Delete(why, env.WallNow()).Encode();
  }
  return graves;
}

Task<StatusOr<CopiedLog>> CopyLog(env::Env* env, storage::Journal* journal, SegmentFormat format,
                                  std::string name, LogSource* source, loglets::Policy policy,
                                  CursorBirths* births) {
  SegmentWriter writer(env, journal, std::move(format), std::move(name), source->born(), births);
  StatusOr<LogSource::Extent> extent =
      co_await keep::CopyRecords(&env->scheduler(), source, &writer);
  if (!extent.ok()) writer.Restart(Lsn());
  VLOG_CO_RETURN_IF_ERROR(extent);
  Status sealed;
  if (!extent->ended) sealed = co_await writer.StopCursor();
  if (sealed.ok()) sealed = co_await writer.Seal();
  VLOG_CO_RETURN_IF_ERROR(sealed);
  co_return writer.Finish(*extent, policy);
}

}  // namespace vlog::backup

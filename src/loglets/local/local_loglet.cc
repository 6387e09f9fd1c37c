#include "loglets/local/local_loglet.h"

#include <algorithm>

#include "base/crc32c.h"

namespace vlog::loglets {

static_assert(WritersTable::kWindow == kMaxAppendWindow);

namespace {

Status GoneError() { return absl::FailedPreconditionError("the loglet was sealed and deleted"); }

}  // namespace

LocalLoglet::LocalLoglet(env::Env& env, storage::Journal& journal, LogletId id, size_t most_writers)
    : env_(env),
      journal_(journal),
      id_(std::move(id)),
      most_writers_(most_writers),
      changed_(env.scheduler()) {
  if (storage::Stream* stream = journal_.streams().Find(LocalStreamKey(id_))) stream_ = stream->id;
  writers_ = durable().writers();
  tail_ = Offset(durable().end());
}

const LocalState& LocalLoglet::durable() const {
  static const auto& empty = *new LocalState();
  storage::Stream* stream = journal_.streams().Find(stream_);
  return stream == nullptr ? empty : static_cast<const LocalState&>(*stream->state);
}

void LocalLoglet::Create() {
  if (stream_ != storage::StreamId(0)) return;
  auto created = [this, self = shared_from_this()](const Status& status) {
    if (!status.ok()) stream_ = storage::StreamId(0);  // the next call tries again
  };
  stream_ = journal_.CreateStream(kLocalStreamKind, LocalStreamKey(id_), created);
}

// A rival that is not durable yet may still be refused by the journal.
bool LocalLoglet::MustDefer(const Batch& batch, const Verdict& verdict) {
  if (!batch.expected || in_flight_ == 0) return false;
  auto same = [&](const auto& each) { return each.first.header.writer == batch.header.writer; };
  bool contested = *batch.expected >= TailHint() && *batch.expected < tail_;
  return (contested && verdict.judgement == Judgement::kNext) ||
         std::any_of(deferred_.begin(), deferred_.end(), same);
}

void LocalLoglet::Append(Batch batch, AppendDone done) {
  Verdict verdict = writers_.Judge(batch.header);
  if (MustDefer(batch, verdict)) {
    deferred_.emplace_back(std::move(batch), std::move(done));
    return;
  }
  StatusOr<Offset> at_once = Offset();
  bool settled = true;
  if (gone_) {
    at_once = GoneError();
  } else if (sealing_ > 0 || durable().sealed()) {
    at_once = absl::FailedPreconditionError("the loglet is sealed");
  } else if (Status fits = CheckFits(batch); !fits.ok()) {
    // Before anything counts on its place: what follows must not leave a hole.
    at_once = fits;
  } else if (verdict.judgement == Judgement::kTooOld) {
    at_once = absl::UnknownError("may be stored: the batch left the deduplication window");
  } else if (verdict.judgement == Judgement::kOutOfOrder) {
    at_once = absl::InvalidArgumentError("out of order: the writer's previous batch is missing");
  } else if (verdict.judgement == Judgement::kDuplicate && verdict.offset < TailHint()) {
    at_once = verdict.offset;
  } else if (verdict.judgement == Judgement::kDuplicate) {
    duplicates_.emplace(verdict.offset, std::move(done));
    return;
  } else if (batch.expected.value_or(tail_) != tail_) {
    at_once = *batch.expected < tail_ ? OffsetTaken() : OffsetAhead();
  } else if (batch.header.first_in_loglet && writers_.size() >= most_writers_) {
    // The table never forgets a writer. It is full: a sealed loglet gets a successor.
    at_once = absl::FailedPreconditionError("the loglet is sealed: too many writers");
    AppendSeal(std::string(), Offset(), [](const Status&) {});
  } else {
    settled = false;
  }
  if (settled) {
    env_.scheduler().Post([done = std::move(done), at_once]() mutable { done(at_once); });
    return;
  }
  writers_.Take(batch.header, tail_);
  Store(batch, tail_, std::move(done));
}

Task<Status> LocalLoglet::Fill(std::vector<StoredBatch> batches) {
  if (gone_) co_return absl::AbortedError("the segment was deleted while it was being copied");
  if (in_flight_ > 0 || sealing_ > 0)
    co_return absl::UnavailableError(
        "the segment is already being copied into this data directory");
  std::erase_if(batches, [this](const StoredBatch& each) { return each.first < tail_; });
  if (batches.empty()) co_return absl::OkStatus();
  if (durable().sealed())
    co_return absl::AbortedError(
        "the target segment is corrupt: an earlier attempt to copy it left it sealed but "
        "incomplete");
  for (const StoredBatch& each : batches) {
    Status fits = CheckFits(each.batch);
    VLOG_CO_RETURN_IF_ERROR(fits);
  }
  // The journal refuses all entries after one that it has refused.
  auto start = [&](async::Completer<Status> completer) {
    for (StoredBatch& each : batches) each.batch.header.first_in_loglet = false;
    for (size_t i = 0; i + 1 < batches.size(); ++i)
      Store(batches[i].batch, batches[i].first, [](const StatusOr<Offset>&) {});
    Store(batches.back().batch, batches.back().first,
          [completer = std::move(completer)](const StatusOr<Offset>& last) mutable {
            completer(last.status());
          });
  };
  co_return co_await async::Completer<Status>::Await(env_.scheduler(), start);
}

Status LocalLoglet::CheckFits(const Batch& batch) const {
  if (batch.body.size() + kBatchHeaderBytes <= journal_.MaxEntryBytes()) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "a batch of ", batch.body.size(),
      " bytes does not fit in a journal file; open the directory with a larger segment size"));
}

void LocalLoglet::Store(const Batch& batch, Offset offset, AppendDone done) {
  Create();
  tail_ = offset + batch.header.count;
  ++in_flight_;
  storage::Entry entry;
  entry.stream = stream_;
  entry.type = kBatchEntry;
  entry.first = offset.value();
  entry.count = batch.header.count;
  entry.meta = EncodeBatchHeader(batch.header);
  entry.payload = batch.body;
  entry.payload_crc = batch.body_crc;
  auto written = [this, self = shared_from_this(), offset,
                  done = std::move(done)](const Status& status) mutable {
    --in_flight_;
    StatusOr<Offset> result = offset;
    if (!status.ok()) result = status;
    Finish(offset, result, std::move(done));
    for (auto& [next, next_done] : std::exchange(deferred_, {})) {
      Append(std::move(next), std::move(next_done));
    }
  };
  journal_.Append(std::move(entry), storage::EntryClass::kData, std::move(written));
}

void LocalLoglet::Finish(Offset offset, StatusOr<Offset> result, AppendDone done) {
  std::vector<AppendDone> waiting;
  waiting.push_back(std::move(done));
  auto [begin, end] = duplicates_.equal_range(offset);
  for (auto it = begin; it != end; ++it) waiting.push_back(std::move(it->second));
  duplicates_.erase(begin, end);
  if (!result.ok()) {
    for (AppendDone& each : waiting) refused_.emplace_back(std::move(each), result.status());
    if (in_flight_ == 0) RollBack();
    return;
  }
  changed_.NotifyAll();
  for (AppendDone& each : waiting) each(result);
  // Batches behind this one may have been refused while it was on its way.
  if (in_flight_ == 0 && !refused_.empty()) RollBack();
}

void LocalLoglet::RollBack() {
  // The journal refused this batch and all behind it: what is durable is what is accepted.
  writers_ = durable().writers();
  tail_ = Offset(durable().end());
  for (auto& [done, status] : std::exchange(refused_, {})) done(status);
}

Task<StatusOr<Tail>> LocalLoglet::CheckTail() {
  if (gone_) co_return Tail{Offset(), true};
  VLOG_CO_RETURN_IF_ERROR(journal_.status());
  co_return Tail{TailHint(), durable().sealed()};
}

Task<StatusOr<Tail>> LocalLoglet::Await(Offset beyond, Instant deadline, uint64_t waits_ended) {
  while (!gone_ && TailHint() <= beyond && !durable().sealed()) {
    VLOG_CO_RETURN_IF_ERROR(journal_.status());
    if (waits_ended != waits_ended_) co_return WaitEnded();
    Status waited = co_await changed_.Wait(deadline);
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  co_return Tail{TailHint(), gone_ || durable().sealed()};
}

StatusOr<ReadResult> ToReadResult(StatusOr<storage::JournalRead> read) {
  VLOG_RETURN_IF_ERROR(read);
  ReadResult result;
  result.lost_end = Offset(read->lost_end);
  for (storage::Entry& entry : read->entries) {
    StatusOr<BatchHeader> header = DecodeBatchHeader(entry.meta);
    VLOG_RETURN_IF_ERROR(header);
    StoredBatch stored;
    stored.first = Offset(entry.first);
    stored.batch.header = *header;
    stored.batch.body = std::move(entry.payload);
    stored.batch.body_crc = entry.payload_crc;
    result.batches.push_back(std::move(stored));
  }
  return result;
}

Task<StatusOr<ReadResult>> LocalLoglet::Read(Offset from, Offset to, size_t max_bytes) {
  if (gone_ || from < TrimHint()) co_return absl::OutOfRangeError("the records were trimmed");
  if (from >= to || (to > TailHint() && !journal_.streams().lost_bound()))
    co_return absl::InvalidArgumentError(
        "a read must cover at least one record, and end at or before the tail");
  if (to > TailHint()) {
    // The chain knows of more than the journal does: damage has swallowed the rest.
    if (from >= TailHint()) {
      ReadResult lost;
      lost.lost_end = to;
      co_return std::move(lost);
    }
    to = TailHint();
  }
  StatusOr<storage::JournalRead> read =
      co_await journal_.Read(stream_, from.value(), to.value(), max_bytes);
  co_return ToReadResult(std::move(read));
}

Task<StatusOr<Offset>> LocalLoglet::Trim(Offset to) {
  if (gone_) co_return absl::OutOfRangeError("the loglet was trimmed and deleted");
  to = std::min(to, TailHint());
  if (to <= TrimHint()) co_return TrimHint();
  storage::Entry entry;
  entry.stream = stream_;
  entry.type = kTrimEntry;
  entry.first = to.value();
  Status written = co_await journal_.AppendControl(std::move(entry), storage::EntryClass::kRelief);
  VLOG_CO_RETURN_IF_ERROR(written);
  journal_.ReclaimSoon();
  co_return TrimHint();
}

Task<StatusOr<Sealed>> LocalLoglet::Seal(std::string proposal) {
  if (gone_) co_return GoneError();
  if (!durable().sealed()) {
    Status written = co_await WriteSeal(std::move(proposal), Offset());
    if (!written.ok() && !durable().sealed()) co_return written;
  }
  co_return Sealed{TailHint(), durable().proposal()};
}

Task<Status> LocalLoglet::WriteSeal(std::string proposal, Offset at_least) {
  auto start = [this, self = shared_from_this(), at_least,
                proposal = std::move(proposal)](async::Completer<Status> completer) mutable {
    AppendSeal(std::move(proposal), at_least, std::move(completer));
  };
  return async::Completer<Status>::Await(env_.scheduler(), std::move(start));
}

void LocalLoglet::AppendSeal(std::string proposal, Offset at_least, storage::AppendDone done) {
  // Nothing that comes later is taken; the tail is what lies before the seal in the journal.
  ++sealing_;
  Create();
  storage::Entry entry;
  entry.stream = stream_;
  entry.type = kSealEntry;
  entry.first = at_least.value();
  entry.payload = Bytes(std::move(proposal));
  entry.payload_crc = Crc32c(entry.payload.view());
  auto written = [this, self = shared_from_this(),
                  done = std::move(done)](const Status& status) mutable {
    --sealing_;
    if (durable().sealed()) writers_.Clear();
    changed_.NotifyAll();
    done(status);
  };
  journal_.Append(std::move(entry), storage::EntryClass::kControl, std::move(written));
}

}  // namespace vlog::loglets

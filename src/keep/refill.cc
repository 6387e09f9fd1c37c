#include "keep/refill.h"

#include <algorithm>
#include <utility>

#include "loglets/stall_watch.h"

namespace vlog::keep {
namespace {

constexpr Duration kRefillStep = std::chrono::seconds(1);
constexpr size_t kRefillBatchBytes = 32 << 10;
constexpr size_t kRefillWriteBytes = 1 << 20;
constexpr size_t kRefillWriteBatches = 1000;

}  // namespace

Task<Status> Refill::Begin() {
  virtuallog::Proposal& made = order_.segment.made;
  made.kind = context_.options.sealed_kind;
  made.id = ProposalId(loglets::StableHash(
      absl::StrCat(segment().base.value(), " ", order_.end.value(), " ", order_.content)));
  order_.segment.made_at = context_.env.WallNow();
  StatusOr<loglets::LogletKind*> kind = context_.factory.Find(made.kind);
  VLOG_CO_RETURN_IF_ERROR(kind);
  kind_ = *kind;
  loglets::ProposeRequest request;
  request.spread = loglets::StableHash(order_.log);
  request.policy = {made.kind, order_.policy.copies, order_.policy.write_quorum,
                    order_.policy.least_copies, order_.policy.candidates};
  StatusOr<std::string> params = co_await kind_->ProposeParams(request);
  request.policy = {made.kind};  // for a cluster that is smaller than the original
  if (absl::IsInvalidArgument(params.status())) params = co_await kind_->ProposeParams(request);
  VLOG_CO_RETURN_IF_ERROR(params);
  made.params = *std::move(params);
  filler_ = kind_->NewFiller(id(), made.params);
  if (filler_ == nullptr)
    co_return absl::UnimplementedError("records cannot be copied into a loglet of type " +
                                       made.kind);
  StatusOr<Offset> stored = co_await filler_->Begin();
  VLOG_CO_RETURN_IF_ERROR(stored);
  checked_ = segment().base;
  position_ = std::min(checked_ + stored->value(), order_.end);
  source_.Seek(position_);
  co_return absl::OkStatus();
}

void Refill::EndBatch() {
  if (!batch_) return;
  Offset first(position_ - segment().base - batch_->count());
  batches_.push_back({first, std::move(*batch_).Finish()});
  batch_.reset();
}

Task<Status> Refill::Flush() {
  std::vector<loglets::StoredBatch> all = std::exchange(batches_, {});
  for (size_t next = 0; next < all.size();) {
    std::vector<loglets::StoredBatch> some;
    for (size_t bytes = 0; next < all.size() && some.size() < kRefillWriteBatches; ++next) {
      bytes += all[next].batch.body.size();
      if (!some.empty() && bytes > kRefillWriteBytes) break;
      some.push_back(std::move(all[next]));
    }
    Status written = co_await filler_->Write(std::move(some));
    VLOG_CO_RETURN_IF_ERROR(written);
  }
  co_return absl::OkStatus();
}

Task<Status> Refill::Write(std::vector<virtuallog::RecordRun> runs) {
  for (const virtuallog::RecordRun& run : runs) {
    if (std::exchange(next_id_, run.first_id) != run.first_id) EndBatch();
    run.ForEach([this](Lsn, std::string_view payload) {
      if (batch_ && batch_->body_bytes() + payload.size() > kRefillBatchBytes) EndBatch();
      if (!batch_) batch_.emplace(next_id_.writer, next_id_.seq);
      batch_->Add(payload);
      next_id_.seq += 1;
      position_ += 1;
    });
  }
  return Flush();
}

Task<Status> Refill::Skip(virtuallog::Gap gap) {
  EndBatch();
  position_ = std::min(gap.end, order_.end);
  return Flush();
}

Task<Status> Refill::Fill(Instant until) {
  auto copied = co_await CopyRecords(&context_.env.scheduler(), &source_, this, until);
  if (!copied.ok() || position_ < order_.end) co_return copied.status();
  EndBatch();
  Status done = co_await Flush();
  if (done.ok()) done = co_await filler_->Finish(OffsetOf(order_.end));
  VLOG_CO_RETURN_IF_ERROR(done);
  auto loglet = co_await kind_->Open(id(), segment().made.params, OffsetOf(order_.end));
  if (loglet.ok()) filled_ = *loglet;
  co_return loglet.status();
}

// A gap in the copy must be one in the source too.
Task<Status> Refill::ReadBack() {
  auto read = co_await filled_->Read(OffsetOf(checked_), OffsetOf(order_.end), kRefillWriteBytes);
  if (read.ok() && !read->batches.empty()) {
    checked_ = segment().base + read->batches.back().end().value();
    co_return absl::OkStatus();
  }
  source_.Seek(checked_);
  StatusOr<virtuallog::ReadItem> item = co_await source_.Next();
  VLOG_CO_RETURN_IF_ERROR(item);
  if (!item->gap) {
    if (absl::IsUnavailable(read.status())) co_return read.status();
    co_return absl::AbortedError(absl::StrCat(
        "copying from the archive to the nodes failed: the copy lacks the record at LSN ",
        checked_.value()));
  }
  Lsn end = std::min(item->gap->end, order_.end);
  if (item->gap->why == virtuallog::Gap::Why::kDataLoss)
    progress_.gaps.push_back({"", "", checked_, end});
  checked_ = end;
  co_return absl::OkStatus();
}

Task<StatusOr<virtuallog::KeepReply>> Refill::Step() {
  async::Scheduler& scheduler = context_.env.scheduler();
  Instant until = scheduler.Now() + kRefillStep;
  Status done;
  if (filler_ == nullptr) done = co_await Begin();
  if (done.ok() && filled_ == nullptr) done = co_await Fill(until);
  while (done.ok() && filled_ != nullptr && checked_ < order_.end && scheduler.Now() < until) {
    done = co_await ReadBack();
    if (done.ok()) stalled_since_ = Instant::Max();
    if (!absl::IsUnavailable(done)) continue;
    // An error would discard what has been verified.
    stalled_since_ = std::min(stalled_since_, scheduler.Now());
    if (scheduler.Now() - stalled_since_ < loglets::StallWatch::kLimit)
      done = co_await scheduler.Sleep(kRefillStep / 4);
  }
  VLOG_CO_RETURN_IF_ERROR(done);
  progress_.worked = OffsetOf(position_).value() + OffsetOf(checked_).value();
  progress_.total = 2 * OffsetOf(order_.end).value();
  progress_.done = checked_ >= order_.end;
  co_return progress_;
}

}  // namespace vlog::keep

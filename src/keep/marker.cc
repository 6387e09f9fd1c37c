#include "keep/marker.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace vlog::keep {
namespace {

using virtuallog::Keeping;
using virtuallog::kMarksPerLimit;
using virtuallog::Marks;

constexpr Duration kFlushEvery = std::chrono::seconds(10);
constexpr Duration kCountFor = std::chrono::milliseconds(500);  // in one sample
constexpr int64_t kFinestMillis = 1000;
constexpr size_t kMostFineMarks = 4096;

int64_t SizeStep(const Keeping& keeping) {
  return std::max<int64_t>(1, static_cast<int64_t>(keeping.byte_limit() / kMarksPerLimit));
}

}  // namespace

Task<Status> Marker::Sample() {
  StatusOr<Lsn> tail = co_await log_.CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  // The clock is read after the tail, so no record below a mark is newer than the mark.
  StatusOr<WallTime> now = co_await context_.Now();
  VLOG_CO_RETURN_IF_ERROR(now);
  tail_ = *tail;
  time_ = *now;
  times_.Add({time_.unix_millis, tail_});
  if (times_.all.size() > kMostFineMarks) times_.Thin(kFinestMillis);
  co_return co_await Count();
}

void Marker::ForgetSizes() {
  sizes_ = Marks();
  counted_.reset();
}

Task<Status> Marker::Count() {
  std::shared_ptr<const virtuallog::Chain> chain = log_.known_chain();
  if (chain->keeping() == nullptr || chain->keeping()->byte_limit() == 0) {
    ForgetSizes();
    co_return absl::OkStatus();
  }
  const Keeping& keeping = *chain->keeping();
  if (counts_all_ != (keeping.retention.keep_bytes > 0)) ForgetSizes();
  counts_all_ = keeping.retention.keep_bytes > 0;
  if (!counted_ || counted_->lsn < keeping.sizes.last().lsn) {
    counted_ = keeping.sizes.last();
    sizes_.all.assign(1, *counted_);
  }
  if (!counts_all_) counted_->lsn = std::max(counted_->lsn, keeping.evicted);
  std::unique_ptr<virtuallog::Reader> reader = log_.NewUncheckedReader(counted_->lsn);
  async::Scheduler& scheduler = context_.env.scheduler();
  Instant until = scheduler.Now() + kCountFor;
  while (counting() && scheduler.Now() < until) {
    StatusOr<virtuallog::ReadItem> item = co_await reader->Fetch(until);
    if (absl::IsDeadlineExceeded(item.status())) break;
    VLOG_CO_RETURN_IF_ERROR(item);
    for (const virtuallog::RecordRun& run : item->runs) {
      run.ForEach([&](Lsn, std::string_view payload) {
        counted_->at += static_cast<int64_t>(payload.size());
      });
      counted_->lsn = run.end;
      if (counted_->at - sizes_.last().at >= SizeStep(keeping)) sizes_.Add(*counted_);
    }
    counted_->lsn = reader->position();
  }
  co_return absl::OkStatus();
}

Keeping Marker::With(Keeping keeping) const {
  keeping.times.Add(times_);
  bool same = counts_all_ == (keeping.retention.keep_bytes > 0);
  if (keeping.byte_limit() == 0 || !counted_ || !same) return keeping;
  keeping.sizes.Add(sizes_);
  keeping.sizes.Add(*counted_);
  return keeping;
}

Marks Marker::Times(const Keeping& keeping) const {
  Marks times;
  for (const virtuallog::Mark& mark : keeping.times.all) {
    if (times_.all.empty() || mark.lsn <= times_.all.front().lsn) times.Add(mark);
  }
  times.Add(times_);
  return times;
}

Task<Status> Marker::Flush(bool now) {
  std::shared_ptr<const virtuallog::Chain> chain = log_.known_chain();
  const Keeping* known = chain->keeping();
  if (known == nullptr) co_return absl::OkStatus();
  Lsn written = known->times.last().lsn;
  times_.DropUpTo(known->archive ? std::min(written, known->archive->end) : written);
  sizes_.DropUpTo(known->sizes.last().lsn);
  bool counted = counted_ && counted_->lsn > known->sizes.last().lsn;
  if (tail_ <= written && !counted) co_return absl::OkStatus();

  Instant began = context_.env.scheduler().Now();
  Duration every = kFlushEvery;
  if (known->retention.keep_for > Duration(0)) {
    every = std::min(every, known->retention.keep_for / kMarksPerLimit);
  }
  bool grown = counted && counted_->at - known->sizes.last().at >= SizeStep(*known);
  if (!now && !grown && flushed_at_ && began - *flushed_at_ < every) co_return absl::OkStatus();

  StatusOr<Lsn> first = co_await log_.TrimPoint();
  VLOG_CO_RETURN_IF_ERROR(first);
  virtuallog::SharedLog::KeepingChange add = [&](const virtuallog::Chain&, Keeping& keeping) {
    if (!keeping.retention.any() && !keeping.archive) return absl::OkStatus();
    keeping = With(std::move(keeping));
    keeping.times.DropUpTo(keeping.archive ? std::min(*first, keeping.archive->end) : *first);
    keeping.times.Thin(kFinestMillis);
    keeping.sizes.DropUpTo(*first);
    keeping.sizes.Thin(SizeStep(keeping));
    return absl::OkStatus();
  };
  Status added = co_await log_.ChangeKeeping(std::move(add));
  if (added.ok()) flushed_at_ = began;
  co_return added;
}

}  // namespace vlog::keep

#include "keep/log_source.h"

#include <algorithm>
#include <utility>

namespace vlog::keep {
namespace {

using virtuallog::Chain;
using virtuallog::Gap;
using virtuallog::ReadItem;

constexpr Duration kReadPatience = std::chrono::seconds(30);

class LiveLog final : public LogSource {
 public:
  LiveLog(virtuallog::SharedLog* log, std::optional<Lsn> tail)
      : log_(log), reader_(log->NewUncheckedReader(Lsn())), tail_(tail) {}

  SegmentIndex born() const override { return log_->known_chain()->born(); }

  Task<StatusOr<Extent>> Measure() override {
    StatusOr<Lsn> tail = co_await log_->CheckTail();
    VLOG_CO_RETURN_IF_ERROR(tail);
    // The replica that is read may have missed a trim.
    StatusOr<Lsn> trim = co_await log_->TrimPoint();
    VLOG_CO_RETURN_IF_ERROR(trim);
    trim_ = *trim;
    std::shared_ptr<const Chain> chain = log_->known_chain();
    Extent extent;
    extent.tail = extent.confirmed = std::min(*tail, tail_.value_or(*tail));
    if (chain->keeping() != nullptr) extent.retention = chain->keeping()->retention;
    extent.policy = log_->IntendedPolicy();
    extent.write_quorum = log_->IntendedQuorum();
    if (chain->ended() && chain->last().base == extent.tail)
      extent.ended = chain->last().made.reason;
    co_return extent;
  }

  Task<StatusOr<ReadItem>> Next() override {
    if (reader_->position() < trim_) {
      ReadItem trimmed;
      trimmed.gap = Gap{reader_->position(), trim_};
      reader_->SkipTo(trim_);
      co_return trimmed;
    }
    async::Scheduler& scheduler = log_->env().scheduler();
    Instant deadline = scheduler.Now() + kReadPatience;
    for (env::Retry retry = log_->NewRetry();;) {
      StatusOr<ReadItem> item = co_await reader_->Fetch(deadline);
      const bool again = co_await retry.After(item.status(), deadline);
      if (!again) co_return item;
    }
  }

  void Seek(Lsn to) override { reader_ = log_->NewUncheckedReader(to); }

 private:
  virtuallog::SharedLog* log_;
  std::unique_ptr<virtuallog::Reader> reader_;
  const std::optional<Lsn> tail_;
  Lsn trim_;
};

}  // namespace

std::unique_ptr<LogSource> ReadLiveLog(virtuallog::SharedLog* log, std::optional<Lsn> tail) {
  return std::make_unique<LiveLog>(log, tail);
}

void CutRuns(Lsn end, std::vector<virtuallog::RecordRun>* runs) {
  while (!runs->empty() && runs->back().begin >= end) runs->pop_back();
  if (!runs->empty()) runs->back().end = std::min(runs->back().end, end);
}

Task<StatusOr<LogSource::Extent>> CopyRecords(async::Scheduler* scheduler, LogSource* source,
                                              LogSink* sink, Instant until) {
  StatusOr<LogSource::Extent> extent = co_await source->Measure();
  while (extent.ok() && sink->position() < extent->tail) {
    StatusOr<ReadItem> item = co_await source->Next();
    VLOG_CO_RETURN_IF_ERROR(item);
    bool trimmed = item->gap && item->gap->why == Gap::Why::kTrimmed;
    if (item->gap && !trimmed) item->gap->end = std::min(item->gap->end, extent->tail);
    CutRuns(extent->tail, &item->runs);
    Task<Status> write = item->gap ? sink->Skip(*item->gap) : sink->Write(std::move(item->runs));
    Status written = co_await std::move(write);
    VLOG_CO_RETURN_IF_ERROR(written);
    if (trimmed) extent = co_await source->Measure();
    if (scheduler->Now() >= until) break;
  }
  co_return extent;
}

}  // namespace vlog::keep

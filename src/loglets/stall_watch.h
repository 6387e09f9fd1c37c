// Work that grows with the data has no deadline. This decides when it has stopped making progress.
#ifndef VLOG_LOGLETS_STALL_WATCH_H_
#define VLOG_LOGLETS_STALL_WATCH_H_

#include <algorithm>
#include <utility>

#include "async/scheduler.h"

namespace vlog::loglets {

// The work consists of requests of a bounded size. Their timeout starts short, so that another
// replica is tried soon, and doubles with each retry, so that a slow disk gets its time.
class StallWatch {
 public:
  static constexpr Duration kFirstTimeout = std::chrono::seconds(2);
  static constexpr Duration kLimit = std::chrono::minutes(1);

  explicit StallWatch(async::Scheduler& scheduler)
      : scheduler_(scheduler), progress_at_(scheduler.Now()) {}

  [[nodiscard]] Duration Timeout(Duration first = kFirstTimeout) const {
    return first + kFirstTimeout * ((1 << std::min(retries_, kMostDoublings)) - 1);
  }
  void Advanced() {
    progress_at_ = scheduler_.Now();
    advanced_ = true;
    stalled_ = false;
  }
  // Takes the outcome of a request that the work needs.
  void Note(const Status& outcome) {
    failed_ = failed_ || MayPass(outcome);
    if (!outcome.ok()) last_error_ = outcome;
  }
  // To be appended to an error; "" if no request has failed.
  [[nodiscard]] std::string Cause() const {
    return last_error_.ok() ? "" : ": " + Message(last_error_);
  }
  static bool MayPass(const Status& error) {
    return absl::IsUnavailable(error) || absl::IsUnknown(error) || absl::IsDeadlineExceeded(error);
  }

  // Whether to continue after an attempt that left the work incomplete. It pauses before it says
  // yes. Work that is refused at once, from its start, gets only one retry.
  Task<bool> Retry() {
    stalled_ = std::exchange(failed_, false) || stalled_;
    const Duration idle = scheduler_.Now() - progress_at_;
    const bool refused = !advanced_ && retries_ > 0 && idle < kFirstTimeout;
    if (!stalled_ || refused || idle >= kLimit) co_return false;
    ++retries_;
    const Status slept = co_await scheduler_.Sleep(kPause);
    co_return slept.ok();
  }

 private:
  static constexpr Duration kPause = std::chrono::milliseconds(250);
  static constexpr int kMostDoublings = 4;

  async::Scheduler& scheduler_;
  Instant progress_at_;
  Status last_error_;
  int retries_ = 0;
  bool advanced_ = false;  // ever
  bool failed_ = false;    // a request of this attempt
  bool stalled_ = false;   // an attempt failed, and nothing has advanced since
};

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_STALL_WATCH_H_

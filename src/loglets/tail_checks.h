// Shares linearizable tail checks among the callers of one opened loglet or log.
//
// A call takes only the result of a round that starts after it (race 44). On a local network one
// round runs at a time. Over a long distance they overlap, so that no call waits for an earlier
// one.
#ifndef VLOG_LOGLETS_TAIL_CHECKS_H_
#define VLOG_LOGLETS_TAIL_CHECKS_H_

#include <functional>

#include "async/event.h"
#include "base/send_window.h"
#include "loglets/loglet.h"

namespace vlog::loglets {

// Thread rule: the scheduler's executor. It outlives its calls.
class TailChecks {
 public:
  TailChecks(async::Scheduler& scheduler, std::function<Task<StatusOr<Tail>>()> round)
      : scheduler_(scheduler), round_(std::move(round)), ended_(scheduler) {}

  // Rounds of an earlier `segment` may wait for its replicas, so they hold up no new one.
  Task<StatusOr<Tail>> Join(Duration distance, SegmentIndex segment = SegmentIndex()) {
    if (segment > segment_) running_ = 0;
    segment_ = std::max(segment_, segment);
    const uint64_t mine = started_ + 1;
    while (finished_ < mine) {
      const Instant opens = started_ < mine ? window_.OpensAt(running_, distance) : Instant::Max();
      if (scheduler_.Now() < opens) {
        Status waited = co_await ended_.Wait(opens);
        if (absl::IsCancelled(waited)) co_return waited;
        continue;
      }
      window_.Sent(scheduler_.Now());
      started_ = mine;
      ++running_;
      segment = segment_;
      StatusOr<Tail> tail = co_await round_();
      if (segment == segment_) --running_;
      if (mine > finished_) result_ = tail;
      finished_ = std::max(finished_, mine);
      ended_.NotifyAll();
      if (tail.ok()) co_return tail;
    }
    co_return result_;
  }

 private:
  static constexpr size_t kMostRounds = 64;

  async::Scheduler& scheduler_;
  const std::function<Task<StatusOr<Tail>>()> round_;
  SendWindow window_{1, kMostRounds};
  SegmentIndex segment_;
  size_t running_ = 0;  // rounds that began on it
  uint64_t started_ = 0;
  uint64_t finished_ = 0;  // the newest round that has
  StatusOr<Tail> result_;  // of that round
  async::Event ended_;
};

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_TAIL_CHECKS_H_

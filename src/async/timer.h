// A timer that cancels its earlier setting, and the ticks that periodic work shares. Both save
// wake-ups of the event loop.
#ifndef VLOG_ASYNC_TIMER_H_
#define VLOG_ASYNC_TIMER_H_

#include <functional>
#include <memory>
#include <utility>

#include "async/scheduler.h"
#include "base/ids.h"

namespace vlog::async {

// A member of an object that a shared_ptr owns. It does not keep that owner alive, and the owner
// may outlive the scheduler. Thread rule: the scheduler's executor.
class Timer {
 public:
  Timer() = default;
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  // Instant::Max() unless it is set.
  [[nodiscard]] Instant due() const { return due_; }

  // Calls `fire` with the owner at `when`, instead of what was set before.
  template <typename Owner, typename Fire>
  void Set(Scheduler& scheduler, Instant when, std::weak_ptr<Owner> owner, Fire fire) {
    Cancel(scheduler);
    due_ = when;
    id_ = scheduler.StartTimer(when, [this, owner = std::move(owner), fire] {
      const std::shared_ptr<Owner> self = owner.lock();
      if (self == nullptr) return;
      due_ = Instant::Max();
      id_ = 0;
      std::invoke(fire, *self);
    });
  }
  void Cancel(Scheduler& scheduler) {
    due_ = Instant::Max();
    if (id_ != 0) scheduler.CancelTimer(std::exchange(id_, 0));
  }

 private:
  Instant due_ = Instant::Max();
  TimerId id_ = 0;
};

inline constexpr Duration kTickPeriod = std::chrono::milliseconds(100);

// The first tick after `time`. All ticks of a node lie on one grid, and nodes differ in their
// phase. A client has node 0.
inline Instant TickAfter(Instant time, NodeId node = NodeId(), Duration period = kTickPeriod) {
  constexpr Duration kPhaseStep = std::chrono::microseconds(38'197);  // the golden section
  const Duration phase = static_cast<int64_t>(node.value() % 1024) * kPhaseStep;
  return time + (period - (time.since_start() + phase) % period);
}

// For work that has to repeat within each `period`, but not within half of it. Work that is off the
// grid returns to it in two steps.
inline Instant NextPeriod(Instant now, NodeId node, Duration period) {
  const Duration left = TickAfter(now, node, period) - now;
  return now + (2 * left < period ? (left + period) / 2 : left);
}

}  // namespace vlog::async

#endif  // VLOG_ASYNC_TIMER_H_

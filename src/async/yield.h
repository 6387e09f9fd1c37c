// Lets other work run.
#ifndef VLOG_ASYNC_YIELD_H_
#define VLOG_ASYNC_YIELD_H_

#include "async/scheduler.h"

namespace vlog::async {

// Resumes as work of its own. On a real executor a spawned task runs inside Spawn() until it first
// waits, so one that must not re-enter its caller begins with this.
inline Task<Status> Yield(Scheduler& scheduler) {
  auto later = [&scheduler](Completer<Status> resume) {
    scheduler.Post([resume = std::move(resume)]() mutable { resume(absl::OkStatus()); });
  };
  return Completer<Status>::Await(scheduler, std::move(later));
}

}  // namespace vlog::async

#endif  // VLOG_ASYNC_YIELD_H_

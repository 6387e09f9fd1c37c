// Somebody who swaps in a process of his own, so that he can die while he does it.
#ifndef VLOG_TOOLS_VLOG_BENCH_SWAPPER_H_
#define VLOG_TOOLS_VLOG_BENCH_SWAPPER_H_

#include <string>

#include "async/scheduler.h"
#include "local_cluster/child_process.h"
#include "sim/scenario/event.h"

namespace vlog::cli::bench {

// Thread rule: the shell's loop, on the main thread.
class Swapper {
 public:
  // `errors`: a file for what the processes say.
  Swapper(async::Scheduler& scheduler, std::string nodes, std::string log, std::string errors)
      : scheduler_(scheduler),
        nodes_(std::move(nodes)),
        log_(std::move(log)),
        errors_(std::move(errors)) {}

  // kCancelled: it was killed; others may still finish the swap. kUnavailable: it was refused.
  // kUnknown. REQUIRES: one at a time.
  Task<Status> Swap(scenario::Swap swap);
  // Whoever swaps now; nothing if nobody does.
  void Kill();

 private:
  async::Scheduler& scheduler_;
  const std::string nodes_;
  const std::string log_;
  const std::string errors_;
  local_cluster::ChildProcess process_;
  bool killed_ = false;
};

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_SWAPPER_H_

// Runs commands of `vlog` in processes of their own, which an event or the end of a run can kill.
#ifndef VLOG_TOOLS_VLOG_BENCH_OPERATOR_H_
#define VLOG_TOOLS_VLOG_BENCH_OPERATOR_H_

#include <functional>
#include <string>
#include <vector>

#include "async/event.h"
#include "sim/scenario/event.h"

namespace vlog::cli::bench {

// Thread rule: the shell's loop, on the main thread.
class Operator {
 public:
  // `folder` takes what the processes print.
  Operator(async::Scheduler& scheduler, std::string cluster, std::string log, std::string folder)
      : scheduler_(scheduler),
        cluster_(std::move(cluster)),
        log_(std::move(log)),
        folder_(std::move(folder)) {}

  void SetCluster(std::string cluster) { cluster_ = std::move(cluster); }
  // On `cluster`, unless that is "". kCancelled: `killed()` became true, and the command may still
  // take effect. kUnavailable: it was refused. kUnknown.
  Task<Status> Run(std::string cluster, std::vector<std::string> words,
                   std::function<bool()> killed);
  Task<Status> Swap(scenario::Swap swap);
  // Those that run now.
  void KillSwaps();

 private:
  async::Scheduler& scheduler_;
  std::string cluster_;
  const std::string log_;
  const std::string folder_;
  uint64_t commands_ = 0;
  uint64_t kills_ = 0;
  async::Event killed_{scheduler_};
};

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_OPERATOR_H_

// The readers of a peer: a watch for each, spread over its servers.
#ifndef VLOG_TOOLS_VLOG_BENCH_BESIDE_WATCHERS_H_
#define VLOG_TOOLS_VLOG_BENCH_BESIDE_WATCHERS_H_

#include <deque>

#include "sim/measure/deliveries.h"
#include "vlog/bench/beside/processes.h"
#include "vlog/bench/beside/writer.h"
#include "vlog/bench/result.h"

namespace vlog::cli::bench::beside {

// Thread rule: the Env's executor. Close() is awaited before it is destroyed.
class Watchers {
 public:
  Watchers(env::Env& env, measure::Deliveries& deliveries)
      : env_(env), deliveries_(deliveries), reading_(env.scheduler()) {}

  // Returns once all watches are confirmed.
  Task<Status> Start(const Peer* peer, const Processes* processes, Setup setup);
  // Not OK if a watch has failed.
  Task<Status> Close();

 private:
  Task<void> Read(Link* link);

  env::Env& env_;
  measure::Deliveries& deliveries_;
  std::deque<Link> links_;
  uint64_t watches_ = 0;
  uint64_t confirmed_ = 0;
  Status broken_;
  async::TaskGroup reading_;
};

}  // namespace vlog::cli::bench::beside

#endif  // VLOG_TOOLS_VLOG_BENCH_BESIDE_WATCHERS_H_

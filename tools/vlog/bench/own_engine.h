// Three servers of etcd or ZooKeeper that the bench has started, and their initialized prefix.
#ifndef VLOG_TOOLS_VLOG_BENCH_OWN_ENGINE_H_
#define VLOG_TOOLS_VLOG_BENCH_OWN_ENGINE_H_

#include <memory>
#include <string>

#include "vlog/bench/beside/processes.h"

namespace vlog::cli::bench {

// Thread rule: the main thread. The servers end with this.
class OwnEngine {
 public:
  OwnEngine(boost::asio::any_io_executor executor, const std::string& kind, std::string folder);

  // Errors as Processes::Start().
  Task<Status> Start();
  void Stop() { processes_.Stop(); }
  // REQUIRES: Start() was OK.
  std::string url() const { return processes_.url(); }

 private:
  const std::unique_ptr<env::Env> env_;
  beside::Processes processes_;
};

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_OWN_ENGINE_H_

// One peer: its servers are started, loaded as the log was, and ended.
#ifndef VLOG_TOOLS_VLOG_BENCH_BESIDE_RUN_H_
#define VLOG_TOOLS_VLOG_BENCH_BESIDE_RUN_H_

#include <boost/asio/any_io_executor.hpp>
#include <memory>
#include <string>

#include "vlog/bench/beside/processes.h"
#include "vlog/bench/writers.h"

namespace vlog::cli::bench::beside {

// Thread rule: the executor, on the main thread.
class PeerRun {
 public:
  // `folder`: where its servers store; made where it is missing.
  PeerRun(boost::asio::any_io_executor executor, const Peer& peer, Setup setup, std::string folder);

  // REQUIRES: called once, and awaited before this is destroyed.
  Task<PeerResult> Run();
  void Stop();

 private:
  Task<Status> Measure(PeerResult* result);
  // The same load for `time`; false: an append failed, or it was stopped.
  Task<Status> Write(Duration time, Result* result);
  Task<Status> Load(Result* result, measure::Deliveries* deliveries);
  Task<StatusOr<measure::Outlets>> Connect();

  const std::unique_ptr<env::Env> env_;
  const Peer& peer_;
  const Setup setup_;
  Processes processes_;
  Writers* load_ = nullptr;  // while it goes on
  bool stopped_ = false;
};

}  // namespace vlog::cli::bench::beside

#endif  // VLOG_TOOLS_VLOG_BENCH_BESIDE_RUN_H_

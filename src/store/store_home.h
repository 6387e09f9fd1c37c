// Where the logs of a StoreLoop come from: a directory, a cluster, or a node in this process.
#ifndef VLOG_STORE_STORE_HOME_H_
#define VLOG_STORE_STORE_HOME_H_

#include <boost/asio/any_io_executor.hpp>
#include <functional>

#include "store/swap_steps.h"
#include "virtuallog/log_store.h"

namespace vlog::blocking {

// Thread rule: everything on the executor that Open() gets; it is destroyed there too.
class StoreHome {
 public:
  virtual ~StoreHome() = default;

  // Called once. The store stays this home's.
  virtual Task<StatusOr<virtuallog::LogStore*>> Open(boost::asio::any_io_executor executor) = 0;
  // The opening has ended, with that of the first log if there is one. Returns what callers get.
  virtual Status Opened(Status result) { return result; }
  // Ends every wait for other processes, in Open() and later.
  virtual void Interrupt() {}
  [[nodiscard]] virtual bool runs_node() const { return false; }
  // kUnavailable while the cluster has no quorum.
  virtual Task<Status> CheckAvailable() { co_return absl::OkStatus(); }
  // One attempt of BlockingLog::Swap().
  virtual Task<StatusOr<SwapResult>> Swap(virtuallog::SharedLog* log, SwapOptions options,
                                          SharedGate gate) {
    return SwapInDirectory(log, std::move(options), std::move(gate));
  }
  // Stops the Env's scheduler, so that every wait ends. Also after an Open() that failed.
  virtual Task<Status> Close(Instant deadline) = 0;

  // Set before Open(). The home calls it, on that executor, if it fails later.
  std::function<void(Status)> on_failure;
};

}  // namespace vlog::blocking

#endif  // VLOG_STORE_STORE_HOME_H_

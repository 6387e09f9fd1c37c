// The logs of a cluster, for what runs on a thread of its own.
#ifndef VLOG_CLIENT_HOME_H_
#define VLOG_CLIENT_HOME_H_

#include <memory>
#include <string>

#include "client/blocking_log.h"
#include "client/cluster.h"
#include "env/real/memory_pipe.h"
#include "store/store_home.h"

namespace vlog::client {

// options.patience bounds the opening.
class ClusterHome final : public blocking::StoreHome {
 public:
  ClusterHome(std::string nodes, BlockingOptions options)
      : nodes_(std::move(nodes)), options_(std::move(options)) {}

  Task<StatusOr<virtuallog::LogStore*>> Open(boost::asio::any_io_executor executor) override;
  Status Opened(Status result) override;
  void Interrupt() override;
  Task<Status> CheckAvailable() override;
  Task<StatusOr<SwapResult>> Swap(virtuallog::SharedLog* log, SwapOptions options,
                                  SharedGate gate) override;
  Task<Status> Close(Instant deadline) override;

  // Before Open(): this node runs in the process, and its network shares `pipes`.
  void SetOwnNode(NodeId node, std::shared_ptr<env::MemoryPipes> pipes) {
    own_node_ = node;
    pipes_ = std::move(pipes);
  }
  // REQUIRES: Open() was OK.
  Cluster& cluster() { return *cluster_; }
  // The same, for a caller that has no further use for this home.
  std::unique_ptr<Cluster> TakeCluster() { return std::move(cluster_); }

 private:
  const std::string nodes_;
  const BlockingOptions options_;
  std::shared_ptr<env::Env> env_;
  std::unique_ptr<Cluster> cluster_;
  std::optional<async::TimerId> limit_;
  bool late_ = false;
  NodeId own_node_;
  std::shared_ptr<env::MemoryPipes> pipes_;
};

inline std::unique_ptr<ClusterHome> NewHome(const std::string& nodes, BlockingOptions options) {
  return std::make_unique<ClusterHome>(nodes, std::move(options));
}

}  // namespace vlog::client

#endif  // VLOG_CLIENT_HOME_H_

// Nodes that this process started, and its client of them.
#ifndef VLOG_TOOLS_VLOG_OWN_NODES_H_
#define VLOG_TOOLS_VLOG_OWN_NODES_H_

#include <memory>
#include <string>

#include "client/cluster.h"
#include "local_cluster/local_cluster.h"

namespace vlog::cli {

// Thread rule: the client's loop, on the main thread. Close the client first: the nodes end with
// this object.
class OwnNodes {
 public:
  OwnNodes(std::unique_ptr<local_cluster::LocalCluster> processes, client::Cluster* cluster)
      : processes_(std::move(processes)), cluster_(cluster) {}

  // Returns how long it took until a node that has been started again served, and this process had
  // a connection to it. kAborted: it was killed again.
  Task<StatusOr<Duration>> AwaitServing(NodeId node);

  client::Cluster& cluster() { return *cluster_; }
  local_cluster::LocalCluster& processes() { return *processes_; }
  const local_cluster::LocalCluster& processes() const { return *processes_; }

 private:
  std::unique_ptr<local_cluster::LocalCluster> processes_;
  client::Cluster* cluster_;
};

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_OWN_NODES_H_

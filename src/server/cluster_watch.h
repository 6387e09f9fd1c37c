// A node's watch over the logs of its cluster: the monitor and what it looks at, and the sweep that
// deletes old segments from this node.
#ifndef VLOG_SERVER_CLUSTER_WATCH_H_
#define VLOG_SERVER_CLUSTER_WATCH_H_

#include <memory>
#include <vector>

#include "async/task_group.h"
#include "loglets/factory.h"
#include "loglets/host.h"
#include "metastore/cluster/node_metastore.h"
#include "rpc/peers.h"
#include "server/connection_health.h"
#include "server/consumer_watch.h"
#include "server/log.h"
#include "server/segment_sweep.h"
#include "virtuallog/monitor.h"

namespace vlog::server {

struct WatchOptions {
  SuspicionBounds bounds;
  // See virtuallog::MonitorOptions.
  Duration replace_after = std::chrono::seconds(10);
  Duration rehome_after = std::chrono::minutes(5);
  SegmentSweep::Options sweep;
  ConsumerWatch::Known consumers;
  const metastore::NodeEngine* engine = nullptr;
  decltype(virtuallog::MonitorOptions::kept) kept = {};
  MoveTable* moves = nullptr;  // required
  decltype(virtuallog::MonitorOptions::leads) leads = {};
  decltype(virtuallog::MonitorOptions::unreached_by) unreached_by = {};
};

// Thread rule: the Env's executor. Env, peers and factory outlive it; Stop() is awaited before it
// is destroyed (a crash drops all).
class ClusterWatch {
 public:
  // `factory`: the kinds, as clients of this node's peers see them.
  // `hosts`: of this node; they stop after this.
  ClusterWatch(env::Env& env, rpc::Peers& peers, loglets::LogletFactory& factory,
               std::vector<loglets::KindHost*> hosts, WatchOptions options, Logger log);
  void Start();
  Task<void> Stop();

  // As the metastore says now.
  Task<StatusOr<std::vector<NodeId>>> NodesInService() { return metastore_->NodesInService(); }
  // How this node finds the others.
  ConnectionHealth& health() { return health_; }
  const virtuallog::Monitor& monitor() const { return monitor_; }
  void SetCorrupt(virtuallog::SegmentSet segments) { monitor_.SetCorrupt(std::move(segments)); }
  const SegmentSweep& sweep() const { return sweep_; }
  const std::vector<ConsumerStatus>& consumers() const { return consumers_.consumers(); }

  void NoteAwaited(const std::string& log) { monitor_.NoteAwaited(log); }

 private:
  static metastore::ClusterMetastoreOptions MetastoreOptions(const rpc::Peers& peers);
  virtuallog::MonitorOptions MakeOptions(rpc::Peers& peers, const WatchOptions& watch);

  Logger log_;
  std::unique_ptr<metastore::ClusterMetastore> metastore_;
  ConnectionHealth health_;
  virtuallog::Monitor monitor_;
  SurplusReplicas surplus_;
  SegmentSweep sweep_;
  ConsumerWatch consumers_;
  async::TaskGroup stopping_;
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_CLUSTER_WATCH_H_

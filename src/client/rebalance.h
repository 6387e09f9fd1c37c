// Spreads the leaders and the open segments of all logs evenly over the nodes in service.
#ifndef VLOG_CLIENT_REBALANCE_H_
#define VLOG_CLIENT_REBALANCE_H_

#include <string>
#include <vector>

#include "client/cluster_view.h"
#include "client/operations.h"

namespace vlog::client {

struct RebalanceMove {
  std::string log;
  SegmentIndex replaces;
  loglets::Placement to;
};

struct RebalancePlan {
  std::vector<RebalanceMove> moves;
  size_t pinned =
      0;  // logs that stay, because their nodes or roles are named or a client owns them
  size_t unhealthy = 0;  // logs that stay, because they have a problem
};

// Pure. No log changes its type or its number of replicas, or gets more crowded in a zone.
RebalancePlan PlanRebalance(const ClusterView& view);

struct RebalanceResult {
  RebalancePlan plan;
  size_t failed = 0;  // of the moves
};

// Each move is a planned swap, which copies no records. `tell` gets one line for each.
Task<StatusOr<RebalanceResult>> Rebalance(Cluster* cluster, bool dry_run, Progress tell);

}  // namespace vlog::client

#endif  // VLOG_CLIENT_REBALANCE_H_

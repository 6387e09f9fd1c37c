// The benchmarks of the cluster, by group.
#ifndef VLOG_BENCH_CLUSTER_GROUPS_H_
#define VLOG_BENCH_CLUSTER_GROUPS_H_

#include "cluster/opened_cluster.h"
#include "group.h"
#include "run_on.h"

namespace vlog::bench {

Status RunClusterWriters(const Settings& settings);
Status RunClusterFloor(const Settings& settings);
Status RunClusterReading(const Settings& settings);
Status RunClusterConditional(const Settings& settings);
Status RunClusterConsumers(const Settings& settings);
Status RunClusterMemory(const Settings& settings);
Status RunClusterIdle(const Settings& settings);
Status RunClusterSwaps(const Settings& settings);
Status RunClusterTls(const Settings& settings);
Status RunClusterMembers(const Settings& settings);
Status RunClusterService(const Settings& settings);
Status RunClusterScrub(const Settings& settings);

// The part of cluster-tls in which 1,000 clients connect at once.
Status RunClusterCrowd(const Settings& settings);
// The process that overloads the nodes for cluster-memory. It runs until it is killed.
int RunFlood(const std::vector<std::string>& addresses, size_t clients);

}  // namespace vlog::bench

#endif  // VLOG_BENCH_CLUSTER_GROUPS_H_

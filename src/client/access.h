// Who may do what on a cluster, and whom that concerns now.
#ifndef VLOG_CLIENT_ACCESS_H_
#define VLOG_CLIENT_ACCESS_H_

#include <set>
#include <string>
#include <vector>

#include "client/cluster.h"

namespace vlog::client {

struct AccessView {
  metastore::AccessTable table;
  std::vector<std::string> logs;
};

// OK if this program has the permission; `log` may be rpc::kAllLogs or rpc::kCluster. `table` is
// what the nodes have shown it. kPermissionDenied says that `needed_for` needs it, and how to grant
// it.
Status CheckOwnRight(Cluster& cluster, const metastore::AccessTable& table, rpc::Right right,
                     const std::string& log, const std::string& needed_for);

// All of it, for operators; others see what concerns them.
Task<StatusOr<AccessView>> LookAtAccess(Cluster& cluster);

// The clients that are connected, for operators. When it returns, each node that has answered
// enforces the changes of permissions that had succeeded before.
Task<std::set<std::string>> AskNodesForClients(Cluster* cluster);

}  // namespace vlog::client

#endif  // VLOG_CLIENT_ACCESS_H_

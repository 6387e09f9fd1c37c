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
  std::set<std::string> clients;  // "client/billing": of the certificates that are connected
};

// OK if this program has the permission; `log` may be rpc::kAllLogs or rpc::kCluster. `table` is
// what the nodes have shown it. kPermissionDenied says that `needed_for` needs it, and how to grant
// it.
Status CheckOwnRight(Cluster& cluster, const metastore::AccessTable& table, rpc::Right right,
                     const std::string& log, const std::string& needed_for);

// All of it, for operators; others see what concerns them.
Task<StatusOr<AccessView>> LookAtAccess(Cluster& cluster);

}  // namespace vlog::client

#endif  // VLOG_CLIENT_ACCESS_H_

// Operating a cluster from code, as 'vlog status', 'undrain', 'drain', 'remove' and 'reconfigure'
// do. vlog::Member has the same calls without coroutines.
#ifndef VLOG_CLIENT_CLUSTER_ADMIN_H_
#define VLOG_CLIENT_CLUSTER_ADMIN_H_

#include <cstdint>
#include <string>
#include <vector>

#include "virtuallog/log_store.h"

namespace vlog::client {

struct ClusterStatus {
  struct Node {
    uint64_t id = 0;
    std::string address;
    bool up = false;
    bool in_service = false;  // it votes and gets replicas
    std::string problem;      // "" if there is none
  };
  struct Log {
    std::string name;
    std::string loglet_type;         // "" if it is permanently sealed or cannot be read
    uint64_t leader = 0;             // 0: none is known
    std::vector<uint64_t> replicas;  // the nodes of its open segment
    uint64_t write_quorum = 0;
    std::string problem;
  };

  bool available = false;   // the metastore and all logs have a quorum
  bool replicated = false;  // and no replica is missing, lagging or corrupt
  std::string problem;      // why logs are missing below
  std::vector<Node> nodes;
  std::vector<Log> logs;
};

struct Replication {
  uint32_t replicas = 0;             // 0: as many as `nodes` names, or as before
  uint32_t write_quorum = 0;         // 0: a majority of them
  std::vector<uint64_t> nodes = {};  // none: any in service
  bool allow_fewer_copies = false;   // the write quorum may become lower
  uint64_t leader = 0;  // 0: as before. If the log names its nodes, it becomes the preferred one.
};

// What an operator should know about a change that has succeeded.
using Notes = std::vector<std::string>;

// `cluster` outlives the tasks; a directory is kInvalidArgument. A change may stop partway
// (kUnknown) and can be repeated. kUnavailable: it is refused for now, and the message says why.
Task<StatusOr<ClusterStatus>> ReadClusterStatus(virtuallog::LogStore* cluster);
// Puts a running node into service. `address` is needed if this client does not know it yet.
Task<StatusOr<Notes>> AddNode(virtuallog::LogStore* cluster, uint64_t node, std::string address);
// OK: the node may be stopped.
Task<StatusOr<Notes>> DrainNode(virtuallog::LogStore* cluster, uint64_t node);
Task<StatusOr<Notes>> RemoveNode(virtuallog::LogStore* cluster, uint64_t node,
                                 bool allow_fewer_copies);
// Stores the policy and starts a segment that follows it. The nodes then copy the older segments.
Task<StatusOr<Notes>> SetReplication(virtuallog::LogStore* cluster, std::string log,
                                     Replication replication);

}  // namespace vlog::client

#endif  // VLOG_CLIENT_CLUSTER_ADMIN_H_

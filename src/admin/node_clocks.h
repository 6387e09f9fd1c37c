// Asks nodes for the time, or for their free disk space.
#ifndef VLOG_ADMIN_NODE_CLOCKS_H_
#define VLOG_ADMIN_NODE_CLOCKS_H_

#include <vector>

#include "loglets/factory.h"
#include "rpc/peers.h"

namespace vlog::server {

// Returns soon after a majority of `voters` has answered. Empty `voters` stands for all peers.
Task<loglets::NodeClocks> AskNodeClocks(env::Env* env, rpc::Peers* peers,
                                        std::vector<NodeId> voters);
Task<std::map<NodeId, uint64_t>> AskFreeBytes(env::Env* env, rpc::Peers* peers,
                                              std::vector<NodeId> nodes);

}  // namespace vlog::server

#endif  // VLOG_ADMIN_NODE_CLOCKS_H_

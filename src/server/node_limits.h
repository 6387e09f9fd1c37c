// What a node's configuration says to the layers below. Pure.
#ifndef VLOG_SERVER_NODE_LIMITS_H_
#define VLOG_SERVER_NODE_LIMITS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "config/node_config.h"
#include "rpc/peers.h"
#include "rpc/server.h"

namespace vlog::server {

// Whatever other limits say, one message of limits.frame is always taken.
rpc::ServerOptions ServerOptionsOf(const NodeConfig& config);
rpc::PeersOptions PeersOptionsOf(const NodeConfig& config);

// Lowers limits.connections and limits.http_connections so that a process that may have `files`
// open keeps enough for its journal and its peers. Says what it lowered; "" if all fits.
std::string FitOpenFiles(uint64_t files, NodeConfig* config);

}  // namespace vlog::server

#endif  // VLOG_SERVER_NODE_LIMITS_H_

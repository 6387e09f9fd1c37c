// The kinds of loglets that a cluster's logs may be made of, from the client's side: also of a
// node's, whose monitor is a client of its own cluster.
#ifndef VLOG_CLIENT_KINDS_H_
#define VLOG_CLIENT_KINDS_H_

#include <vector>

#include "base/protocol.h"
#include "env/env.h"
#include "loglets/factory.h"
#include "rpc/peers.h"

namespace vlog::client {

// Whether RegisterKinds() registers it.
bool IsNodeKind(const std::string& kind);

// Registers the types of registry/registry.h, and sets the LogServices that each process of a
// cluster needs. Loglets live on the nodes that are in service; without `in_service`, on `nodes`.
// Env and peers, and what `in_service` asks, outlive the factory.
void RegisterKinds(env::Env& env, rpc::Peers& peers, std::vector<NodeId> nodes,
                   loglets::NodesInService in_service, loglets::LogletFactory* factory);

}  // namespace vlog::client

#endif  // VLOG_CLIENT_KINDS_H_

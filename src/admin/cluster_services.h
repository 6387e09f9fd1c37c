// The LogServices that every process of a cluster needs, whether it is a client or a node.
#ifndef VLOG_ADMIN_CLUSTER_SERVICES_H_
#define VLOG_ADMIN_CLUSTER_SERVICES_H_

#include "env/env.h"
#include "loglets/factory.h"
#include "rpc/peers.h"

namespace vlog::server {

// Sets all services on which the guards of trims, swaps and clocks rely. It keeps a `machine_hold`
// or `clocks` that the program has set. Env and peers, and what `in_service` asks, outlive them.
void FillClusterServices(env::Env& env, rpc::Peers& peers, loglets::NodesInService in_service,
                         loglets::LogServices* services);

}  // namespace vlog::server

#endif  // VLOG_ADMIN_CLUSTER_SERVICES_H_

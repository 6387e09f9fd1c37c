// What an operator does to an engine: see docs/operate/engines.md.
#ifndef VLOG_CLIENT_ENGINE_ADMIN_H_
#define VLOG_CLIENT_ENGINE_ADMIN_H_

#include <string>
#include <vector>

#include "client/cluster.h"

namespace vlog::client {

// Lets the cluster at `seeds` serve the logs of the engine, after each of its nodes in service has
// confirmed that it reaches that. Idempotent. kFailedPrecondition: what is in the way.
// REQUIRES: `client` was opened by the engine's URL.
Task<StatusOr<ClusterId>> AttachNodes(Cluster* client, std::vector<env::Address> seeds);

// Moves all chains to the attached nodes. Before, it moves the state of consumers and leases to
// them. Idempotent. kFailedPrecondition names the logs that still have segments on the engine.
Task<Status> DetachEngine(Cluster* client);

}  // namespace vlog::client

#endif  // VLOG_CLIENT_ENGINE_ADMIN_H_

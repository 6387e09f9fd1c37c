// A state machine whose log lies in a cluster, for programs without coroutines.
#ifndef VLOG_CLIENT_OPEN_REPLICA_H_
#define VLOG_CLIENT_OPEN_REPLICA_H_

#include <memory>
#include <string>

#include "client/blocking_log.h"
#include "store/blocking_replica.h"

namespace vlog::client {

// Returns when the machine, which is empty before, has caught up; it outlives what this returns.
// Each call has a patience of its own, options.patience counts for none. Errors: see
// BlockingLog::Open() and smr::Replica::Start().
StatusOr<std::unique_ptr<smr::BlockingReplica>> OpenReplica(
    const std::string& nodes, smr::Machine& machine, BlockingOptions options = BlockingOptions(),
    smr::ReplicaOptions replica = smr::ReplicaOptions());

}  // namespace vlog::client

#endif  // VLOG_CLIENT_OPEN_REPLICA_H_

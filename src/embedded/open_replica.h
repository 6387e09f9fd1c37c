// A state machine whose log lies in a directory, for programs without coroutines.
#ifndef VLOG_EMBEDDED_OPEN_REPLICA_H_
#define VLOG_EMBEDDED_OPEN_REPLICA_H_

#include <memory>
#include <string>

#include "embedded/blocking_log.h"
#include "store/blocking_replica.h"

namespace vlog::embedded {

// Returns when the machine, which is empty before, has caught up; it outlives what this returns.
// Each call has a patience of its own, options.patience counts for none. Errors: see
// BlockingLog::Open() and smr::Replica::Start().
StatusOr<std::unique_ptr<smr::BlockingReplica>> OpenReplica(
    const std::string& directory, smr::Machine& machine,
    BlockingOptions options = BlockingOptions(),
    smr::ReplicaOptions replica = smr::ReplicaOptions());

}  // namespace vlog::embedded

#endif  // VLOG_EMBEDDED_OPEN_REPLICA_H_

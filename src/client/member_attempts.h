// The membership calls of cluster_admin.h, for callers that retry them during an outage. The
// attempts of one call share `gate`.
#ifndef VLOG_CLIENT_MEMBER_ATTEMPTS_H_
#define VLOG_CLIENT_MEMBER_ATTEMPTS_H_

#include <string>

#include "client/cluster_admin.h"

namespace vlog::client {

Task<StatusOr<Notes>> AttemptToAdd(virtuallog::LogStore* cluster, SharedGate gate, uint64_t node,
                                   std::string address);
Task<StatusOr<Notes>> AttemptToDrain(virtuallog::LogStore* cluster, SharedGate gate, uint64_t node);
Task<StatusOr<Notes>> AttemptToRemove(virtuallog::LogStore* cluster, SharedGate gate, uint64_t node,
                                      bool allow_fewer_copies);
Task<StatusOr<Notes>> AttemptToSetReplication(virtuallog::LogStore* cluster, SharedGate gate,
                                              std::string log, Replication replication);

}  // namespace vlog::client

#endif  // VLOG_CLIENT_MEMBER_ATTEMPTS_H_

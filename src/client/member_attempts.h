// The membership calls of cluster_admin.h, for callers that retry them during an outage.
#ifndef VLOG_CLIENT_MEMBER_ATTEMPTS_H_
#define VLOG_CLIENT_MEMBER_ATTEMPTS_H_

#include <memory>
#include <string>

#include "client/cluster_admin.h"

namespace vlog::client {

// What the attempts of one call share; see Drain() in operations.h.
using HasChanged = std::shared_ptr<bool>;
inline HasChanged FirstAttempt() { return std::make_shared<bool>(false); }

Task<StatusOr<Notes>> AttemptToAdd(virtuallog::LogStore* cluster, HasChanged changed, uint64_t node,
                                   std::string address);
Task<StatusOr<Notes>> AttemptToDrain(virtuallog::LogStore* cluster, HasChanged changed,
                                     uint64_t node);
Task<StatusOr<Notes>> AttemptToRemove(virtuallog::LogStore* cluster, HasChanged changed,
                                      uint64_t node, bool allow_fewer_copies);

}  // namespace vlog::client

#endif  // VLOG_CLIENT_MEMBER_ATTEMPTS_H_

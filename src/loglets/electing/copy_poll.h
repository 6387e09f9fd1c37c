// What the members of a loglet say about one record.
#ifndef VLOG_LOGLETS_ELECTING_COPY_POLL_H_
#define VLOG_LOGLETS_ELECTING_COPY_POLL_H_

#include <memory>
#include <vector>

#include "loglets/copies.h"
#include "loglets/electing/replica_client.h"

namespace vlog::loglets::electing {

// By member. A member that has not applied the record says "no", also if it stores it already: only
// what is applied is certain to be what was decided.
Task<std::vector<CopyWord>> PollCopies(std::shared_ptr<ReplicaClient> client, Offset offset);

// The leader that most members know, or the first leader if they know none.
Task<NodeId> PollLeader(std::shared_ptr<ReplicaClient> client);

// As LogletKind::Survey().
Task<std::vector<Inventory>> SurveyMembers(std::shared_ptr<ReplicaClient> client,
                                           std::vector<NodeId> nodes);

// As LogletKind::ReadReplica().
Task<StatusOr<ReplicaRange>> ReadMember(std::shared_ptr<ReplicaClient> client, ReplicaRead read);

}  // namespace vlog::loglets::electing

#endif  // VLOG_LOGLETS_ELECTING_COPY_POLL_H_

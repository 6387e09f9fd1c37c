// What the log servers of a loglet say about one record.
#ifndef VLOG_LOGLETS_SEQUENCER_COPY_POLL_H_
#define VLOG_LOGLETS_SEQUENCER_COPY_POLL_H_

#include <memory>
#include <vector>

#include "loglets/copies.h"
#include "loglets/sequencer/loglet_client.h"

namespace vlog::loglets::sequencer {

// By server.
Task<std::vector<CopyWord>> PollCopies(std::shared_ptr<LogletClient> client, Offset offset);

// As LogletKind::Survey().
Task<std::vector<Inventory>> SurveyServers(std::shared_ptr<LogletClient> client,
                                           std::vector<NodeId> nodes);

// As LogletKind::ReadReplica().
Task<StatusOr<ReplicaRange>> ReadServer(std::shared_ptr<LogletClient> client, ReplicaRead read);

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_COPY_POLL_H_

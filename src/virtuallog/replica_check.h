// Reads the replicas that remain of a sealed segment, before another one is given up.
#ifndef VLOG_VIRTUALLOG_REPLICA_CHECK_H_
#define VLOG_VIRTUALLOG_REPLICA_CHECK_H_

#include <memory>
#include <string>
#include <vector>

#include "async/scheduler.h"
#include "loglets/kind.h"
#include "loglets/move_session.h"

namespace vlog::virtuallog {

struct ReplicaCheck {
  LogletId id;
  std::string params;
  size_t part = 0;
  Offset end;  // of the segment
  std::vector<NodeId> nodes;
  std::shared_ptr<loglets::MoveSession> session;
  // A check continues an interrupted one with the same key. The key must therefore change with
  // every move of the segment and every deletion of a replica.
  uint64_t key = 0;
};

// OK: each of the nodes has just read all untrimmed records of the part, or the loglet type cannot
// tell. kDataLoss: one could not, and now reports all that it lacks in its inventory.
// kUnavailable: one has stopped answering. Others as MoveSession::Check(). The pointers outlive
// the task.
Task<Status> CheckReplicas(async::Scheduler* scheduler, loglets::LogletKind* kind,
                           ReplicaCheck check);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_REPLICA_CHECK_H_

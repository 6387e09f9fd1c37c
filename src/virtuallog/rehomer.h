// Moves the copies of sealed segments (protocols 1, modify): the kind copies, then one
// compare-and-set of the chain makes the new parameters count. Nothing is sealed, and a planned
// swap stays planned.
//
//   chain vN: #3 on {1, 2, 3}  --copy--> {1, 2, 4}  --CAS--> chain vN+1: #3 on {1, 2, 4}
//
// A mover that crashes in between leaves replicas that the chain does not name. The next move goes
// on with them, or their nodes delete them (ReleaseReplica).
#ifndef VLOG_VIRTUALLOG_REHOMER_H_
#define VLOG_VIRTUALLOG_REHOMER_H_

#include <functional>
#include <string>

#include "base/condition.h"
#include "virtuallog/log_context.h"

namespace vlog::virtuallog {

struct RehomeOrder {
  SegmentIndex segment;
  std::string reason;                  // for people; who left and who came is added
  std::string who = {};                // "": this process
  bool replace_silent = true;          // as loglets::RehomeRequest
  bool only_plan = false;              // the same
  std::function<bool()> give_up = {};  // the same
  // Replicas on nodes out of service may be dropped down to this number; 0: none may.
  uint32_t fewest_replicas = 0;
  bool grow = false;    // adds replicas up to the log's target, and spreads them over the zones
  bool urgent = false;  // internal: writers and readers wait for it
  Condition condition = {};  // on MoveVersionOf() the segment
  // Internal. False: a replica is repaired in place even with the room that is kept for appends.
  bool checks_room = true;
  bool small = false;  // internal: it has at most loglets::kSmallMoveBytes
};

// Changes with each move of the segment's replicas, and never recurs.
uint64_t MoveVersionOf(const Segment& segment);

struct RehomeReport {
  bool changed = false;       // the chain was, or would be
  uint32_t least_copies = 0;  // the segment's flag, now
  uint64_t bytes = 0;         // that were copied
  std::string what;           // who left and who came; "" if nobody did
};

// Thread rule: the context's. The context outlives the task.
//   kAborted             the segment is gone, or somebody else moved it: look again
//   kFailedPrecondition  it is not sealed yet
//   kInvalidArgument     there is no such kind here
//   kUnimplemented       its kind is not moved
//   kUnavailable, kDataLoss  as LogletKind::Rehome(); the chain is as it was
//   kCancelled           it was given up
//   kUnknown             the write of the chain is in doubt; look again
Task<StatusOr<RehomeReport>> RehomeSegment(LogContext& context, RehomeOrder order);

// Decides whether `self` may delete its replica of `id`, which is trimmed to `trim`. OK: the chain
// does not name it, the named replicas were read in full, and every move that counted on it will
// fail. REQUIRES: the node has stopped serving the replica, and serves it again only after an
// error.
Task<Status> ReleaseReplica(LogContext& context, LogletId id, Replica self, Offset trim);
// The same; the reads end soon after `give_up` returns true. If the replica's `tail` shows
// that it is incomplete, the reachable replicas may be enough; see ReplicasToVerify().
Task<Status> VerifyAndRelease(LogContext& context, LogletId id, Replica self, Offset trim,
                              std::function<bool()> give_up, Offset tail = kMaxOffset);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_REHOMER_H_

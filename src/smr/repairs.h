// What an operator can do to a state machine's log. None of it needs the machine.
#ifndef VLOG_SMR_REPAIRS_H_
#define VLOG_SMR_REPAIRS_H_

#include <string>
#include <vector>

#include "smr/image_search.h"
#include "smr/replica.h"

namespace vlog::smr {

struct LogReport {
  ReplicaStatus status;
  std::vector<Verdict> verdicts;
  bool compared = true;           // false: the machine supplies nothing to compare its snapshots by
  uint64_t next_image_bytes = 0;  // see RoomToCheck()
};
// Errors as Replica::Start().
Task<StatusOr<LogReport>> InspectLog(virtuallog::SharedLog& log);

// How far the log may be trimmed without harm to its state machine; none if
// virtuallog::FindMachineStart() finds no machine. It is the value of LogServices::machine_hold.
Task<StatusOr<std::optional<Lsn>>> FindSafeTrim(virtuallog::SharedLog& log, Lsn tail);

// Sets or changes the name of the log's machine. Running replicas with another name stop.
Task<Status> Adopt(virtuallog::SharedLog& log, std::string name);

// Ends a divergence with the state of this running replica, which the others then load.
// kFailedPrecondition: the log has not diverged. kDeadlineExceeded: the replica did not answer, and
// the order is withdrawn.
Task<Status> Resolve(virtuallog::SharedLog& log, ReplicaId replica);

// Asks the running replicas for an ordinary snapshot, and waits until it is approved.
// kFailedPrecondition: the log has diverged. kUnknown: the replicas are silent, but one may still
// take it.
Task<Status> RequestSnapshot(virtuallog::SharedLog& log);

// Asks the replicas that have passed the command at `entry` for a snapshot. True: there is one, so
// nothing is lost by Skip(). kInvalidArgument: that is no command. `alone`: no replica can be
// running.
Task<StatusOr<bool>> AwaitSurvivor(virtuallog::SharedLog& log, Lsn entry, bool alone);
// The command, or its last part. REQUIRES: AwaitSurvivor() was OK.
Task<StatusOr<std::string>> ReadCommand(virtuallog::SharedLog& log, Lsn entry);
// Replicas that start from now on do not apply the command: they load a snapshot that has its
// effect, or leave it out. REQUIRES: AwaitSurvivor() was OK.
Task<Status> Skip(virtuallog::SharedLog& log, Lsn entry);

// Says that the range is void, so that replicas which stand before it go on behind it. It does not
// count if an image from behind it exists. Those that had applied it load an image, or stop.
// kInvalidArgument: some of it can be read, or is trimmed.
Task<Status> AcceptLoss(virtuallog::SharedLog& log, LostRange range);

}  // namespace vlog::smr

#endif  // VLOG_SMR_REPAIRS_H_

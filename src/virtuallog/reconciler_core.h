// The reconciler compares a log's policy with what the nodes hold of one segment, and returns the
// problems and the next repair step. The monitor, status, metrics, drain and rehome all use it.
// Pure.
#ifndef VLOG_VIRTUALLOG_RECONCILER_CORE_H_
#define VLOG_VIRTUALLOG_RECONCILER_CORE_H_

#include <array>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "loglets/zones.h"
#include "virtuallog/monitor_core.h"

namespace vlog::virtuallog {

// The replication that all segments of a log should have.
struct Target {
  loglets::Policy policy;
  size_t replicas = 0;  // with enough nodes in service
  // An active segment is not widened to fewer replicas, on which the policy's write quorum would be
  // more than a majority.
  size_t first_step = 0;
};

// Without an explicit policy a log grows to three replicas, and keeps more if its active segment
// has them or has their write quorum. Failures therefore never lower the target.
Target TargetOf(const loglets::Policy& policy, const loglets::Needs& active);
// The number of replicas that an operator may reduce a segment to.
size_t FewestReplicas(const loglets::Policy& policy, bool allow_fewer_copies);
// The write quorum of an active segment that an operator moves to `replicas` nodes.
size_t QuorumAfterDrain(const loglets::Policy& policy, const loglets::Needs& active,
                        size_t replicas, bool allow_fewer_copies);

// Whether a sealed segment with this mark has each record on as many replicas as the log promises,
// or on as few as its policy accepts.
bool HasCopies(uint32_t least_copies, const loglets::Needs& needs, const loglets::Policy& policy);

struct SegmentState {
  SegmentIndex index;
  Lsn base;
  std::optional<Lsn> end;  // none: it may still grow
  loglets::Needs needs;    // nobody, if this program does not know the loglet type
  // As the chain's flag: fewer copies of each record than were promised, this many; 0: no flag.
  uint32_t least_copies = 0;
  std::vector<loglets::Inventory> inventories;  // a replica without one is unknown
  Offset committed;  // of an active segment: known before the inventories were taken
  std::map<size_t, Offset> committed_in_parts = {};  // the same for its parts above 0
};

// Each of needs.groups() as a segment of its own, in its own offsets. The chain knows only where
// part 0 ends; the others end at the highest tail of their replicas.
std::vector<SegmentState> SplitIntoParts(const SegmentState& segment);

struct ClusterState {
  LivenessOf liveness;
  std::optional<std::vector<NodeId>> in_service;  // none: not asked
  std::map<loglets::NodeLife, Duration> overdue;  // replicas that have been away for too long
  loglets::Zones zones = {};
  std::vector<NodeId> full = {};
  uint64_t spread = 0;
  std::map<NodeId, uint64_t> copy_room = {};  // as HostContext's, where it is known
  std::vector<NodeId> away = {};  // up, but of no use as spares; see NodeHealth::IsAway()
};

enum class Fault {
  kIncomplete,    // a replica lacks records and will not get them by itself
  kNotInService,  // a replica is on a drained node
  kUnavailable,   // a replica's node does not answer, or has another disk
  kTooFew,        // the segment has fewer replicas than the target
  kLowQuorum,     // the active segment has a lower write quorum than the policy
  kLagging,       // a replica of the active segment is behind
  kUnknown,       // a replica has not said what it holds
  kZone,          // it would not survive the loss of a zone, and would on other nodes in service
};
inline constexpr std::array<const char*, 8> kFaultNames = {
    "incomplete", "not_in_service", "unavailable", "too_few",
    "low_quorum", "lagging",        "unknown",     "zone"};
inline const char* ToString(Fault fault) { return kFaultNames[static_cast<size_t>(fault)]; }

struct Problem {
  Fault fault;
  std::string text;
  NodeId node = {};  // of the replica that it is about; 0: of none
};

// A swap for an active segment, and a rehome for a sealed one.
struct Step {
  Fault cause;
  std::string reason;
  std::vector<NodeId> nodes = {};            // of a swap: where the successor is placed
  std::vector<loglets::NodeLife> gone = {};  // the replicas that are replaced
  bool urgent = false;                       // readers and writers wait for it
};

struct Verdict {
  std::vector<Problem> problems;
  std::optional<Step> step;
  size_t living = 0;  // replicas; segments with the fewest are repaired first
  // The verdict depends on which nodes are in service, and ClusterState did not say.
  bool wants_nodes = false;
  uint64_t bytes = 0;                   // an estimate for one replica of each part
  uint64_t under_replicated_bytes = 0;  // the same for the parts that lack a complete replica
};

// Judges every part of the segment.
Verdict Reconcile(const Target& target, const SegmentState& segment, const ClusterState& cluster);

// The trim point that some replicas have and others have missed, if there is one.
std::optional<Offset> MissedTrim(const SegmentState& segment);
// Whether the inventory of the replica on `node` shows every record of one part.
bool IsComplete(const SegmentState& part, NodeId node);
// Whether the segment is sealed and does not name this replica, which its node then deletes.
bool IsSurplus(const SegmentState& segment, const Replica& replica);
// Why a surplus replica must stay: a named one is incomplete or has not said what it holds.
std::optional<Problem> FindIncomplete(const SegmentState& segment);
// The named replicas of a part that must be read in full before a surplus one with this tail is
// deleted. Those are all, unless the surplus one is incomplete. Then they are the reachable ones,
// and at least two, so that a failed repair does not hold its space until it can succeed.
// kUnavailable: it must stay.
StatusOr<std::vector<NodeId>> ReplicasToVerify(const SegmentState& segment, size_t part,
                                               Offset tail);

// The nodes with a replica that answer, voters first.
std::vector<NodeId> LivingReplicas(const loglets::Needs& needs, const LivenessOf& of);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_RECONCILER_CORE_H_

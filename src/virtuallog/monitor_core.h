// When a log needs another loglet although nobody asked for one (protocols 4.4). Pure.
#ifndef VLOG_VIRTUALLOG_MONITOR_CORE_H_
#define VLOG_VIRTUALLOG_MONITOR_CORE_H_

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/round_trip.h"
#include "base/time.h"
#include "loglets/copies.h"
#include "loglets/placement.h"
#include "virtuallog/chain.h"
#include "virtuallog/node_health.h"

namespace vlog::virtuallog {

using LivenessOf = std::function<Liveness(const loglets::NodeLife&)>;

// How a loglet fares, by the worst of what it needs.
struct Diagnosis {
  Liveness state = Liveness::kAlive;
  std::string reason;  // for people, if it is not alive
  bool works = false;  // it takes appends, although it needs an impaired node
};
Diagnosis Diagnose(const loglets::Needs& needs, const LivenessOf& of);

// Suspected if a sequencer, or a member of an in-sync set, is impaired and can be done without.
Diagnosis DiagnoseImpaired(const loglets::Needs& needs, NodeHealth& health);

// A suspicion may come from a link that is cut between two nodes only, and a refusal from a
// firewall or a proxy before one of them. So either counts when a majority of the log servers share
// it, or, where fewer are left, all that are left and could seal the loglet. What is proven needs
// nobody's word (protocols 4.4).

// The lives that are in doubt, each once.
std::vector<loglets::NodeLife> SuspectsOf(const loglets::Needs& needs, const LivenessOf& of);
// Who can be asked about them: the log servers' nodes that live, without `self`.
std::vector<NodeId> WitnessesOf(NodeId self, const loglets::Needs& needs, const LivenessOf& of);
// The liveness, where a life in doubt counts as alive unless enough of the other log servers' nodes
// find otherwise: `self`, if it is one, and the witnesses. Then one that refuses connections is
// dead. Without log servers the own view counts.
LivenessOf ConfirmedBy(NodeId self, const loglets::Needs& needs, LivenessOf of,
                       std::vector<Testimony> testimonies);
// The diagnosis by that.
Diagnosis DiagnoseConfirmed(NodeId self, const loglets::Needs& needs, const LivenessOf& of,
                            const std::vector<Testimony>& testimonies);

// A loglet without any node that it cannot do without elects its leaders itself, so nobody need act
// when one dies.
inline bool ElectsItsLeader(const loglets::Needs& needs) {
  return needs.all_of.empty() && !needs.some_of.empty() && needs.owner.empty();
}

// How long the members of a loglet have been away, and how long each may be: the patience, and
// more for one that used to come back after longer, so that a slow restart costs no copy. Pure.
class Absences {
 public:
  explicit Absences(Duration patience) : patience_(patience) {}
  // Says how the members fare now; forgets those that are none any more.
  void Note(const loglets::Needs& needs, const LivenessOf& of, Instant now);
  // The members that have been away for longer than they may.
  std::vector<loglets::NodeLife> Overdue(Instant now) const;
  // Of a member that is away.
  Duration TimeAway(const loglets::NodeLife& member, Instant now) const;

 private:
  struct Member {
    std::optional<Instant> since;
    Duration longest{0};  // after which it came back
  };
  Duration MayBeAway(const Member& member) const;

  Duration patience_;
  std::map<loglets::NodeLife, Member> members_;
};

// The number of the next fail-over in a row: 1, unless the last segment comes from one that is not
// long ago, whoever made it.
uint32_t NextFailOver(const Chain& chain, WallTime now);

// Begins the reason of a segment that was to have more replicas than the one before.
inline constexpr std::string_view kGrowthReason = "copies added: ";
// How long the nodes must stay well before an in-sync set grows: `patience`, doubled for each
// further failover in the last hour, and for each attempt to grow since the last other swap.
// `trimmed` holds segments that the chain has dropped, the oldest first.
Duration PatienceToGrow(const Chain& chain, Duration patience, WallTime now,
                        std::span<const Segment> trimmed = {});

inline constexpr std::string_view kRepairReason = "sealed for a repair: ";
// How long a replica may lack records before its segment is sealed: `patience`, doubled for each
// such seal in the last day, because a node that stays slow lacks records again at once.
Duration PatienceToRepair(const Chain& chain, Duration patience, WallTime now,
                          std::span<const Segment> trimmed = {});

// Adds to `trimmed` the segments of `before` that `after` has dropped and that lengthen these two
// waits, which a log that is trimmed often would otherwise forget. It keeps only the newest few.
void RememberTrimmed(const Chain& before, const Chain& after, std::vector<Segment>* trimmed);

// How long the next fail-over of this chain waits, so that a log never flaps: 0, 50 ms, 200 ms, 1
// s, 5 s by its number, counted from when the last segment was made. Nothing to wait for if the
// last segment is dead, or will be as soon as others say so: there is nothing left to be unfair to.
int64_t MillisToWait(const Chain& chain, Liveness state, WallTime now);

// Monitors of several nodes see the same: the first of the living acts at once, each further one a
// step later, if the chain has not changed by then.
Duration TurnOf(NodeId self, const loglets::Needs& needs, const LivenessOf& of,
                RoundTrip trip = {});

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_MONITOR_CORE_H_

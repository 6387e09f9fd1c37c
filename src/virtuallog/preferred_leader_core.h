// A log that names its nodes prefers the first of them as its leader. A node that leads because of
// a failure is a stand-in, and hands the log back; one that an operator chose does not. Pure.
//
// The chain's format has no field for this, so a stand-in is noted in its segment's reason. Later
// swaps repeat the note, which therefore survives trims, repairs and restarts.
#ifndef VLOG_VIRTUALLOG_PREFERRED_LEADER_CORE_H_
#define VLOG_VIRTUALLOG_PREFERRED_LEADER_CORE_H_

#include <vector>

#include "loglets/zones.h"
#include "virtuallog/reconfigurer.h"
#include "virtuallog/swap_hints.h"

namespace vlog::virtuallog {

inline constexpr char kStandInNote[] = "; its leader stands in for the preferred one";
inline constexpr char kReturnReason[] = "the preferred leader returns";

// 0 for a log without named nodes, for a striped or owned segment, and if the node's role cannot
// lead.
NodeId PreferredLeader(const loglets::Policy& policy, const loglets::Needs& needs);

// Whether a failure has chosen `leader`, which leads that segment now.
bool IsStandIn(NodeId leader, const Proposal& made, const loglets::Needs& needs);
// The same for the first leader of the segment that `request` makes, under `policy`.
bool GetsStandIn(const ReconfigureRequest& request, const Proposal& last, const Predecessor& before,
                 const loglets::Policy& policy, const loglets::Needs& after);

// The nodes of the segment that the preferred leader is to lead. If it has lost its replica, it
// takes the place of the least preferred node, which with strict zones is one of its own zone.
// Empty if the segment has to grow first.
std::vector<NodeId> NodesForReturn(const loglets::Policy& policy, const loglets::Needs& needs,
                                   const loglets::Zones& zones);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_PREFERRED_LEADER_CORE_H_

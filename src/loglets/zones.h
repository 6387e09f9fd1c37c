// Zones are groups of nodes that may fail together. A loglet keeps its records, takes appends and
// can be sealed without any one zone exactly if none has more than min(W - 1, N - W) of its
// replicas. Pure.
#ifndef VLOG_LOGLETS_ZONES_H_
#define VLOG_LOGLETS_ZONES_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "loglets/copies.h"

namespace vlog::loglets {

// The zones of the nodes that were heard of. Nodes without a zone share the zone "".
using Zones = std::map<NodeId, std::string>;

// `candidates`, ordered so that each comes from the zone with the fewest replicas so far, counting
// `placed`. Among equals the order stays, so nothing changes without zones.
std::vector<NodeId> SpreadOverZones(const Zones& zones, std::vector<NodeId> placed,
                                    std::vector<NodeId> candidates);

// `members`, with spares in the place of some wherever that evens out the zones. A node that the
// operator has `named` gives its place only to another such node.
std::vector<NodeId> Rebalance(const Zones& zones, std::vector<NodeId> members,
                              std::vector<NodeId> spares, const std::vector<NodeId>& named);

// How many replicas of one of Needs::groups() may share a zone.
size_t MostPerZone(const Needs& group);

// A zone that has more than `most` of `nodes`. None in a cluster without zones.
std::optional<std::string> FindCrowdedZone(const Zones& zones, const std::vector<NodeId>& nodes,
                                           size_t most);
// A zone whose loss the loglet would not survive.
std::optional<std::string> FindFatalZone(const Zones& zones, const Needs& needs);

// "it would not survive the loss of zone a"
std::string FatalZoneText(const std::string& zone);

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_ZONES_H_

#include "loglets/zones.h"

#include <algorithm>

#include "base/user_text.h"
#include "loglets/quorums.h"

namespace vlog::loglets {
namespace {

const std::string& ZoneOf(const Zones& zones, NodeId node) {
  static const auto& kNone = *new std::string();
  auto found = zones.find(node);
  return found == zones.end() ? kNone : found->second;
}

// How many of `nodes` are in the zone of `node`.
size_t CountNeighbors(const Zones& zones, const std::vector<NodeId>& nodes, NodeId node) {
  return static_cast<size_t>(std::ranges::count_if(
      nodes, [&](NodeId each) { return ZoneOf(zones, each) == ZoneOf(zones, node); }));
}

}  // namespace

std::vector<NodeId> SpreadOverZones(const Zones& zones, std::vector<NodeId> placed,
                                    std::vector<NodeId> candidates) {
  std::map<std::string, size_t> counts;
  for (NodeId node : placed) ++counts[ZoneOf(zones, node)];
  for (auto next = candidates.begin(); next != candidates.end(); ++next) {
    auto best = std::min_element(next, candidates.end(), [&](NodeId a, NodeId b) {
      return counts[ZoneOf(zones, a)] < counts[ZoneOf(zones, b)];
    });
    std::rotate(next, best, best + 1);
    ++counts[ZoneOf(zones, *next)];
  }
  return candidates;
}

std::vector<NodeId> Rebalance(const Zones& zones, std::vector<NodeId> members,
                              std::vector<NodeId> spares, const std::vector<NodeId>& named) {
  auto is_named = [&named](NodeId node) { return std::ranges::count(named, node) > 0; };
  std::erase_if(spares, [&zones](NodeId node) { return !zones.contains(node); });
  for (size_t place = members.size(); place-- > 0;) {
    NodeId member = members[place];
    for (NodeId spare : SpreadOverZones(zones, members, spares)) {
      if (!zones.contains(member) || (is_named(member) && !is_named(spare))) continue;
      if (CountNeighbors(zones, members, spare) + 1 < CountNeighbors(zones, members, member)) {
        members[place] = spare;
        std::erase(spares, spare);
      }
      break;
    }
  }
  return members;
}

size_t MostPerZone(const Needs& group) {
  size_t replicas = group.some_of.size();
  if (replicas == 0) return 0;
  size_t spare = replicas - std::min(replicas, ReplicasNeeded(group, Operation::kFailover));
  // Each member of an in-sync pair has all records, and a node of another zone can replace the
  // other. The metastore needs such a zone anyway.
  if (group.min_in_sync > 0 && replicas == 2) spare = 1;
  return std::min(group.acknowledging() - 1, spare);
}

std::optional<std::string> FindCrowdedZone(const Zones& zones, const std::vector<NodeId>& nodes,
                                           size_t most) {
  if (std::ranges::all_of(zones, [](const auto& each) { return each.second.empty(); })) {
    return std::nullopt;
  }
  std::map<std::string, size_t> counts;
  for (NodeId node : nodes) {
    if (zones.contains(node) && ++counts[zones.at(node)] > most) return zones.at(node);
  }
  return std::nullopt;
}

std::optional<std::string> FindFatalZone(const Zones& zones, const Needs& needs) {
  for (const Needs& group : needs.groups()) {
    std::vector<NodeId> nodes;
    nodes.reserve(group.some_of.size());
    for (const NodeLife& life : group.some_of) nodes.push_back(life.node);
    if (auto zone = FindCrowdedZone(zones, nodes, MostPerZone(group))) return zone;
  }
  return std::nullopt;
}

std::string FatalZoneText(const std::string& zone) {
  return "it would not survive the loss of " +
         (zone.empty() ? "the nodes without a zone" : "zone " + Printable(zone));
}

}  // namespace vlog::loglets

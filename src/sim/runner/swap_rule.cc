#include "sim/runner/swap_rule.h"

#include <algorithm>
#include <vector>

#include "client/cluster_view.h"

namespace vlog::testing {

std::string FindUnnamedChange(const scenario::Place& place, const loglets::Needs& before,
                              NodeId leader, const loglets::Needs& after) {
  const std::vector<NodeId> old = client::NodesWithCopies(before.groups().front());
  const std::vector<NodeId> now = client::NodesWithCopies(after.groups().front());
  const auto has = [](const std::vector<NodeId>& nodes, NodeId node) {
    return std::ranges::count(nodes, node) > 0;
  };
  // Named nodes may take the places of others.
  size_t places = old.size() - std::min(old.size(), now.size());
  for (NodeId node : now) {
    const bool named =
        node == place.led_by || has(place.acceptors, node) || has(place.learners, node);
    if (named && !has(old, node)) ++places;
  }
  for (NodeId node : old) {
    if (place.on.empty() && !has(now, node) && places-- == 0)
      return absl::StrCat("it moved the replica on node ", node.value());
  }
  const bool may_stay =
      has(old, leader) && !has(after.cannot_lead, leader) &&
      (place.on.empty() ? place.learners.empty() || has(now, leader) : has(place.on, leader));
  if (place.led_by != NodeId() || !may_stay || after.leader() == leader) return "";
  return absl::StrCat("it moved the leader from node ", leader.value(), " to node ",
                      after.leader().value());
}

}  // namespace vlog::testing

#include "virtuallog/preferred_leader_core.h"

#include <algorithm>
#include <tuple>

#include "virtuallog/reconciler_core.h"

namespace vlog::virtuallog {

NodeId PreferredLeader(const loglets::Policy& policy, const loglets::Needs& needs) {
  if (policy.candidates.empty() || !needs.parts.empty() || needs.some_of.empty() ||
      needs.leader() == NodeId() ||
      std::ranges::count(needs.cannot_lead, policy.candidates.front()) > 0)
    return {};
  return policy.candidates.front();
}

bool IsStandIn(NodeId leader, const Proposal& made, const loglets::Needs& needs) {
  return leader != needs.leader() || made.reason.find(kStandInNote) != std::string::npos;
}

bool GetsStandIn(const ReconfigureRequest& request, const Proposal& last, const Predecessor& before,
                 const loglets::Policy& policy, const loglets::Needs& after) {
  const NodeId preferred = PreferredLeader(policy, after);
  const loglets::Placement& wish = request.placement;
  const bool named = wish.sequencer != NodeId();
  if (preferred == NodeId() || preferred == after.leader() || (named && !request.repair))
    return false;
  if (IsStandIn(before.leader, last, before.needs)) return true;
  const bool left_out = !wish.nodes.empty() && !request.after_failure &&
                        std::ranges::count(wish.nodes, before.leader) == 0;
  return after.leader() != before.leader && !named && !left_out;
}

std::vector<NodeId> NodesForReturn(const loglets::Policy& policy, const loglets::Needs& needs,
                                   const loglets::Zones& zones) {
  const std::vector<NodeId>& named = policy.candidates;
  std::vector<NodeId> nodes =
      LivingReplicas(needs, [](const loglets::NodeLife&) { return Liveness::kAlive; });
  if (std::ranges::count(nodes, named.front()) > 0) return nodes;
  if (nodes.size() < TargetOf(policy, needs).replicas) return {};
  const auto zone_of = [&zones](NodeId node) {
    return zones.contains(node) ? zones.at(node) : std::string();
  };
  *std::ranges::max_element(nodes, {}, [&](NodeId node) {
    const bool beside = zone_of(node) == zone_of(named.front());
    return std::tuple(policy.strict_zones && beside, std::ranges::find(named, node) - named.begin(),
                      beside);
  }) = named.front();
  return nodes;
}

}  // namespace vlog::virtuallog

#include "loglets/choose_nodes.h"

#include <algorithm>
#include <map>

#include "loglets/placement.h"

namespace vlog::loglets {

std::vector<NodeId> ChooseNodes(const NodeChoice& choice, std::vector<NodeId> nodes, size_t count) {
  std::map<std::pair<Fitness, bool>, std::vector<NodeId>> tiers;
  for (NodeId node : InSpreadOrder(choice.pool, choice.spread)) {
    const Fitness fitness = choice.fitness(node);
    if (fitness == Fitness::kUnfit || std::ranges::count(nodes, node) > 0) continue;
    tiers[{fitness, fitness != Fitness::kFit || std::ranges::count(choice.named, node) == 0}]
        .push_back(node);
  }
  while (choice.zones_first && tiers.size() > 1) {
    const auto second = tiers.extract(std::next(tiers.begin()));
    std::ranges::copy(second.mapped(), std::back_inserter(tiers.begin()->second));
  }
  for (const auto& [rank, tier] : tiers) {
    for (NodeId node : SpreadOverZones(choice.zones, nodes, tier)) {
      if (nodes.size() >= count) return nodes;
      nodes.push_back(node);
      if (choice.most_per_zone > 0 && FindCrowdedZone(choice.zones, nodes, choice.most_per_zone))
        nodes.pop_back();
    }
  }
  return nodes;
}

}  // namespace vlog::loglets

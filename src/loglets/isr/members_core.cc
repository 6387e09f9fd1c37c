#include "loglets/isr/members_core.h"

#include <absl/strings/str_cat.h>
#include <algorithm>
#include <tuple>

#include "loglets/quorums.h"

namespace vlog::loglets::isr {
namespace {

// `count`: members, if all candidates were in sync. `healthy`: the candidates that are.
size_t MinInSync(const sequencer::Wanted& wanted, size_t count, size_t healthy) {
  const Policy& policy = wanted.policy;
  const size_t had = wanted.previous ? wanted.previous->min_in_sync : 0;
  size_t least = DefaultMinInSync(policy);
  if (policy.copies == 0) least = std::max(least, had);
  // The set has inherited this majority from the log's earlier type.
  if (2 * had > policy.copies && policy.copies > 0 && policy.write_quorum == 0)
    least = std::min(least, had);
  // A failover must not need more members than the log did before.
  if (wanted.previous && least > had) least = std::clamp(healthy, had, least);
  const size_t replicas = policy.copies > 0 ? policy.copies : std::min(count, kUsualCopies);
  if (policy.write_quorum > 0 && policy.write_quorum < replicas) least = policy.write_quorum;
  if (wanted.wish.write_quorum > 0 && wanted.wish.write_quorum < count)
    least = wanted.wish.write_quorum;
  if (policy.least_copies > 0) least = policy.least_copies;
  // A cluster may be smaller than the policy, and an operator may ask for a smaller quorum.
  bool capped = wanted.wish.write_quorum > 0 || !wanted.previous;
  return std::min(least, capped ? count : std::max<size_t>(count, wanted.previous->min_in_sync));
}

bool IsLaggard(NodeId node, const on_nodes::Census& census) {
  auto names = [node](const auto& each) { return on_nodes::Contains(each.second.laggards, node); };
  return std::ranges::any_of(census, names);
}

}  // namespace

bool IsInSync(NodeId node, const on_nodes::Census& census) {
  return !census.at(node).full && !census.at(node).impaired && !IsLaggard(node, census);
}

StatusOr<sequencer::Copies> ChooseMembers(const sequencer::Wanted& wanted,
                                          std::vector<NodeId> candidates,
                                          const on_nodes::Census& census) {
  size_t count = candidates.size();
  bool wished = !wanted.wish.nodes.empty();
  size_t had = wanted.previous ? wanted.previous->replica_count() : 0;
  const size_t minimum = wanted.previous ? wanted.previous->min_in_sync : 0;
  size_t usual = wanted.policy.copies > 0 ? wanted.policy.copies
                                          : std::max(had, DefaultMembers(wanted.policy, minimum));
  if (!wished) count = std::min(count, usual);

  std::erase_if(candidates, [&census](NodeId node) { return !census.contains(node); });
  const auto healthy =
      std::ranges::count_if(candidates, [&census](NodeId node) { return IsInSync(node, census); });
  const size_t least = MinInSync(wanted, count, static_cast<size_t>(healthy));
  std::stable_partition(candidates.begin(), candidates.end(),
                        [&wanted](NodeId node) { return node == wanted.wish.sequencer; });
  auto out_of_sync = std::stable_partition(candidates.begin(), candidates.end(), [&](NodeId node) {
    return wished || IsInSync(node, census);
  });
  // If the minimum needs one of the others, a slow node is better than one that stores nothing. A
  // member has failed just now, while the complaint about another node may be outdated.
  std::ranges::stable_sort(out_of_sync, candidates.end(), {}, [&](NodeId node) {
    const on_nodes::NodeAnswer& answer = census.at(node);
    const bool is_member = wanted.HoldsAll({node});
    return std::tuple(answer.full, answer.unusable, is_member && IsLaggard(node, census),
                      answer.impaired, is_member);
  });
  candidates.resize(std::min(
      candidates.size(), std::max(least, static_cast<size_t>(out_of_sync - candidates.begin()))));
  if (candidates.size() < least) {
    return absl::UnavailableError(
        absl::StrCat(candidates.size(), " nodes are reachable; the in-sync set needs ", least));
  }
  sequencer::Copies members;
  members.replicas = on_nodes::ChooseReplicas(wanted, {}, candidates, count, census);
  // With strict zones it is better to be one member short than to double up in a zone.
  for (size_t last = members.replicas.size(); wanted.policy.strict_zones && last-- > 0;) {
    std::vector<NodeId> nodes;
    for (const Replica& replica : members.replicas) nodes.push_back(replica.node);
    bool is_new = wanted.previous && !wanted.HoldsAll({nodes[last]});
    bool crowded = FindCrowdedZone(wanted.zones, nodes, nodes.size() - least).has_value();
    if (is_new && crowded && nodes.size() > least) {
      members.replicas.erase(members.replicas.begin() + static_cast<ptrdiff_t>(last));
    }
  }
  members.write_quorum = static_cast<uint32_t>(members.replicas.size());
  members.min_in_sync = static_cast<uint32_t>(least);
  return members;
}

}  // namespace vlog::loglets::isr

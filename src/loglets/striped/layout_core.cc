#include "loglets/striped/layout_core.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>
#include <algorithm>
#include <map>
#include <set>
#include <span>

#include "base/coding.h"
#include "base/user_text.h"

namespace vlog::loglets::striped {
namespace {

constexpr uint16_t kPartsVersion = 1;

// As many nodes as the operator named, with others in the place of those that are silent.
void KeepToNamed(const Policy& policy, const on_nodes::Census& census, size_t replicas,
                 std::vector<NodeId>* pool) {
  if (policy.candidates.empty()) return;
  size_t left = std::max(policy.candidates.size(), replicas);
  std::vector<NodeId> kept;
  for (NodeId node : *pool) {
    if (census.contains(node) && left == 0) continue;
    left -= census.count(node);
    kept.push_back(node);
  }
  *pool = std::move(kept);
}

// What all parts are placed from.
struct Layout {
  sequencer::Wanted wanted;
  std::vector<NodeId> candidates;  // a part may stay on these
  std::vector<NodeId> pool;        // and go to these
  size_t parts = 0;
};

// Of the part that is to stay as `kept`, with the nodes of `pool` for what is missing.
StatusOr<PartPlan> PlanPart(const Layout& layout, std::vector<NodeId> pool, const Placement& kept,
                            const on_nodes::Census& census) {
  sequencer::Wanted wanted = layout.wanted;
  std::ranges::copy_if(kept.nodes, std::back_inserter(wanted.policy.candidates),
                       [&](NodeId node) { return on_nodes::Contains(layout.candidates, node); });
  PreferLeader(kept.sequencer, &wanted.policy);
  const std::vector<NodeId>& staying = wanted.policy.candidates;
  std::erase_if(pool, [&staying](NodeId node) { return on_nodes::Contains(staying, node); });
  pool.insert(pool.begin(), staying.begin(), staying.end());
  StatusOr<sequencer::Copies> copies = sequencer::ChooseCopies(wanted, pool, census);
  VLOG_RETURN_IF_ERROR(copies);
  return PartPlan{*std::move(copies), {}};
}

bool DependsOnOneZone(const Zones& zones, const sequencer::Copies& copies) {
  Needs needs;
  for (const Replica& each : copies.replicas) needs.some_of.push_back({each.node, {}, {}});
  needs.least = copies.write_quorum;
  needs.to_seal = copies.replicas.size() + 1 - copies.write_quorum;
  return FindFatalZone(zones, needs).has_value();
}

StatusOr<std::vector<PartPlan>> PlanAll(const Layout& layout, std::span<const Placement> current,
                                        const on_nodes::Census& census) {
  std::vector<NodeId> pool = layout.pool;
  std::map<NodeId, size_t> stores;
  std::map<NodeId, size_t> orders;
  if (!current.empty()) {
    // The stripes prefer the nodes that the order loglet does not have.
    std::stable_partition(pool.begin(), pool.end(), [&current](NodeId node) {
      return !on_nodes::Contains(current[0].nodes, node);
    });
    if (layout.wanted.wish.sequencer == NodeId()) ++orders[current[0].sequencer];
  }
  std::vector<PartPlan> plans(layout.parts);
  // The order loglet comes last, because it has the least to carry.
  for (size_t turn = 1; turn <= plans.size(); ++turn) {
    const size_t part = turn % plans.size();
    const Placement kept = part < current.size() ? current[part] : Placement();
    std::ranges::stable_sort(pool, {}, [&stores](NodeId node) { return stores[node]; });
    StatusOr<PartPlan> plan = PlanPart(layout, pool, kept, census);
    VLOG_RETURN_IF_ERROR(plan);
    // A repair names only the pool, so it cannot move a part out of its zone by naming nodes.
    if (DependsOnOneZone(layout.wanted.zones, plan->copies)) {
      StatusOr<PartPlan> moved = PlanPart(layout, pool, Placement(), census);
      if (moved.ok() && !DependsOnOneZone(layout.wanted.zones, moved->copies)) plan = moved;
    }
    for (const Replica& replica : plan->copies.replicas) ++stores[replica.node];
    sequencer::Wanted leader;
    leader.leader = kept.sequencer;
    if (part == 0) leader.wish.sequencer = layout.wanted.wish.sequencer;
    plan->sequencers = sequencer::SequencersOf(leader, plan->copies.replicas, census);
    std::ranges::stable_sort(plan->sequencers, {}, [&](const auto& each) {
      return each.node == LeaderToKeep(leader, census) ? 0 : 1 + orders[each.node];
    });
    if (!plan->sequencers.empty()) ++orders[plan->sequencers.front().node];
    plans[part] = *std::move(plan);
  }
  return plans;
}

// The numbers of nodes with a replica and of leaders.
std::pair<size_t, size_t> CountNodes(const std::vector<PartPlan>& plans) {
  std::set<NodeId> replicas;
  std::set<NodeId> leaders;
  for (const PartPlan& plan : plans) {
    for (const Replica& replica : plan.copies.replicas) replicas.insert(replica.node);
    if (!plan.sequencers.empty()) leaders.insert(plan.sequencers.front().node);
  }
  return {replicas.size(), leaders.size()};
}

}  // namespace

std::string EncodeParts(const Parts& parts) {
  std::string out;
  PutFixed(&out, kPartsVersion);
  for (const sequencer::Params& part : parts) PutString(&out, sequencer::EncodeParams(part));
  return out;
}

StatusOr<Parts> DecodeParts(std::string_view data) {
  Decoder in(data);
  if (in.Fixed<uint16_t>() != kPartsVersion && in.ok()) {
    return absl::InvalidArgumentError(
        "the striped loglet was written by a newer version; upgrade this program");
  }
  Parts parts;
  while (in.ok() && !in.done()) {
    StatusOr<sequencer::Params> part = sequencer::DecodeParams(in.String());
    VLOG_RETURN_IF_ERROR(part);
    parts.push_back(*std::move(part));
  }
  if (parts.size() < 2) return absl::DataLossError("malformed parameters of a striped loglet");
  return parts;
}

StatusOr<size_t> ParseStripes(const std::string& options, size_t otherwise) {
  if (options.empty()) return otherwise;
  const std::string prefix = "stripes=";
  size_t stripes = 0;
  if (!options.starts_with(prefix) || !absl::SimpleAtoi(options.substr(prefix.size()), &stripes)) {
    return absl::InvalidArgumentError("a striped loglet takes only a number of stripes, not '" +
                                      Printable(options) + "'");
  }
  if (stripes >= 1 && stripes <= kMostStripes) return stripes;
  return absl::InvalidArgumentError(
      absl::StrCat("a striped loglet has 1 to ", kMostStripes, " stripes, not ", stripes));
}

StatusOr<std::vector<PartPlan>> PlanParts(sequencer::Wanted wanted, std::vector<NodeId> pool,
                                          const on_nodes::Census& census, size_t stripes,
                                          const std::vector<Placement>& current) {
  size_t had = wanted.previous ? wanted.previous->replica_count() : 0;
  // A quorum that the policy does not name is a majority of the replicas that the log should have.
  size_t quorum = wanted.wish.write_quorum;
  if (quorum == 0 && wanted.previous && wanted.policy.options.empty())
    quorum = wanted.previous->write_quorum;
  if (wanted.policy.write_quorum == 0 && quorum > 0) had = std::max(had, 2 * quorum - 1);
  if (wanted.policy.copies == 0)
    wanted.policy.copies = static_cast<uint32_t>(std::max(had, kUsualCopies));
  Layout layout{std::move(wanted), pool, std::move(pool), stripes + 1};
  Policy& policy = layout.wanted.policy;
  if (layout.wanted.wish.nodes.empty()) KeepToNamed(policy, census, policy.copies, &layout.pool);
  layout.wanted.wish.nodes.clear();
  policy.candidates.clear();
  auto spread = PlanAll(layout, std::span(current).first(current.empty() ? 0 : 1), census);
  if (!spread.ok() || current.size() != layout.parts) return spread;
  auto kept = PlanAll(layout, current, census);
  return kept.ok() && CountNodes(*kept) >= CountNodes(*spread) ? kept : spread;
}

}  // namespace vlog::loglets::striped

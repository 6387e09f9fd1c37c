#include "loglets/striped/layout_core.h"

#include <absl/strings/numbers.h>
#include <absl/strings/str_cat.h>
#include <algorithm>
#include <map>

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
                                          const on_nodes::Census& census, size_t stripes) {
  size_t had = wanted.previous ? wanted.previous->replica_count() : 0;
  // A quorum that the policy does not name is a majority of the replicas that the log should have.
  size_t quorum = wanted.wish.write_quorum;
  if (quorum == 0 && wanted.previous && wanted.policy.options.empty())
    quorum = wanted.previous->write_quorum;
  if (wanted.policy.write_quorum == 0 && quorum > 0) had = std::max(had, 2 * quorum - 1);
  if (wanted.policy.copies == 0)
    wanted.policy.copies = static_cast<uint32_t>(std::max(had, kUsualCopies));
  if (wanted.wish.nodes.empty()) KeepToNamed(wanted.policy, census, wanted.policy.copies, &pool);
  wanted.wish.nodes.clear();
  wanted.policy.candidates.clear();
  std::map<NodeId, size_t> stores;
  std::map<NodeId, size_t> orders;
  std::vector<PartPlan> plans(stripes + 1);
  // The order loglet comes last, because it has the least to carry.
  for (size_t turn = 1; turn <= plans.size(); ++turn) {
    PartPlan& plan = plans[turn % plans.size()];
    std::ranges::stable_sort(pool, {}, [&stores](NodeId node) { return stores[node]; });
    StatusOr<sequencer::Copies> copies = sequencer::ChooseCopies(wanted, pool, census);
    VLOG_RETURN_IF_ERROR(copies);
    plan.copies = *std::move(copies);
    for (const Replica& replica : plan.copies.replicas) ++stores[replica.node];
    sequencer::Wanted leader;
    if (turn == plans.size()) leader.wish.sequencer = wanted.wish.sequencer;
    plan.sequencers = sequencer::SequencersOf(leader, plan.copies.replicas, census);
    std::ranges::stable_sort(plan.sequencers, {},
                             [&orders](const auto& each) { return orders[each.node]; });
    if (!plan.sequencers.empty()) ++orders[plan.sequencers.front().node];
  }
  return plans;
}

}  // namespace vlog::loglets::striped

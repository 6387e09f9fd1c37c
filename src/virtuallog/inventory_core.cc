#include "virtuallog/inventory_core.h"

#include <algorithm>
#include <set>

namespace vlog::virtuallog {

using loglets::Inventory;
using loglets::NodeLife;

std::vector<NodeLife> ReplicasOf(const loglets::Needs& needs) {
  std::vector<NodeLife> replicas = needs.some_of;
  replicas.insert(replicas.end(), needs.beside.begin(), needs.beside.end());
  return replicas;
}

Problem AboutNode(Fault fault, NodeId node, const std::string& what) {
  return {fault, absl::StrCat("node ", node.value(), " ", what), node};
}

std::optional<Problem> JudgeRecords(const SegmentState& segment, NodeId node) {
  const Inventory* own = nullptr;
  Offset trim;
  for (const Inventory& each : segment.inventories) {
    if (each.node == node) own = &each;
    trim = std::max(trim, each.trim);
  }
  if (own == nullptr || own->state == Inventory::State::kSilent) {
    return AboutNode(Fault::kUnknown, node, "has not reported its replica's state");
  }
  Offset end = segment.end ? Offset(*segment.end - segment.base) : segment.committed;
  if (own->state == Inventory::State::kOnlyVotes || (segment.end && trim >= end)) {
    return std::nullopt;
  }
  bool beyond_end = segment.end && own->corrupt_at >= end;
  if (own->corrupt_at && !beyond_end)
    return AboutNode(Fault::kIncomplete, node, "has corrupt records");
  bool lacks = own->state == Inventory::State::kLost || (own->holds_from > trim && !beyond_end);
  if (lacks || (segment.end && own->tail < end)) {
    return AboutNode(Fault::kIncomplete, node, "lacks records");
  }
  if (own->tail >= end) return std::nullopt;
  return AboutNode(Fault::kLagging, node, "is behind");
}

std::vector<NodeId> NodesIn(const std::vector<NodeLife>& lives) {
  std::vector<NodeId> nodes;
  nodes.reserve(lives.size());
  for (const NodeLife& life : lives) nodes.push_back(life.node);
  return nodes;
}

std::vector<SegmentState> SplitIntoParts(const SegmentState& segment) {
  std::vector<SegmentState> parts(segment.needs.groups().size());
  for (const Inventory& each : segment.inventories) {
    if (each.part < parts.size()) parts[each.part].inventories.push_back(each);
  }
  for (size_t number = 0; number < parts.size(); ++number) {
    SegmentState& part = parts[number];
    part.index = segment.index;
    part.base = segment.base;
    part.needs = segment.needs.groups()[number];
    auto committed = segment.committed_in_parts.find(number);
    if (committed != segment.committed_in_parts.end()) part.committed = committed->second;
    Offset highest;
    for (const Inventory& each : part.inventories) highest = std::max(highest, each.tail);
    if (segment.end) part.end = segment.base + highest.value();
  }
  parts[0].end = segment.end;
  parts[0].least_copies = segment.least_copies;
  parts[0].committed = segment.committed;
  return parts;
}

std::optional<Offset> MissedTrim(const SegmentState& segment) {
  std::map<size_t, std::set<Offset>> trims;  // by part
  for (const Inventory& each : segment.inventories) {
    // kMaxOffset: the node has dropped the whole segment, as every node will.
    if (each.state != Inventory::State::kServes || each.trim == kMaxOffset) continue;
    trims[each.part].insert(each.trim);
  }
  bool missed = std::ranges::any_of(trims, [](const auto& part) { return part.second.size() > 1; });
  return missed && trims.contains(0) ? std::optional(*trims[0].rbegin()) : std::nullopt;
}

bool IsComplete(const SegmentState& part, NodeId node) {
  auto serves = [node](const Inventory& each) {
    return each.node == node && each.state == Inventory::State::kServes;
  };
  return std::ranges::any_of(part.inventories, serves) && !JudgeRecords(part, node);
}

bool IsSurplus(const SegmentState& segment, const Replica& replica) {
  std::vector<NodeLife> named = ReplicasOf(segment.needs);
  auto is_it = [&replica](const NodeLife& life) {
    return life.node == replica.node && (life.disk == DiskId() || life.disk == replica.disk);
  };
  return segment.end && !named.empty() && std::none_of(named.begin(), named.end(), is_it);
}

std::optional<Problem> FindIncomplete(const SegmentState& segment) {
  if (segment.least_copies > 0) return Problem{Fault::kIncomplete, kFlagged};
  for (const SegmentState& part : SplitIntoParts(segment)) {
    for (const NodeLife& life : ReplicasOf(part.needs)) {
      if (std::optional<Problem> problem = JudgeRecords(part, life.node)) return problem;
    }
  }
  return std::nullopt;
}

StatusOr<std::vector<NodeId>> ReplicasToVerify(const SegmentState& segment, size_t part,
                                               Offset tail) {
  const SegmentState own = SplitIntoParts(segment).at(part);
  const std::vector<NodeId> named = NodesIn(ReplicasOf(own.needs));
  const std::optional<Problem> problem = FindIncomplete(segment);
  if (!problem) return named;
  std::vector<NodeId> reachable;
  bool may_go = own.end && tail < Offset(*own.end - own.base);
  for (const Inventory& each : own.inventories) {
    if (each.state != Inventory::State::kServes) continue;
    reachable.push_back(each.node);
    may_go = may_go && IsComplete(own, each.node);
  }
  if (may_go && reachable.size() >= std::min<size_t>(2, named.size())) return reachable;
  return absl::UnavailableError(problem->text);
}

std::vector<NodeId> LivingReplicas(const loglets::Needs& needs, const LivenessOf& of) {
  std::vector<NodeId> nodes;
  for (const NodeLife& life : ReplicasOf(needs)) {
    if (of(life) == Liveness::kAlive) nodes.push_back(life.node);
  }
  return nodes;
}

}  // namespace vlog::virtuallog

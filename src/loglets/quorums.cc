#include "loglets/quorums.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace vlog::loglets {

size_t ReplicasNeeded(const Needs& group, Operation operation) {
  if (group.some_of.empty()) return 0;
  const size_t write = group.promised();
  // Everything goes through a leader, which stays only while it could also be elected.
  if (group.first_leader != NodeId())
    return operation == Operation::kTrim ? write : std::max(group.least, write);
  // So many replicas share one with each write quorum.
  const size_t overlap =
      group.some_of.size() + 1 - std::clamp<size_t>(group.acknowledging(), 1, group.some_of.size());
  switch (operation) {
    case Operation::kAppend:
      return group.min_in_sync > 0 ? write : std::max(group.least, write);
    case Operation::kTrim:
      return write;
    case Operation::kRead:
      return overlap;
    case Operation::kSeal:
      return group.to_seal;
    case Operation::kTailCheck:
    case Operation::kFailover:
      break;
  }
  return std::max(ReplicasNeeded(group, Operation::kAppend), group.to_seal);
}

size_t DefaultMembers(const Policy& policy, size_t min_in_sync) {
  const bool named = policy.write_quorum > 0 || policy.least_copies > 0;
  return !named && min_in_sync == kMostDefaultCopies / 2 + 1 ? kMostDefaultCopies : kUsualCopies;
}

size_t DefaultMinInSync(const Policy& policy) {
  const size_t replicas = policy.copies > 0 ? policy.copies : kUsualCopies;
  return std::max(replicas - 1, replicas / 2 + 1);
}

std::span<const Needs> GroupsNeeded(const Needs& needs, Operation operation) {
  // The first part orders the records, so it alone decides where they begin and end.
  const bool all = operation == Operation::kAppend || operation == Operation::kRead;
  return all ? needs.groups() : needs.groups().first(1);
}

int64_t SpareReplicas(const Needs& needs, Operation operation, const IsAvailable& available) {
  int64_t spare = INT64_MAX;
  for (const Needs& group : GroupsNeeded(needs, operation)) {
    spare = std::min(spare, std::ranges::count_if(group.some_of, available) -
                                static_cast<int64_t>(ReplicasNeeded(group, operation)));
    if (group.cannot_lead.empty()) continue;
    const auto can_lead = [&](const NodeLife& life) {
      return std::ranges::count(group.cannot_lead, life.node) == 0 && available(life);
    };
    spare = std::min<int64_t>(spare, std::ranges::count_if(group.some_of, can_lead) +
                                         std::ranges::count_if(group.beside, can_lead) - 1);
  }
  return spare;
}

std::optional<Tolerance> ToleranceOf(const Needs& needs, const IsAvailable& available) {
  if (needs.some_of.empty()) return std::nullopt;
  const auto spare = [&](Operation operation) {
    return std::max<int64_t>(SpareReplicas(needs, operation, available), -1);
  };
  Tolerance tolerance{spare(Operation::kAppend),
                      std::min(spare(Operation::kTailCheck), spare(Operation::kRead)),
                      spare(Operation::kFailover)};
  if (tolerance.failover < 0 && !std::ranges::all_of(needs.all_of, available))
    tolerance.appends = -1;
  return tolerance;
}

Status CheckCanSeal(const Needs& needs, size_t needed, const IsAvailable& available) {
  const std::span<const Needs> groups = GroupsNeeded(needs, Operation::kSeal);
  const std::vector<NodeLife>& replicas = groups.front().some_of;
  std::vector<uint64_t> missing;
  for (const NodeLife& life : replicas) {
    if (!available(life)) missing.push_back(life.node.value());
  }
  const size_t count = replicas.size() - missing.size();
  if (count >= needed) return absl::OkStatus();
  return absl::UnavailableError(
      absl::StrCat("the open segment cannot be sealed: ", count, " of its ", replicas.size(),
                   " replicas are available, and ", needed, " are needed; start or repair node",
                   missing.size() == 1 ? " " : "s ", absl::StrJoin(missing, ", ")));
}

Status CheckCanSeal(const Needs& needs, const IsAvailable& available) {
  return CheckCanSeal(needs, ReplicasNeeded(needs.groups().front(), Operation::kSeal), available);
}

}  // namespace vlog::loglets

#include "virtuallog/swap_hints.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "loglets/quorums.h"
#include "virtuallog/reconciler_core.h"

namespace vlog::virtuallog {
namespace {

// In the order of the policy, and voters before learners. Of a striped segment, they are those of
// its order loglet.
std::vector<NodeId> ReplicasOf(const Predecessor& before, const loglets::Policy& policy) {
  const loglets::Needs& first = before.needs.groups().front();
  std::vector<NodeId> nodes;
  for (const auto* lives :
       {first.some_of.empty() ? &first.all_of : &first.some_of, &first.beside}) {
    for (const loglets::NodeLife& life : *lives) nodes.push_back(life.node);
  }
  const std::vector<NodeId>& named = policy.candidates;
  std::ranges::stable_sort(
      nodes, {}, [&named](NodeId node) { return std::ranges::find(named, node) - named.begin(); });
  return nodes;
}

bool HasRoles(bool pools, const loglets::ProposeRequest& request) {
  return !pools && !(request.wish.options.empty() && request.policy.options.empty());
}

// The number of replicas for a successor of another type; 0: the type decides.
size_t CountToKeep(const Predecessor& before, bool pools, const loglets::ProposeRequest& request) {
  const size_t voters = before.needs.groups().front().some_of.size();
  if (voters == 0 || HasRoles(pools, request) || request.policy.kind == request.previous_kind)
    return 0;
  const size_t count = before.needs.beside.empty() ? TargetOf(before.policy, before.needs).replicas
                                                   : std::max(voters, loglets::kUsualCopies);
  return request.wish.nodes.empty() ? count : std::min(count, request.wish.nodes.size());
}

// The write quorum for a swap into or out of an in-sync set, whose own quorum is all its members.
// It keeps the failures that the log tolerates. 0: the policy or the type decides.
size_t QuorumToKeep(const Predecessor& before, const loglets::LogletKind& kind,
                    const loglets::ProposeRequest& request) {
  const loglets::Policy& policy = request.policy;
  const bool named = !kind.pools_nodes() && !request.wish.nodes.empty();
  const size_t count = named ? request.wish.nodes.size() : policy.copies;
  if (count == 0 || policy.kind == request.previous_kind || HasRoles(kind.pools_nodes(), request))
    return 0;
  const size_t majority = count / 2 + 1;
  if (!kind.has_in_sync_set()) return before.needs.min_in_sync > 0 ? majority : 0;
  const size_t had = before.needs.promised();
  return had < count ? std::max(had, majority) : 0;
}

// Puts the replicas before the policy's other candidates, which get only the places that are left.
void NameReplicas(const loglets::Placement& current, NodeId leader, loglets::Policy* policy) {
  std::vector<NodeId> named = std::exchange(policy->candidates, current.nodes);
  const size_t places = policy->copies > 0 ? policy->copies : loglets::kUsualCopies;
  if (places < current.nodes.size() && policy->copies > 0) PreferLeader(leader, policy);
  for (NodeId node : named) {
    if (policy->candidates.size() < places && std::ranges::count(current.nodes, node) == 0)
      policy->candidates.push_back(node);
  }
}

}  // namespace

Task<StatusOr<std::string>> ProposeSwap(Predecessor before, const loglets::LogletKind* kind,
                                        loglets::ProposeRequest request, Proposer propose) {
  const bool pools = kind->pools_nodes();
  loglets::Policy& policy = request.policy;
  request.current.sequencer = before.leader;
  loglets::ProposeRequest unhinted = request;
  if (policy.candidates.empty() ||
      std::ranges::is_permutation(policy.candidates, before.policy.candidates) ||
      !request.wish.nodes.empty()) {
    request.current.nodes = ReplicasOf(before, policy);
    if (policy.copies == 0)
      policy.copies = static_cast<uint32_t>(CountToKeep(before, pools, request));
    if (policy.write_quorum == 0)
      policy.write_quorum = static_cast<uint32_t>(QuorumToKeep(before, *kind, request));
    const NodeId leader =
        request.wish.sequencer != NodeId() ? request.wish.sequencer : before.leader;
    if (!pools && request.wish.nodes.empty() && !request.current.nodes.empty())
      NameReplicas(request.current, leader, &policy);
  }
  const StatusOr<std::string> hinted = co_await propose(request);
  if (request.current.nodes.empty() || policy.kind == request.previous_kind) co_return hinted;
  // Roles that leave too few voters look like too few reachable nodes.
  const bool has_roles = HasRoles(pools, request);
  const auto is_refusal = [has_roles](const Status& why) {
    return absl::IsInvalidArgument(why) || (has_roles && absl::IsUnavailable(why));
  };
  if (!is_refusal(hinted.status())) co_return hinted;
  policy.copies = unhinted.policy.copies;
  policy.write_quorum = unhinted.policy.write_quorum;
  request.current.nodes.clear();
  StatusOr<std::string> params = co_await propose(std::move(request));
  if (is_refusal(params.status())) params = co_await propose(std::move(unhinted));
  co_return params.ok() ? params : hinted;
}

loglets::Policy PolicyToStore(const Predecessor& before, const loglets::ProposeRequest& request,
                              const loglets::Needs& after) {
  loglets::Policy policy = request.policy;
  if (policy.copies > 0 || after.min_in_sync == 0) return policy;
  // The set begins without the replicas that are down.
  const size_t intended =
      std::min(CountToKeep(before, /*pools=*/false, request), before.needs.replica_count());
  const size_t count = std::max(intended, after.replica_count());
  if (count > loglets::DefaultMembers(policy, after.min_in_sync))
    policy.copies = static_cast<uint32_t>(count);
  return policy;
}

}  // namespace vlog::virtuallog

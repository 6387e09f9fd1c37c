#include "virtuallog/swap_hints.h"

#include <algorithm>
#include <utility>
#include <vector>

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

// The number of replicas for a successor of another type; 0: the type decides.
size_t CountToKeep(const Predecessor& before, bool pools, const loglets::ProposeRequest& request) {
  const size_t voters = before.needs.groups().front().some_of.size();
  const bool has_roles = !pools && !(request.wish.options + request.policy.options).empty();
  if (voters == 0 || has_roles || request.policy.kind == request.previous_kind) return 0;
  const size_t count = before.needs.beside.empty() ? TargetOf(before.policy, before.needs).replicas
                                                   : std::max(voters, loglets::kUsualCopies);
  return request.wish.nodes.empty() ? count : std::min(count, request.wish.nodes.size());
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

Task<StatusOr<std::string>> ProposeSwap(Predecessor before, bool pools,
                                        loglets::ProposeRequest request, Proposer propose) {
  loglets::Policy& policy = request.policy;
  request.current.sequencer = before.leader;
  const uint32_t named_count = policy.copies;
  if (policy.candidates.empty() ||
      std::ranges::is_permutation(policy.candidates, before.policy.candidates) ||
      !request.wish.nodes.empty()) {
    request.current.nodes = ReplicasOf(before, policy);
    if (named_count == 0)
      policy.copies = static_cast<uint32_t>(CountToKeep(before, pools, request));
    const NodeId leader =
        request.wish.sequencer != NodeId() ? request.wish.sequencer : before.leader;
    if (!pools && request.wish.nodes.empty() && !request.current.nodes.empty())
      NameReplicas(request.current, leader, &policy);
  }
  StatusOr<std::string> hinted = co_await propose(request);
  if (!absl::IsInvalidArgument(hinted.status()) || named_count > 0 ||
      request.current.nodes.empty() || policy.kind == request.previous_kind)
    co_return hinted;
  policy.copies = 0;
  request.current.nodes.clear();
  StatusOr<std::string> wider = co_await propose(std::move(request));
  co_return wider.ok() ? std::move(wider) : std::move(hinted);
}

}  // namespace vlog::virtuallog

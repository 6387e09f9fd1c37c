#include "client/swap.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "client/cluster_types.h"
#include "client/log_health.h"
#include "virtuallog/swap_hints.h"

namespace vlog::client {
namespace {

// The placement in full, so that what is carried out is what was judged.
loglets::Placement PlacementOf(const loglets::Needs& needs, loglets::Placement wish) {
  loglets::Placement placement = std::move(wish);
  // An in-sync set that is at its minimum would get a lower one if its members were named.
  if (needs.min_in_sync == needs.some_of.size() && needs.min_in_sync > 1) return placement;
  placement.nodes = NodesWithCopies(needs);
  placement.write_quorum = static_cast<uint32_t>(needs.acknowledging());
  // A leader among the nodes stays without being named, which would make it the operator's choice.
  if (std::ranges::count(placement.nodes, needs.leader()) == 0)
    placement.sequencer = needs.leader();
  return placement;
}

// The chain with the parameters of its segments, which a view does not carry.
Task<StatusOr<virtuallog::Chain>> OpenChain(Cluster& cluster, std::string log) {
  StatusOr<metastore::Versioned> value = co_await cluster.metastore().Read(log);
  VLOG_CO_RETURN_IF_ERROR(value);
  if (value->value.empty()) co_return absl::NotFoundError("there is no log '" + log + "'");
  StatusOr<virtuallog::Chain> chain = virtuallog::Chain::Decode(value->value);
  VLOG_CO_RETURN_IF_ERROR(chain);
  if (chain->deleted()) co_return absl::NotFoundError("there is no log '" + log + "'");
  if (chain->ended()) {
    co_return absl::FailedPreconditionError("the log is permanently sealed: " +
                                            chain->last().made.reason);
  }
  co_return std::move(chain);
}

}  // namespace

Task<StatusOr<SwapPlan>> PlanSwap(Cluster& cluster, std::string log, SwapWish wish) {
  virtuallog::ReconfigureRequest& request = wish.request;
  SwapPlan plan;
  LookOptions options;
  options.only = log;
  plan.view = co_await Look(cluster, options);
  VLOG_CO_RETURN_IF_ERROR(plan.view.metastore);
  StatusOr<virtuallog::Chain> chain = co_await OpenChain(cluster, log);
  VLOG_CO_RETURN_IF_ERROR(chain);
  const virtuallog::Segment* last = &chain->last();
  plan.replaces = last->index;
  plan.from_kind = last->made.kind;
  plan.to_kind = request.kind.empty() ? plan.from_kind : request.kind;
  StatusOr<loglets::LogletKind*> kind = co_await cluster.factory().Load(plan.to_kind);
  VLOG_CO_RETURN_IF_ERROR(kind);
  StatusOr<loglets::LogletKind*> before = cluster.factory().KindOf(last->made);
  if (before.ok()) plan.swap.before = (*before)->NeedsOf(last->made.params);
  plan.swap.wish = request.placement;
  plan.swap.allow_fewer_copies = wish.allow_fewer_copies;
  Status fine = CheckWish(plan.view, plan.swap.wish);
  VLOG_CO_RETURN_IF_ERROR(fine);
  PolicyChange change;
  change.kind = plan.to_kind;
  change.traits = TraitsOn(cluster.members(), plan.to_kind);
  change.wish = request.placement;
  change.copies = wish.copies;
  change.least_copies = wish.least_copies;
  change.strict_zones = wish.strict_zones;
  plan.swap.strict_zones = wish.strict_zones.value_or(false);
  StatusOr<loglets::Policy> policy = PolicyAfter(chain->policy(), change);
  VLOG_CO_RETURN_IF_ERROR(policy);
  plan.policy = *policy;
  loglets::ProposeRequest propose;
  propose.policy = *policy;
  propose.wish = request.placement;
  propose.spread = loglets::SpreadOf(log, plan.view.directory.logs.size());
  propose.previous_kind = last->made.kind;
  propose.previous_params = last->made.params;
  virtuallog::Predecessor now{plan.swap.before, chain->policy(), plan.swap.before.leader()};
  for (const LogView& each : plan.view.logs) {
    if (each.name != log) continue;
    const LogHealth health = HealthOf(plan.view, each);
    plan.about = health.tail;
    if (now.needs.all_of.empty()) now.leader = health.leader.value_or(now.leader);
  }
  virtuallog::Proposer proposer =
      std::bind_front(&Cluster::ProposeParams, &cluster, log, plan.to_kind);
  StatusOr<std::string> params =
      co_await virtuallog::ProposeSwap(now, *kind, propose, std::move(proposer));
  VLOG_CO_RETURN_IF_ERROR(params);
  plan.swap.after = (*kind)->NeedsOf(*params);
  if (plan.policy.kind != chain->policy().kind)
    plan.policy = PolicyToStore(now, propose, plan.swap.after);
  Status fits = CheckLeastCopies(wish.least_copies, plan.swap.after.acknowledging());
  VLOG_CO_RETURN_IF_ERROR(fits);
  plan.refusals = ReasonsAgainst(plan.view, plan.swap);
  plan.request = std::move(request);
  plan.request.placement = PlacementOf(plan.swap.after, plan.swap.wish);
  plan.request.replaces = plan.replaces;
  plan.request.allow_fewer_copies = wish.allow_fewer_copies;
  plan.request.policy = plan.policy;
  co_return std::move(plan);
}

}  // namespace vlog::client

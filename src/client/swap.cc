#include "client/swap.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/str_join.h"
#include "base/user_text.h"
#include "client/cluster_types.h"
#include "client/log_health.h"
#include "consensus/quorum.h"
#include "store/swap_steps.h"
#include "virtuallog/swap_guard.h"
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

// The policy after the swap, or why no segment can be proposed for the wish.
StatusOr<loglets::Policy> PolicyOfWish(const SwapWish& wish, const SwapPlan& plan,
                                       const loglets::Policy& before,
                                       const registry::Traits& traits) {
  const loglets::Placement& placement = wish.request.placement;
  const Status known = CheckWish(plan.view, placement);
  VLOG_RETURN_IF_ERROR(known);
  const PolicyChange change{.kind = plan.to_kind,
                            .wish = placement,
                            .copies = wish.copies,
                            .least_copies = wish.least_copies,
                            .strict_zones = wish.strict_zones,
                            .traits = traits,
                            .from_program = wish.from_program};
  StatusOr<loglets::Policy> policy = PolicyAfter(before, change);
  if (!policy.ok() || placement.write_quorum <= plan.view.nodes.size()) return policy;
  return WithCauses(absl::UnavailableError(absl::StrCat(
                        "a write quorum of ", placement.write_quorum,
                        " is impossible on a cluster of ", plan.view.nodes.size(), " nodes")),
                    kCauseImpossibleSwap);
}

// Fills in the refusals of a plan that has its new segment. An error is a mistake in the wish.
Status JudgePlan(uint32_t least_copies, SwapPlan* plan) {
  const Swap& swap = plan->swap;
  const Status fits = CheckLeastCopies(least_copies, swap.after.acknowledging());
  VLOG_RETURN_IF_ERROR(fits);
  plan->refusals = ReasonsAgainst(plan->view, swap);
  const bool named = !swap.wish.nodes.empty() || swap.wish.sequencer != NodeId();
  if (!plan->refusals.empty() || !named) return absl::OkStatus();
  return virtuallog::CheckNewNodes(swap.before, swap.after, plan->view.InService(),
                                   absl::StatusCode::kInvalidArgument);
}

Status RefusalOf(const SwapPlan& plan) {
  if (plan.refusals.empty()) return absl::OkStatus();
  const bool lowers = !plan.swap.allow_fewer_copies &&
                      !virtuallog::CheckKeepsQuorum(plan.swap.before, plan.swap.after).ok();
  const Status refusal = absl::UnavailableError(absl::StrJoin(plan.refusals, "; "));
  return lowers ? WithCauses(refusal, kCauseImpossibleSwap) : refusal;
}

SwapResult ExpectedOf(const std::string& log, const SwapPlan& plan) {
  SwapResult result;
  result.segment.index = plan.replaces.value() + 1;
  result.segment.type = plan.to_kind;
  result.segment.reason = plan.request.reason;
  const loglets::Needs& after = plan.swap.after;
  blocking::SetPlacement(after, &result.segment);
  if (after.replica_count() < plan.policy.copies && !after.external) {
    result.notes.push_back(
        absl::StrCat("log ", log, " has ", after.replica_count(), " of ", plan.policy.copies,
                     " replicas with a write quorum of ", after.acknowledging(),
                     ", and gets the others when more nodes are up and in service"));
  }
  return result;
}

}  // namespace

Task<StatusOr<SwapPlan>> PlanSwap(Cluster& cluster, std::string log, SwapWish wish) {
  virtuallog::ReconfigureRequest& request = wish.request;
  const Status short_enough =
      CheckLength("the reason", request.reason, virtuallog::kMostReasonBytes);
  VLOG_CO_RETURN_IF_ERROR(short_enough);
  SwapPlan plan;
  LookOptions options;
  options.only = log;
  options.skip_silent = true;
  plan.view = co_await Look(cluster, options);
  VLOG_CO_RETURN_IF_ERROR(plan.view.metastore);
  StatusOr<virtuallog::Chain> chain = co_await OpenChain(cluster, log);
  VLOG_CO_RETURN_IF_ERROR(chain);
  const virtuallog::Segment* last = &chain->last();
  const Status current = blocking::CheckOpenSegment(request, last->index);
  VLOG_CO_RETURN_IF_ERROR(current);
  plan.replaces = last->index;
  plan.from_kind = last->made.kind;
  plan.to_kind = request.kind.empty() ? plan.from_kind : request.kind;
  StatusOr<loglets::LogletKind*> kind = co_await cluster.factory().Load(plan.to_kind);
  VLOG_CO_RETURN_IF_ERROR(kind);
  StatusOr<loglets::LogletKind*> before = cluster.factory().KindOf(last->made);
  if (before.ok()) plan.swap.before = (*before)->NeedsOf(last->made.params);
  plan.swap.wish = request.placement;
  plan.swap.allow_fewer_copies = wish.allow_fewer_copies;
  plan.swap.from_program = wish.from_program;
  plan.swap.strict_zones = wish.strict_zones.value_or(false);
  StatusOr<loglets::Policy> policy =
      PolicyOfWish(wish, plan, chain->policy(), TraitsOn(cluster.members(), plan.to_kind));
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
  const Status fits = JudgePlan(wish.least_copies, &plan);
  VLOG_CO_RETURN_IF_ERROR(fits);
  plan.request = std::move(request);
  plan.request.placement = PlacementOf(plan.swap.after, plan.swap.wish);
  plan.request.replaces = plan.replaces;
  plan.request.allow_fewer_copies = wish.allow_fewer_copies;
  plan.request.policy = plan.policy;
  co_return std::move(plan);
}

Task<StatusOr<SwapResult>> CarryOutSwap(virtuallog::SharedLog* log, SwapPlan plan) {
  SwapResult expected = ExpectedOf(log->name(), plan);
  StatusOr<SwapResult> result =
      co_await blocking::ReplaceSegment(log, std::move(plan.request), std::move(expected.segment));
  if (result.ok()) result->notes = std::move(expected.notes);
  co_return result;
}

Task<StatusOr<SwapResult>> PlanAndSwap(Cluster* cluster, virtuallog::SharedLog* log,
                                       SwapOptions options, SharedGate gate) {
  // The old quorum could be all of fewer replicas, so that one failure would stop the log.
  if (options.write_quorum == 0 && options.replicas > 0)
    options.write_quorum = static_cast<uint32_t>(consensus::Majority(options.replicas));
  SwapWish wish;
  wish.request = blocking::RequestOf(options, std::move(gate));
  wish.copies = options.replicas;
  wish.allow_fewer_copies = options.allow_fewer_copies;
  wish.from_program = true;
  StatusOr<SwapPlan> plan = co_await PlanSwap(*cluster, log->name(), std::move(wish));
  VLOG_CO_RETURN_IF_ERROR(plan);
  const Status allowed = RefusalOf(*plan);
  VLOG_CO_RETURN_IF_ERROR(allowed);
  if (options.dry_run) co_return ExpectedOf(log->name(), *plan);
  co_return co_await CarryOutSwap(log, *std::move(plan));
}

Task<StatusOr<bool>> StaysOnEngine(Cluster* cluster, virtuallog::SharedLog* log, std::string type) {
  if (cluster->on_engine() == nullptr || registry::Find(type) != nullptr) co_return false;
  if (!type.empty()) {
    const StatusOr<loglets::LogletKind*> known = co_await cluster->factory().Load(type);
    VLOG_CO_RETURN_IF_ERROR(known);
  }
  const virtuallog::Proposal last = log->known_chain()->last().made;
  co_return !registry::TypeOf(last.kind, last.params) && !TypeOn(cluster->members(), type);
}

Task<StatusOr<SwapResult>> SwapOnCluster(Cluster* cluster, virtuallog::SharedLog* log,
                                         SwapOptions options, SharedGate gate) {
  // The plan finds the log by its name, which may have passed to another log.
  const StatusOr<std::shared_ptr<const virtuallog::Chain>> same = co_await log->ReadChain();
  VLOG_CO_RETURN_IF_ERROR(same);
  const StatusOr<bool> stays = co_await StaysOnEngine(cluster, log, options.type);
  VLOG_CO_RETURN_IF_ERROR(stays);
  if (!*stays) co_return co_await PlanAndSwap(cluster, log, std::move(options), std::move(gate));
  if (options.replicas != 0 || options.dry_run) {
    co_return absl::InvalidArgumentError(
        "replicas and dry_run apply only to swaps that involve nodes, but the log stays on an "
        "engine (etcd or ZooKeeper)");
  }
  virtuallog::ReconfigureRequest request = blocking::RequestOf(options, std::move(gate));
  co_return co_await blocking::SwapWithoutNodes(log, std::move(request));
}

}  // namespace vlog::client

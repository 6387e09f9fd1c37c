// What only a cluster has, apart from operations on its nodes: creating a log, and reconfiguring
// one with a look ahead.
#include <algorithm>

#include "base/user_text.h"
#include "chain_text.h"
#include "client/cluster_types.h"
#include "client/swap.h"
#include "commands.h"
#include "config/values.h"
#include "exit_code.h"
#include "store/swap_steps.h"
#include "virtuallog/swap_guard.h"

namespace vlog::cli {
namespace {

constexpr char kOtherName[] =
    "choose another name; 'vlog --cluster ... logs' lists the existing logs";

std::string Text(const loglets::Needs& needs) {
  if (needs.external) return "replicated by the engine";
  if (!needs.parts.empty()) {
    std::string parts = Text(needs.parts.front());
    for (size_t i = 1; i < needs.parts.size(); ++i) {
      absl::StrAppend(&parts, "\n          stripe ", i, ": ", Text(needs.parts[i]));
    }
    return parts;
  }
  std::string text =
      absl::StrCat("nodes ", client::Listed(client::NodesOf(needs.some_of)), ", write quorum ",
                   needs.acknowledging(), " of ", needs.some_of.size());
  if (!needs.beside.empty()) {
    absl::StrAppend(&text, ", only learners on ", client::Listed(client::NodesOf(needs.beside)));
  }
  for (const loglets::NodeLife& life : needs.all_of) {
    absl::StrAppend(&text, ", leader on node ", life.node.value());
  }
  if (needs.min_in_sync > 0) absl::StrAppend(&text, ", at least ", needs.min_in_sync, " in sync");
  if (!needs.owner.empty()) absl::StrAppend(&text, ", owned by ", Printable(needs.owner));
  return text;
}

void PrintPlan(const std::string& log, const client::SwapPlan& plan, Output& out) {
  out.Line(absl::StrCat("log ", log, ": segment ", plan.replaces.value(), " would end at LSN ",
                        plan.about.value(), " or a little later"));
  out.Line("  from  " + plan.from_kind + ": " + Text(plan.swap.before));
  out.Line("  to    " + plan.to_kind + ": " + Text(plan.swap.after));
  const std::string spare = ToleranceText(plan.swap.after, plan.view.Availability());
  if (!spare.empty()) out.Line("        " + spare);
  out.Line("  later " + PolicyText(plan.policy));
  for (const auto& [node, view] : plan.view.nodes) {
    std::string state = "does not answer: " + Message(view.answer);
    if (view.answer.ok()) {
      state = absl::StrCat(server::ToString(view.status.state), ", disk ",
                           server::HexIdText(view.status.identity.disk.value()), ", boot ",
                           view.status.identity.incarnation.value());
    }
    out.Line(absl::StrCat("  node ", node.value(), ": ", state));
  }
}

std::string Json(const loglets::Needs& needs) {
  JsonArray nodes;
  for (NodeId node : client::NodesOf(needs.some_of)) nodes.Raw(std::to_string(node.value()));
  JsonObject json;
  json.Raw("nodes", nodes.Finish()).Number("write_quorum", needs.acknowledging());
  bool sequenced = !needs.all_of.empty();
  json.Raw("sequencer", sequenced ? std::to_string(needs.all_of.front().node.value()) : "null");
  return json.Finish();
}

std::string PlanJson(const std::string& log, const client::SwapPlan& plan) {
  JsonArray refusals;
  for (const std::string& reason : plan.refusals) refusals.Raw(JsonString(reason));
  JsonObject json;
  json.Text("log", log).Number("segment", plan.replaces.value());
  json.Number("ends_about", plan.about.value());
  json.Text("from_kind", plan.from_kind).Raw("from", Json(plan.swap.before));
  json.Text("to_kind", plan.to_kind).Raw("to", Json(plan.swap.after));
  json.Raw("policy", PolicyJson(plan.policy)).Raw("refusals", refusals.Finish());
  json.Raw("tolerates", ToleranceJson(plan.swap.after, plan.view.Availability()));
  return json.Finish();
}

// Whether a segment of `kind` ("": the usual one) would be on the client's engine.
bool IsOnEngine(client::Cluster* cluster, const std::string& kind) {
  return cluster->on_engine() != nullptr &&
         !client::TypeOn(cluster->members(), kind.empty() ? cluster->UsualKind() : kind);
}

Status CheckNoCopies(uint32_t copies, uint32_t least_copies) {
  if (copies == 0 && least_copies == 0) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "an engine (etcd or ZooKeeper) replicates its segments itself; leave out the replication and "
      "quorum flags");
}

Task<int> Create(Shell& shell, std::string name, client::NewLog made, client::ClusterView view) {
  StatusOr<virtuallog::SharedLog*> log = co_await shell.cluster().CreateLog(name, std::move(made));
  if (absl::IsAlreadyExists(log.status())) co_return Fail(log.status(), kOtherName);
  if (!log.ok()) co_return Fail(log.status());
  const loglets::Needs needs =
      virtuallog::NeedsOfProposal(shell.cluster().factory(), (*log)->known_chain()->last().made);
  const std::string spare = ToleranceText(needs, view.Availability());
  if (!spare.empty()) Say("log " + name + ": " + spare);
  shell.Answer(name, JsonObject().Text("log", name));
  co_return kDone;
}

// From one segment on the engine to the next, which needs no node.
Task<int> SwapOnEngine(Shell& shell, virtuallog::SharedLog* log, ReconfigureArguments arguments) {
  Status done = CheckNoCopies(arguments.copies, arguments.least_copies);
  if (arguments.dry_run)
    done = absl::InvalidArgumentError("--dry-run applies only to swaps that involve nodes");
  if (!done.ok()) co_return Fail(done);
  const StatusOr<SwapResult> result =
      co_await blocking::SwapWithoutNodes(log, std::move(arguments.request));
  co_return ReportSwap(shell, result);
}

ExitCode Refuse(const client::SwapPlan& plan) {
  Say("the swap was refused, nothing was changed");
  for (const std::string& reason : plan.refusals) Say("  " + reason);
  return kNotDone;
}

}  // namespace

Task<int> CreateLog(Shell& shell, CreateArguments arguments) {
  StatusOr<client::Cluster*> cluster = co_await shell.OpenCluster();
  if (!cluster.ok()) co_return Fail(cluster.status());
  // After a detach, this is how the client learns that new logs are the nodes'.
  if ((*cluster)->on_engine() != nullptr) (void)co_await (*cluster)->OpenLog(arguments.name);
  if (!arguments.made.kind.empty()) (void)co_await (*cluster)->factory().Load(arguments.made.kind);
  if (IsOnEngine(*cluster, arguments.made.kind)) {
    Status fine = CheckNoCopies(arguments.copies, arguments.least_copies);
    if (!fine.ok()) co_return Fail(fine);
    co_return co_await Create(shell, arguments.name, arguments.made, client::ClusterView());
  }
  client::LookOptions options;
  options.logs = false;
  options.skip_silent = true;
  client::ClusterView view = co_await client::Look(**cluster, options);
  if (!view.metastore.ok()) co_return Fail(view.metastore);
  client::NewPlacement wanted;
  wanted.wish = arguments.made.placement;
  wanted.copies = arguments.copies;
  client::NewLog made = arguments.made;
  if (made.kind.empty()) made.kind = (*cluster)->UsualKind();
  const registry::Traits traits = client::TraitsOn((*cluster)->members(), made.kind);
  wanted.pool = traits.pool;
  StatusOr<loglets::Placement> placed = client::PlaceNewLog(view, wanted);
  if (!placed.ok()) co_return Fail(placed.status());
  wanted = client::WithUsual(wanted, (*cluster)->members().new_logs);
  client::PolicyChange change;
  change.kind = made.kind;
  change.traits = traits;
  change.least_copies = arguments.least_copies;
  change.strict_zones = arguments.strict_zones;
  StatusOr<loglets::Policy> policy = client::PolicyAfter(client::PolicyOf(wanted), change);
  if (!policy.ok()) co_return Fail(policy.status());
  size_t copies = placed->nodes.size();
  if (policy->copies > 0) copies = std::min<size_t>(copies, policy->copies);
  size_t quorum = policy->write_quorum > 0 ? policy->write_quorum : copies / 2 + 1;
  if (traits.in_sync && policy->write_quorum == 0)
    quorum = std::min(copies, loglets::CopiesWanted(*policy));
  Status fits = client::CheckLeastCopies(arguments.least_copies, quorum);
  if (!fits.ok()) co_return Fail(fits);
  // Nodes that nobody named are chosen when it is made, of those in service then.
  made.policy = *std::move(policy);
  co_return co_await Create(shell, arguments.name, std::move(made), std::move(view));
}

Task<int> ReconfigureOnCluster(Shell& shell, ReconfigureArguments arguments) {
  StatusOr<client::Cluster*> cluster = co_await shell.OpenCluster();
  if (!cluster.ok()) co_return Fail(cluster.status());
  std::string name = shell.arguments().log;
  if ((*cluster)->on_engine() != nullptr && registry::Find(arguments.request.kind) == nullptr) {
    StatusOr<virtuallog::SharedLog*> log = co_await shell.OpenLog(Shell::Access::kWrite);
    if (!log.ok()) co_return Fail(log.status());
    const StatusOr<bool> stays =
        co_await client::StaysOnEngine(*cluster, *log, arguments.request.kind);
    if (!stays.ok()) co_return Fail(stays.status());
    if (*stays) co_return co_await SwapOnEngine(shell, *log, std::move(arguments));
  }
  client::SwapWish wish;
  wish.request = arguments.request;
  wish.copies = arguments.copies;
  wish.least_copies = arguments.least_copies;
  wish.strict_zones = arguments.strict_zones;
  wish.allow_fewer_copies = arguments.allow_fewer_copies;
  StatusOr<client::SwapPlan> plan = co_await client::PlanSwap(**cluster, name, std::move(wish));
  if (!plan.ok()) co_return Fail(plan.status());
  if (arguments.dry_run && shell.json()) shell.out().Line(PlanJson(name, *plan));
  if (arguments.dry_run && !shell.json()) PrintPlan(name, *plan, shell.out());
  if (!plan->refusals.empty()) co_return Refuse(*plan);
  if (arguments.dry_run) {
    if (!shell.json()) shell.out().Line("nothing was changed; run it without --dry-run to do it");
    co_return kDone;
  }
  StatusOr<virtuallog::SharedLog*> log = co_await (*cluster)->OpenLog(name);
  if (!log.ok()) co_return Fail(log.status());
  const StatusOr<SwapResult> result = co_await client::CarryOutSwap(*log, *plan);
  if (!result.ok()) co_return Fail(result.status());
  size_t copies = plan->swap.after.replica_count();
  if (copies < plan->policy.copies && plan->view.InService().size() < plan->policy.copies &&
      !plan->swap.after.external) {
    Say(absl::StrCat("the log has ", copies, " replicas instead of ", plan->policy.copies,
                     ": only ", plan->view.InService().size(),
                     " nodes are in service; the rest are added when more are ('vlog undrain')"));
  }
  co_return ReportSwap(shell, result);
}

}  // namespace vlog::cli

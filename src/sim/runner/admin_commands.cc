#include "sim/runner/admin_commands.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/log_health.h"
#include "client/operations.h"
#include "client/rehome.h"
#include "client/swap.h"
#include "sim/world/lab_client.h"

namespace vlog::testing {
namespace {

using client::Cluster;

void Untold(const std::string&) {}

template <typename T>
Task<Status> OnlyStatus(Task<StatusOr<T>> task) {
  StatusOr<T> result = co_await std::move(task);
  co_return result.status();
}

Task<Status> ReplaceWipedDisks(Cluster* cluster) {
  client::LookOptions options;
  client::ClusterView view = co_await client::Look(*cluster, options);
  Status done = view.metastore;
  for (const Replica& voter : view.voters.acceptors) {
    if (!done.ok() || view.DiskOf(voter.node) == voter.disk) continue;
    done = co_await OnlyStatus(client::ReplaceDisk(*cluster, voter.node, Untold));
  }
  co_return done;
}

Task<Status> SetPolicy(Cluster* cluster, std::string name, uint32_t replicas) {
  client::SwapWish wish;
  wish.copies = replicas;
  wish.request.placement.write_quorum = replicas / 2 + 1;
  wish.request.reason = absl::StrCat("policy ", replicas);
  wish.allow_fewer_copies = true;
  StatusOr<client::SwapPlan> plan = co_await client::PlanSwap(*cluster, name, std::move(wish));
  VLOG_CO_RETURN_IF_ERROR(plan);
  if (!plan->refusals.empty()) co_return absl::UnavailableError(plan->refusals.front());
  StatusOr<virtuallog::SharedLog*> log = co_await cluster->OpenLog(name);
  VLOG_CO_RETURN_IF_ERROR(log);
  co_return co_await (*log)->Reconfigure(std::move(plan->request));
}

Task<Status> DeleteIfThere(Cluster* cluster) {
  Status deleted = co_await cluster->DeleteLog(kLabLog);
  co_return absl::IsNotFound(deleted) ? absl::OkStatus() : deleted;
}

Task<StatusOr<client::ClusterView>> LookAtLog(Cluster* cluster, bool survey) {
  client::LookOptions options;
  options.survey = survey;
  client::ClusterView view = co_await client::Look(*cluster, options);
  VLOG_CO_RETURN_IF_ERROR(view.metastore);
  if (!view.unreadable.empty()) co_return view.unreadable.front().why;
  if (view.logs.empty()) co_return absl::NotFoundError("there is no log in the simulated cluster");
  co_return view;
}

Task<Status> CheckStatus(Cluster* cluster, LogSighting* seen, uint64_t except) {
  StatusOr<std::vector<std::string>> names = co_await cluster->Logs();
  VLOG_CO_RETURN_IF_ERROR(names);
  std::map<std::string, Lsn> tails;
  for (const std::string& name : *names) {
    StatusOr<virtuallog::SharedLog*> log = co_await cluster->OpenLog(name);
    VLOG_CO_RETURN_IF_ERROR(log);
    StatusOr<Lsn> tail = co_await (*log)->CheckTail();
    VLOG_CO_RETURN_IF_ERROR(tail);
    tails[name] = *tail;
  }
  StatusOr<client::ClusterView> view = co_await LookAtLog(cluster, /*survey=*/true);
  VLOG_CO_RETURN_IF_ERROR(view);
  *seen = {tails, view->logs, view->InService().size()};
  std::vector<std::string> problems;
  for (const client::LogView& log : view->logs) {
    for (const client::LogProblem& each : client::ProblemsOf(*view, log)) {
      if (except != 0 && each.problem.node == NodeId(except)) continue;
      problems.push_back(absl::StrCat(log.name, ", segment ", each.segments.front().value(), ": ",
                                      each.problem.text));
    }
  }
  if (problems.empty()) co_return absl::OkStatus();
  co_return absl::UnavailableError(absl::StrJoin(problems, "; "));
}

Task<Status> ReadChainAgain(Cluster* cluster, LogSighting* seen) {
  StatusOr<client::ClusterView> view = co_await LookAtLog(cluster, /*survey=*/false);
  if (view.ok()) seen->logs = view->logs;
  co_return view.status();
}

}  // namespace

AdminProcess::AdminProcess(NodeWorld& nodes, std::vector<env::Address> seeds, AdminCommand command)
    : image_(nodes.world),
      env_(std::make_shared<env::SimEnv>(nodes.world, image_, "vlog", &nodes.fabric)),
      command_(std::move(command)),
      result_(StartTask(*env_, Run(std::move(seeds), nodes.client_kinds()))) {}

Task<Status> AdminProcess::Run(std::vector<env::Address> seeds, NodeWorld::ClientKinds kinds) {
  client::ClusterOptions options;
  options.register_kinds = std::move(kinds);
  options.seeds = std::move(seeds);
  StatusOr<std::unique_ptr<Cluster>> found = co_await Cluster::ConnectOn(env_, std::move(options));
  VLOG_CO_RETURN_IF_ERROR(found);
  cluster_ = *std::move(found);
  co_return co_await command_(*cluster_);
}

AdminCommand DrainCommand(uint64_t node) {
  return [node](Cluster& to) { return OnlyStatus(client::Drain(to, NodeId(node), Untold)); };
}

AdminCommand UndrainCommand(uint64_t node) {
  return [node](Cluster& to) { return OnlyStatus(client::Undrain(to, NodeId(node), Untold)); };
}

AdminCommand RemoveCommand(uint64_t node, bool allow_fewer_copies) {
  return [node, allow_fewer_copies](Cluster& to) {
    return OnlyStatus(client::Remove(to, NodeId(node), Untold, allow_fewer_copies));
  };
}

AdminCommand ReplaceDiskCommand(uint64_t node) {
  return [node](Cluster& to) { return OnlyStatus(client::ReplaceDisk(to, NodeId(node), Untold)); };
}

AdminCommand ReplaceWipedDisksCommand() {
  return [](Cluster& to) { return ReplaceWipedDisks(&to); };
}

AdminCommand RehomeCommand() {
  return [](Cluster& to) { return OnlyStatus(client::Rehome(to, {}, Untold)); };
}

AdminCommand PolicyCommand(std::string log, uint32_t replicas) {
  return [log = std::move(log), replicas](Cluster& to) { return SetPolicy(&to, log, replicas); };
}

AdminCommand DeleteCommand() {
  return [](Cluster& to) { return DeleteIfThere(&to); };
}

AdminCommand CreateCommand(std::string kind) {
  return [kind = std::move(kind)](Cluster& to) {
    return OnlyStatus(to.OpenOrCreateLog(kLabLog, client::NewLog{kind}));
  };
}

AdminCommand CheckCommand(LogSighting* seen, uint64_t except) {
  return [seen, except](Cluster& to) { return CheckStatus(&to, seen, except); };
}

AdminCommand ChainCommand(LogSighting* seen) {
  return [seen](Cluster& to) { return ReadChainAgain(&to, seen); };
}

}  // namespace vlog::testing

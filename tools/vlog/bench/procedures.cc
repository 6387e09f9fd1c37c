#include "vlog/bench/procedures.h"

#include "client/log_health.h"

namespace vlog::cli::bench {

Procedures::Procedures(OwnNodes& own, Faults& faults, Operator& commands)
    : own_(own),
      faults_(faults),
      commands_(commands),
      scheduler_(own.cluster().env().scheduler()),
      planned_(faults.members().size()),
      changed_(scheduler_) {}

Status Procedures::Check(const scenario::Admin& admin, NodeId node, bool repeats) const {
  if (repeats && ended_ < queued_)
    return absl::FailedPreconditionError("another procedure is still running");
  return planned_.CheckSafe(admin, node.value());
}

Task<Status> Procedures::Run(scenario::Admin admin, NodeId node, std::function<void()> began) {
  using Verb = scenario::Admin::Verb;
  switch (admin.verb) {
    case Verb::kAdd:
      planned_.Add();
      return InTurn(Add(), std::move(began));
    case Verb::kRemove:
      return InTurn(Remove(node, planned_.Remove(node.value())), std::move(began));
    case Verb::kDrain:
      planned_.drained.insert(node.value());
      return InTurn(Command("drain", node), std::move(began));
    case Verb::kReplace:
      return InTurn(Replace(node), std::move(began));
    default:
      return InTurn(Command("rehome", NodeId()), std::move(began));
  }
}

Task<Status> Procedures::Undrain(NodeId node) {
  if (planned_.drained.erase(node.value()) == 0) co_return absl::OkStatus();
  co_return co_await InTurn(Command("undrain", node), nullptr);
}

Task<Status> Procedures::InTurn(Task<Status> work, std::function<void()> began) {
  for (const uint64_t turn = queued_++; ended_ < turn;) {
    const Status waited = co_await changed_.Wait();
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  Status done = absl::DeadlineExceededError("the run ended while an earlier procedure was running");
  if (stopped_ && !began) done = absl::OkStatus();
  if (!stopped_) {
    if (began) began();
    done = co_await std::move(work);
  }
  ++ended_;
  changed_.NotifyAll();
  co_return done;
}

Task<Status> Procedures::Repeat(std::function<Task<Status>()> attempt) {
  constexpr Duration kPause = std::chrono::milliseconds(250);
  Status last = absl::DeadlineExceededError("the command was still running");
  while (!over()) {
    const Status done = co_await attempt();
    if (done.ok()) co_return done;
    if (!absl::IsCancelled(done)) last = done;
    const Status slept = co_await scheduler_.Sleep(kPause);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
  co_return absl::DeadlineExceededError("it did not succeed by the end of the run: " +
                                        Message(last));
}

Task<Status> Procedures::Command(const char* verb, NodeId node, bool allow_fewer_copies) {
  std::vector<std::string> words = {verb};
  if (node != NodeId()) words.push_back(std::to_string(node.value()));
  if (allow_fewer_copies) words.emplace_back("--allow-fewer-copies");
  return Repeat([this, words] {
    return commands_.Run(adding_ == NodeId() ? "" : AddressOf(adding_), words,
                         [this] { return over(); });
  });
}

Task<Status> Procedures::Add() {
  const StatusOr<NodeId> node = own_.processes().Add();
  VLOG_CO_RETURN_IF_ERROR(node);
  faults_.Admit(*node);
  faults_.ExpectServing(*node, false);  // the client may not know its address for a while
  adding_ = *node;
  const Status done = co_await Command("undrain", *node);
  adding_ = NodeId();
  co_return done.ok() ? UpdatePeers() : done;
}

Task<Status> Procedures::Remove(NodeId node, bool allow_fewer_copies) {
  faults_.ExpectServing(node, false);
  faults_.Dismiss(node);
  const Status done = co_await Command("remove", node, allow_fewer_copies);
  if (!done.ok() && !over()) faults_.Retain(node);
  VLOG_CO_RETURN_IF_ERROR(done);
  if (std::ranges::count(faults_.members(), node) > 0) faults_.Retire(node);
  co_return UpdatePeers();
}

Task<Status> Procedures::Replace(NodeId node) {
  const std::function<Task<Status>()> check = [this, node] { return CheckOthers(node); };
  Status done = co_await Repeat(check);
  if (!done.ok()) co_return Annotate(done, "waiting for the other nodes");
  done = faults_.Restart(node, /*wiped=*/true);
  if (done.ok()) done = co_await Command("replace-disk", node);
  if (done.ok()) faults_.ExpectServing(node, true);
  co_return done;
}

Task<Status> Procedures::CheckOthers(NodeId node) {
  client::LookOptions options;
  options.survey = true;
  const client::ClusterView view = co_await client::Look(own_.cluster(), options);
  VLOG_CO_RETURN_IF_ERROR(view.metastore);
  if (!view.unreadable.empty()) co_return view.unreadable.front().why;
  for (const Replica& voter : view.voters.acceptors) {
    if (voter.node != node && (!faults_.IsUp(voter.node) || view.DiskOf(voter.node) != voter.disk))
      co_return absl::UnavailableError(
          absl::StrCat("node ", voter.node.value(), " is down or has lost its disk"));
  }
  for (const client::LogView& log : view.logs) {
    for (const client::LogProblem& each : client::ProblemsOf(view, log)) {
      if (each.problem.node != node) co_return absl::UnavailableError(each.problem.text);
    }
  }
  co_return absl::OkStatus();
}

Status Procedures::UpdatePeers() {
  std::string cluster;
  for (const NodeId node : faults_.members())
    absl::StrAppend(&cluster, cluster.empty() ? "" : ",", AddressOf(node));
  commands_.SetCluster(cluster);
  return own_.processes().SetPeers(faults_.members());
}

std::string Procedures::AddressOf(NodeId node) const {
  return own_.processes().addresses().at(node.value() - 1).ToString();
}

}  // namespace vlog::cli::bench

#include "sim/runner/lifecycle.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "sim/scenario/parse.h"
#include "sim/world/lab_client.h"

namespace vlog::testing {
namespace {

using Verb = scenario::Admin::Verb;

constexpr Duration kAdminRetry = std::chrono::seconds(1);

Task<Status> ArchiveAgain(client::Cluster* cluster, Duration every) {
  StatusOr<virtuallog::SharedLog*> log = co_await cluster->OpenLog(kLabLog);
  VLOG_CO_RETURN_IF_ERROR(log);
  const virtuallog::ArchiveOptions options{"cold", every, Duration(0)};
  co_return co_await (*log)->SetArchive(options);
}

}  // namespace

Lifecycle::Lifecycle(NodeWorld& nodes, const scenario::Scenario& scenario,
                     std::set<uint64_t>& members, Faults& faults, RunReport& report,
                     std::function<bool(uint64_t node)> clients_know)
    : nodes_(nodes),
      scenario_(scenario),
      members_(members),
      faults_(faults),
      report_(report),
      clients_know_(std::move(clients_know)),
      planned_(scenario.nodes) {}

// ---- procedures ----

Status Lifecycle::Do(const scenario::Admin& admin, Faults::Lasts lasts) {
  StatusOr<uint64_t> node = admin.names_node() ? faults_.NumberOf(admin.who) : uint64_t{0};
  VLOG_RETURN_IF_ERROR(node);
  Status safe = planned_.CheckSafe(admin, *node);
  VLOG_RETURN_IF_ERROR(safe);
  const size_t first = steps_.size();
  switch (admin.verb) {
    case Verb::kAdd:
      Add();
      break;
    case Verb::kRemove:
      Remove(*node);
      break;
    case Verb::kDrain:
      Drain(*node, lasts);
      break;
    case Verb::kReplace:
      Replace(*node);
      break;
    case Verb::kMove:
      Move(*node);
      break;
    case Verb::kRehome:
      steps_.push_back({"rehome", RehomeCommand()});
      break;
    case Verb::kPolicy:
      planned_.policy = admin.replicas.least;
      for (const std::string& log : logs_)
        steps_.push_back(
            {scenario::Print(scenario::Event(admin)), PolicyCommand(log, planned_.policy)});
      break;
    case Verb::kRecreate:
      if (logs_ == std::vector<std::string>{kLabLog}) planned_.policy = 0;
      steps_.push_back({"delete", DeleteCommand()});
      steps_.push_back({"create", CreateCommand(scenario_.log.kind)});
      if (Duration every = scenario_.archive_every; every > Duration(0))
        steps_.push_back(
            {"archive on", [every](client::Cluster& to) { return ArchiveAgain(&to, every); }});
      break;
    case Verb::kStatus:
      break;
  }
  nodes_.world.TellFault(std::string(scenario::kAdminVerbs[static_cast<size_t>(admin.verb)]));
  // Such a fault can destroy a replica between a status and the oracle's look at the disks.
  if (!scenario_.HarmsDisks()) {
    CheckStatus(/*optional=*/true);
  }
  if (first < steps_.size()) steps_[first].first = true;
  return absl::OkStatus();
}

void Lifecycle::Add() {
  uint64_t node = planned_.Add();
  Then("start", [this, node] {
    nodes_.Format(node);
    nodes_.SetPeers(node, {*members_.rbegin()});
    nodes_.Start(node);
    members_.insert(node);
  });
  steps_.push_back(
      {.what = absl::StrCat("add ", node), .command = UndrainCommand(node), .seed = node});
  Then("update the peers", [this] { UpdatePeers(); });
}

void Lifecycle::Remove(uint64_t node) {
  const bool fewer = planned_.Remove(node);
  AwaitClients(node);
  Then("announce", [this, node] { faults_.Excuse(node); });
  steps_.push_back({absl::StrCat("remove ", node), RemoveCommand(node, fewer)});
  Then("switch off", [this, node] {
    nodes_.Crash(node);
    members_.erase(node);
    UpdatePeers();
  });
}

void Lifecycle::Drain(uint64_t node, Faults::Lasts lasts) {
  planned_.drained.insert(node);
  steps_.push_back({absl::StrCat("drain ", node), DrainCommand(node)});
  faults_.UndoAt(lasts ? nodes_.world.now() + *lasts : Instant::Max(), [this, node] {
    if (planned_.drained.erase(node) == 0) return;
    steps_.push_back({absl::StrCat("undrain ", node), UndrainCommand(node)});
  });
}

void Lifecycle::Replace(uint64_t node) {
  auto wipe = [this, node] {
    nodes_.Crash(node);
    nodes_.Format(node);
    nodes_.Start(node);
    return absl::OkStatus();
  };
  steps_.push_back(
      {absl::StrCat("status before replace ", node), CheckCommand(&seen_, node), wipe});
  steps_.push_back({absl::StrCat("replace-disk ", node), ReplaceDiskCommand(node)});
}

void Lifecycle::Move(uint64_t node) {
  AwaitClients(node);
  Then("change the address", [this, node] { nodes_.ChangePort(node); });
  Restart(node);
  for (uint64_t other : planned_.nodes) {
    if (other != node) Restart(other);
  }
  if (planned_.drained.contains(node)) return;
  steps_.push_back({absl::StrCat("record the address of ", node), UndrainCommand(node)});
}

void Lifecycle::AwaitClients(uint64_t going) {
  auto know_another = [this, going] {
    auto known = [&](uint64_t node) { return node != going && clients_know_(node); };
    if (std::any_of(members_.begin(), members_.end(), known)) return absl::OkStatus();
    return absl::UnavailableError(
        "the node cannot leave its address yet: a client knows the address of no other node");
  };
  steps_.push_back({absl::StrCat("wait before node ", going, " goes"), nullptr, know_another});
}

void Lifecycle::Restart(uint64_t node) {
  Then("restart", [this, node] {
    if (!nodes_.IsUp(node)) return;
    nodes_.Kill(node);
    nodes_.Start(node);
    next_attempt_ = nodes_.world.now() + kAdminRetry / 2;
  });
}

void Lifecycle::UpdatePeers() {
  for (uint64_t node : members_) nodes_.SetPeers(node, {members_.begin(), members_.end()});
}

// ---- the oracle ----

// The chain is read after the disks, so it lacks every segment that a trim has taken from them.
void Lifecycle::CheckStatus(bool optional) {
  auto read_disks = [this] {
    stored_.emplace(nodes_, members_);
    steps_.insert(steps_.begin() + 1,
                  {"read the chain", ChainCommand(&seen_), [this] { return JudgeReplicas(); }});
    return absl::OkStatus();
  };
  steps_.push_back({"status --check", CheckCommand(&seen_), read_disks, optional});
}

Status Lifecycle::JudgeReplicas() {
  for (const client::LogView& log : seen_.logs) {
    size_t wanted = log.policy.copies;
    if (wanted == 0)
      wanted = std::min(scenario::PlannedCluster::kDefaultReplicas, seen_.in_service);
    std::string missing = stored_->FindUnderReplicated(log, seen_.tails[log.name], wanted);
    if (!missing.empty())
      report_.Fail("replication",
                   absl::StrCat("the status of ", log.name, " was clean, but ", missing));
  }
  nodes_.world.TellFault("clean status");
  return absl::OkStatus();
}

void Lifecycle::Settle() {
  steps_.push_back({"replace-disk", ReplaceWipedDisksCommand()});
  CheckStatus(/*optional=*/false);
  auto none_unassigned = [this] {
    StoredReplicas stored(nodes_, members_);
    std::string kept = stored.FindUnassigned(seen_.logs);
    for (const client::LogView& log : seen_.logs) {
      if (kept.empty()) kept = stored.FindMissedTrim(log);
    }
    return kept.empty() ? absl::OkStatus() : absl::UnavailableError(kept);
  };
  steps_.push_back({"release of space", ChainCommand(&seen_), none_unassigned});
  CheckStatus(/*optional=*/false);
}

// ---- running the steps ----

void Lifecycle::Then(const std::string& what, std::function<void()> action) {
  auto after = [action = std::move(action)] {
    action();
    return absl::OkStatus();
  };
  steps_.push_back({what, nullptr, std::move(after)});
}

void Lifecycle::Turn() {
  if (steps_.empty() || nodes_.world.now() < next_attempt_) return;
  const Step& step = steps_.front();
  if (!step.command) return FinishStep(absl::OkStatus());
  if (process_ == nullptr) {
    std::vector<env::Address> seeds;
    for (uint64_t node : members_) {
      if (step.seed == 0 || step.seed == node) seeds.push_back(nodes_.CurrentAddressOf(node));
    }
    process_ = std::make_unique<AdminProcess>(nodes_, std::move(seeds), step.command);
  }
  std::optional<Status> result = process_->result();
  if (!result) return;
  process_.reset();
  FinishStep(*result);
}

void Lifecycle::FinishStep(const Status& result) {
  std::function<Status()> after = steps_.front().after;
  last_failure_ = result.ok() && after ? after() : result;
  if (last_failure_.ok() || steps_.front().optional) return steps_.pop_front();
  next_attempt_ = nodes_.world.now() + kAdminRetry;
}

std::string Lifecycle::Waiting() const {
  return absl::StrCat("'", steps_.front().what, "' does not succeed: ",
                      last_failure_.ok() ? "it is still running" : Message(last_failure_));
}

}  // namespace vlog::testing

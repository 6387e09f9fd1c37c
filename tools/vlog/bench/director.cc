#include "vlog/bench/director.h"

#include <algorithm>
#include <utility>

#include "sim/measure/swap_event.h"
#include "sim/scenario/parse.h"
#include "vlog/bench/segment_facts.h"

namespace vlog::cli::bench {
namespace {

constexpr size_t kMostCalls = 64;
// After the end of the run and the healing.
constexpr Duration kLastProcedures = std::chrono::minutes(1);

Status RunEnded() {
  return absl::DeadlineExceededError("the run ended before this event could start");
}

}  // namespace

Director::Director(virtuallog::SharedLog& log, Means means, Meter* meter)
    : log_(log),
      scheduler_(log.env().scheduler()),
      means_(means),
      meter_(meter),
      changed_(scheduler_),
      tasks_(scheduler_) {
  if (means.own == nullptr) return;
  faults_ = std::make_unique<Faults>(*means.own, means.wires, [this](DoneEvent ending) {
    ending.phase = phase_;
    if (ending.at < stopped_at_ || !ending.status.ok()) done_.push_back(std::move(ending));
  });
  if (means.commands != nullptr)
    procedures_ = std::make_unique<Procedures>(*means.own, *faults_, *means.commands);
}

Task<void> Director::Run(std::vector<Action> actions, Instant start) {
  kills_operators_ = KillsOperators(actions);
  std::ranges::copy_if(actions, std::back_inserter(waiting_),
                       [](const Action& each) { return each.when.has_value(); });
  for (const Action& action : actions) {
    if (action.when) continue;
    const Instant due = start + action.at;
    while (scheduler_.Now() < std::min(due, stopped_at_) && !scheduler_.stopping())
      (void)co_await changed_.Wait(due);
    if (due > stopped_at_) break;
    tasks_.Spawn(Perform(action, Due(action, due)));
  }
}

void Director::Stop() {
  stopped_at_ = std::min(stopped_at_, scheduler_.Now());
  if (procedures_ != nullptr) procedures_->Stop();
  changed_.NotifyAll();
  for (const Action& action : std::exchange(waiting_, {})) {
    DoneEvent event = Due(action, stopped_at_);
    event.kind = "nothing";
    End(std::move(event),
        absl::NotFoundError("the triggering message was never seen: " + action.when->message));
  }
}

void Director::Interrupt() {
  Stop();
  if (procedures_ != nullptr) procedures_->GiveUpAt(scheduler_.Now());
}

Task<void> Director::Finish() {
  if (faults_ != nullptr) faults_->Heal();
  // The log is read back without a limit on the bandwidth.
  if (means_.wires != nullptr) means_.wires->SetFaults({scenario::Throttle()});
  if (procedures_ != nullptr) procedures_->GiveUpAt(scheduler_.Now() + kLastProcedures);
  co_await tasks_.Join();
  if (faults_ != nullptr) co_await faults_->Join();
}

void Director::Revive(NodeId node) {
  local_cluster::LocalCluster& nodes = means_.own->processes();
  // The run has failed already, so a failed start adds nothing.
  if (faults_->IsUp(node) && !nodes.Running(node)) nodes.Restart(node).IgnoreError();
}

void Director::Reached(const scenario::WhenReaches& message) {
  const auto first = std::ranges::find(waiting_, message, &Action::when);
  if (first == waiting_.end()) return;
  tasks_.Spawn(Perform(*first, Due(*first, scheduler_.Now())));
  waiting_.erase(first);
}

Task<void> Director::Do(scenario::Event event) {
  const Action action{Duration(0), event};
  const DoneEvent due = Due(action, scheduler_.Now());
  co_await Perform(action, due);
  if (faults_ != nullptr) co_await faults_->Join();
}

Status Director::StrikeNow(Strike what, NodeId node) {
  if (stopped_at_ != Instant::Max()) return absl::FailedPreconditionError("the run has ended");
  if (what == Strike::kRelease) return faults_->Release(node);
  const scenario::Process who{scenario::Process::Role::kNode, static_cast<uint32_t>(node.value())};
  const bool kills = what == Strike::kKill;
  const scenario::Event fault =
      kills ? scenario::Event(scenario::Kill{who, {}}) : scenario::Pause{who, {}};
  DoneEvent event{kills ? "kill" : "pause", phase_, scheduler_.Now(), Status(), node, fault};
  event.source = trace::RunEvent::Source::kConsole;
  const Status done = kills ? faults_->Kill(node, {}) : faults_->Pause(node, {});
  if (done.ok()) Injected(std::move(event), done);
  return done;
}

bool Director::Adapt(scenario::Event* what) const {
  Nodes up = faults_->members();
  const bool all = std::erase_if(up, [this](NodeId node) { return !Answers(node); }) == 0;
  auto* swap = std::get_if<scenario::Swap>(what);
  if (swap == nullptr) return all;
  const auto next = std::ranges::lower_bound(up, swap->place.led_by);
  if (!up.empty()) swap->place.led_by = next == up.end() ? up.front() : *next;
  return true;
}

DoneEvent Director::Due(const Action& action, Instant due) {
  const std::string text = scenario::Print(action.event);
  DoneEvent event{text.substr(0, text.find(' ')), phase_, due, Status(), NodeId(), action.event};
  if (const auto* swap = std::get_if<scenario::Swap>(&action.event)) event.to = swap->kinds.front();
  event.planned = {++occurrences_, action.line, due, DoneEvent::Fate::kUnstarted};
  return event;
}

void Director::Begin(DoneEvent* event) {
  event->at = scheduler_.Now();
  event->phase = phase_;
  event->planned.fate = DoneEvent::Fate::kBegan;
}

void Director::End(DoneEvent event, const Status& status) {
  event.status = status;
  done_.push_back(std::move(event));
}

Task<void> Director::Perform(Action action, DoneEvent event) {
  if (action.adapts && !Adapt(&action.event)) {
    event.planned = {.fate = DoneEvent::Fate::kSkipped};
    co_return End(std::move(event), absl::FailedPreconditionError("another node is away"));
  }
  const scenario::Event& what = action.event;
  event.asked = what;
  const StatusOr<Nodes> targets = co_await FindTargets(what, action.pick);
  if (stopped_at_ != Instant::Max()) co_return End(std::move(event), RunEnded());
  const auto* swap = std::get_if<scenario::Swap>(&what);
  if (swap != nullptr || std::holds_alternative<scenario::Trim>(what)) {
    if (calls_ == kMostCalls)
      co_return End(std::move(event), absl::ResourceExhaustedError(absl::StrCat(
                                          calls_, " earlier swaps and trims were still running")));
    ++calls_;
    Begin(&event);
    Task<void> call = swap != nullptr ? Swap(*swap, event) : Trim(event);
    co_await std::move(call);
    --calls_;
    co_return;
  }
  if (const auto* admin = std::get_if<scenario::Admin>(&what); admin != nullptr && targets.ok()) {
    if (!targets->empty()) event.node = targets->front();
    co_return co_await RunProcedure(*admin, event, action.repeats);
  }
  Begin(&event);
  if (!targets.ok()) co_return End(std::move(event), targets.status());
  if (const auto* phase = std::get_if<scenario::Phase>(&what)) {
    phase_ = phase->name;
    meter_->BeginPhase(phase_, event.planned.due);
  } else if (const auto* load = std::get_if<scenario::Load>(&what)) {
    means_.set_load(*load);
  } else if (std::holds_alternative<scenario::Heal>(what)) {
    faults_->Heal();
  } else {
    co_return Inject(what, *targets, std::move(event));
  }
  event.listed = false;
  End(std::move(event), absl::OkStatus());
}

Task<void> Director::Swap(scenario::Swap swap, DoneEvent event) {
  event.measured = meter_->BeginEvent(PauseFinder::Until::kNextAck, event.at);
  measure::TimedCall call = Time(Operation::kSwap, event.planned.due);
  Task<Status> swapping = kills_operators_ ? SwapInChild(swap, &event) : SwapHere(swap, &event);
  Status done = co_await std::move(swapping);
  if (done.ok()) event.segment = log_.known_chain()->last().index;
  Instant now = scheduler_.Now();
  event.call = now - event.planned.due;
  if (!absl::IsCancelled(done)) call.End(done.ok());
  meter_->EndEvent(*event.measured, now);
  if (absl::IsCancelled(done)) {
    // As it was asked for. Whoever finds the plan may still carry it out.
    event.kind = "killed swap";
    done = absl::OkStatus();
  }
  End(std::move(event), done);
}

Task<Status> Director::SwapHere(scenario::Swap swap, DoneEvent* event) {
  auto attempt = [this, event](const virtuallog::Segment& last) {
    event->from = last.made.kind;
    return stopped_at_ == Instant::Max();
  };
  return measure::RunSwap(&log_, {std::move(swap), means_.reason, &event->times, attempt});
}

Task<Status> Director::SwapInChild(scenario::Swap swap, DoneEvent* event) {
  event->from = log_.known_chain()->last().made.kind;
  event->times.Began(scheduler_.Now());
  Status done = co_await means_.commands->Swap(std::move(swap));
  event->times.Written(scheduler_.Now());
  (void)co_await log_.ReadChain();
  co_return done;
}

Task<void> Director::Trim(DoneEvent event) {
  measure::TimedCall call = Time(Operation::kTrim, event.planned.due);
  StatusOr<Lsn> trimmed = co_await log_.Trim(means_.verified_end());
  call.End(trimmed.ok());
  event.listed = !trimmed.ok();
  End(std::move(event), trimmed.status());
}

measure::TimedCall Director::Time(Operation operation, Instant due) {
  return {meter_, operation, [this] { return scheduler_.Now(); }, due};
}

Task<void> Director::RunProcedure(scenario::Admin admin, DoneEvent event, bool repeats) {
  if (const Status safe = procedures_->Check(admin, event.node, repeats); !safe.ok()) {
    event.planned.fate = DoneEvent::Fate::kSkipped;
    co_return End(std::move(event), safe);
  }
  has_run_procedures_ = true;
  if (admin.verb == scenario::Admin::Verb::kDrain)
    faults_->UndoAfter(admin.lasts, [this, node = event.node] { tasks_.Spawn(Undrain(node)); });
  const std::function<void()> began = [this, &event] {
    Begin(&event);
    event.measured = meter_->BeginEvent(PauseFinder::Until::kAnswer, event.at);
  };
  Task<Status> procedure = procedures_->Run(admin, event.node, began);
  const Status done = co_await std::move(procedure);
  event.call = scheduler_.Now() - event.planned.due;
  if (event.measured) meter_->EndEvent(*event.measured, scheduler_.Now());
  End(std::move(event), done);
}

Task<void> Director::Undrain(NodeId node) {
  const Status done = co_await procedures_->Undrain(node);
  if (!done.ok() || scheduler_.Now() < stopped_at_)
    done_.push_back({"undrain", phase_, scheduler_.Now(), done, node});
}

Task<StatusOr<Director::Nodes>> Director::FindTargets(scenario::Event what, uint64_t pick) {
  using Role = scenario::Process::Role;
  const std::optional<scenario::Process> who = TargetOf(what);
  if (!who || who->role == Role::kClient || who->role == Role::kOperator) co_return Nodes();
  if (who->role == Role::kNode) co_return Nodes(1, NodeId(who->number));
  Nodes nodes = faults_->members();
  if (who->role == Role::kAll) co_return nodes;
  if (who->role == Role::kZone) {
    std::erase_if(nodes, [&](NodeId each) { return means_.zone_of(each) != who->zone; });
    if (nodes.empty()) co_return absl::FailedPreconditionError("the zone has no node");
    co_return nodes;
  }
  if (who->role != Role::kAny) {
    const bench::Answers answers = [this](NodeId node) { return Answers(node); };
    const StatusOr<NodeId> leader =
        co_await FindLeader(means_.own->cluster(), log_, answers, tasks_);
    VLOG_CO_RETURN_IF_ERROR(leader);
    if (who->role == Role::kLeader && *leader == NodeId())
      co_return absl::FailedPreconditionError(
          "no node is the leader: the benchmark's client owns the ledger");
    if (who->role == Role::kLeader) co_return Nodes(1, *leader);
    nodes = FactsOf(log_, log_.known_chain()->last()).replicas;
    std::erase_if(nodes, [&](NodeId each) { return each == *leader || !faults_->IsUp(each); });
    if (nodes.empty())
      co_return absl::FailedPreconditionError("the segment has no follower that is up");
    std::ranges::sort(nodes);
  }
  co_return Nodes(1, nodes[pick % nodes.size()]);
}

void Director::Inject(const scenario::Event& what, const Nodes& targets, DoneEvent event) {
  if (const auto* lose = std::get_if<scenario::Lose>(&what))
    return Impair(what, lose->lasts, event);
  if (const auto* throttle = std::get_if<scenario::Throttle>(&what))
    return Impair(what, throttle->lasts, event);
  if (const auto* asked = std::get_if<scenario::Cut>(&what)) {
    scenario::Cut cut = *asked;
    cut.who.reset();
    if (cut.from.empty()) cut.from = targets;
    if (cut.to.empty()) cut.to = faults_->members();
    for (const NodeId node : cut.from) std::erase(cut.to, node);
    if (!cut.to.empty()) return Impair(cut, cut.lasts, event);
    return End(event,
               absl::FailedPreconditionError("no node is on the other side of the partition"));
  }
  if (const auto* asked = std::get_if<scenario::Slow>(&what)) {
    scenario::Slow slow = *asked;
    if (targets.empty()) Impair(slow, slow.lasts, event);
    for (const NodeId node : targets) {
      slow.who = {scenario::Process::Role::kNode, static_cast<uint32_t>(node.value())};
      Impair(slow, slow.lasts, event);
    }
    return;
  }
  if (targets.empty()) {
    means_.commands->KillSwaps();
    return End(std::move(event), absl::OkStatus());
  }
  const auto* kill = std::get_if<scenario::Kill>(&what);
  const auto* pause = std::get_if<scenario::Pause>(&what);
  const bool wipes = std::holds_alternative<scenario::Disk>(what);
  if (wipes) event.kind = "wipe";
  for (const NodeId node : targets) {
    event.node = node;
    Injected(event, kill != nullptr    ? faults_->Kill(node, kill->lasts)
                    : pause != nullptr ? faults_->Pause(node, pause->lasts)
                                       : faults_->Restart(node, wipes));
  }
}

void Director::Injected(DoneEvent event, const Status& status) {
  if (status.ok()) {
    event.measured = meter_->BeginEvent(PauseFinder::Until::kAnswer, event.at);
    // Message loss can stall the writers at any time, so it is charged for as long as it lasts.
    if (event.kind != "lose") meter_->EndEvent(*event.measured, scheduler_.Now());
  }
  End(std::move(event), status);
}

void Director::Impair(const scenario::Event& fault, const Faults::Lasts& lasts, DoneEvent event) {
  event.asked = fault;
  Injected(std::move(event), faults_->Impair(fault, lasts, [this, place = done_.size()] {
    if (done_[place].kind == "lose") meter_->EndEvent(*done_[place].measured, scheduler_.Now());
  }));
}

}  // namespace vlog::cli::bench

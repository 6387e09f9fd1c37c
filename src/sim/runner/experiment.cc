#include "sim/runner/experiment.h"

#include <algorithm>
#include <memory>
#include <set>

#include "client/access.h"
#include "sim/runner/experiment_run.h"
#include "sim/runner/service_run.h"
#include "sim/runner/swap_rule.h"
#include "sim/runner/timeline.h"
#include "sim/scenario/draw.h"
#include "sim/scenario/parse.h"
#include "sim/trace/messages.h"

namespace vlog::testing {
namespace {

using scenario::Event;
using scenario::TimedEvent;

// Only a livelock takes so many steps for a second of virtual time.
constexpr uint64_t kMostStepsASecond = 5'000'000;
constexpr uint64_t kLookEvery = 16;  // steps

bool WaitsForMessage(const TimedEvent& event) {
  return std::holds_alternative<scenario::WhenReaches>(event.when);
}

// A new cluster grants clients nothing.
Task<Status> AdmitAllClients(client::Cluster* cluster) {
  metastore::AccessChange change{metastore::FirstRules()};
  metastore::Act act;
  const Status granted = co_await cluster->metastore().ChangeAccess(std::move(change), act);
  if (granted.ok()) co_await client::AskNodesForClients(cluster);
  co_return granted;
}

std::set<uint64_t> FirstNodes(uint64_t count) {
  std::set<uint64_t> nodes;
  for (uint64_t node = 1; node <= count; ++node) nodes.insert(node);
  return nodes;
}

}  // namespace

Experiment::Experiment(const scenario::Scenario& scenario, uint64_t seed, const RunOptions& options)
    : scenario_(scenario),
      options_(options),
      seed_(seed),
      agenda_(scenario.events, seed, server::NamesOf(options.kinds.hosted()), scenario.nodes),
      nodes_(seed, scenario.nodes, options.kinds.hosted, env::Draws::kNamedStreams),
      surroundings_(nodes_, scenario, options.kinds),
      history_(world(), checker::Options()),
      seen_(world(), history_),
      members_(FirstNodes(scenario.nodes)),
      roles_(nodes_, members_, options.kinds.clients),
      counters_(scenario, nodes_, members_),
      progress_(scenario, nodes_, members_, report_),
      faults_(
          nodes_, members_, [this] { return RolesNow().leader; }, agenda_.weak_disk()),
      oracle_(nodes_, members_, roles_, faults_, options.kinds.hosted()),
      inspector_(scenario, seed, oracle_, report_),
      lifecycle_(nodes_, scenario, members_, faults_, report_,
                 [this](uint64_t node) { return AllKnow(node); }),
      availability_(scenario),
      times_(scenario.events.size()),
      life_(world().BeginLife()) {
  if (options.history) history_.KeepLines();
  world().SetInspector(&inspector_);
  inspector_.WatchElections([this](const env::Election& election) {
    if (election.loglet.log == watched_) seen_.OnElected(election.loglet, progress_.RunningNode());
  });
  faults_.BeforeDamage([this](uint64_t node) { oracle_.NoteDamage(node); });
  nodes_.SetClientKinds(options.kinds.clients);
  SetUpHardware(scenario, &nodes_);
  if (scenario.Has<scenario::Admin>()) nodes_.SetRehomeAfter(scenario::kLifecycleRehomeAfter);
  if (scenario.rehome_after > Duration(0)) nodes_.SetRehomeAfter(scenario.rehome_after);
  surroundings_.Certify("vlog", env::PeerKind::kOperator);
  bool waits = std::any_of(scenario.events.begin(), scenario.events.end(), WaitsForMessage);
  if (waits || options.trace || options.traffic) {
    tap_ = std::make_unique<FrameTap>(world(), options.trace,
                                      [this](const trace::SeenFrame& frame) { OnFrame(frame); });
    nodes_.fabric.SetTap(tap_.get());
    counters_.WatchTraffic(&tap_->resends());
  }
  world().SetFaultHook([this](const std::string& fault) {
    seen_.OnFault(fault, operators_ != nullptr && operators_->swapping() > 0);
  });
}

Experiment::~Experiment() {
  world().SetInspector(nullptr);
  StopClients();
  nodes_.fabric.SetTap(nullptr);
  world().SetFaultHook(nullptr);
  for (uint64_t node : members_) nodes_.Kill(node);  // before their store goes
}

RunReport Experiment::Run(bool may_be_vacuous) {
  may_be_vacuous_ = may_be_vacuous;
  if (Begin()) Play();
  seen_.End();
  counters_.Sample(world().now() - seen_.start());
  if (!seen_.segments().empty()) segments_ = seen_.segments().rbegin()->first.value() + 1;
  report_.ended = Elapsed();
  events_.unstarted += lifecycle_.queued();
  AwaitAnswers();
  if (scenario_.lasting > Duration(0) && Fine()) Outlast();
  bool changes = scenario_.Has<scenario::Admin>();
  for (const auto& workload : workloads_) workload->Heal();
  if (changes && Fine()) FinishChanges();
  if (!workloads_.empty() && Fine()) FinishWorkloads();
  StopClients();
  if (Fine()) Recover();
  if (changes && Fine()) lifecycle_.Settle();
  if (changes && Fine()) AwaitOperator();
  Finish();
  return std::move(report_);
}

std::unique_ptr<LabClient> Experiment::NewClient(const std::string& host, LabClient::Target target,
                                                 env::PeerKind kind) {
  surroundings_.Certify(host, kind);
  auto client = std::make_unique<LabClient>(nodes_, host, members_, options_.kinds.clients,
                                            std::move(target));
  progress_.Name(client->env().life(), host);
  return client;
}

std::unique_ptr<LabClient> Experiment::Connect(const std::string& host, const std::string& log,
                                               const std::string& rule) {
  std::unique_ptr<LabClient> client = NewClient(host, {log}, env::PeerKind::kOperator);
  RunUntil([&] { return client->opened().has_value(); }, kFinalLimit);
  Status opened = client->opened().value_or(absl::DeadlineExceededError("the request timed out"));
  if (!opened.ok() && Fine()) Fail(rule, "the log cannot be opened: " + Message(opened));
  return opened.ok() ? std::move(client) : nullptr;
}

bool Experiment::Await(LabClient& client, Task<Status> task, const std::string& rule,
                       Duration limit) {
  Outcome<Status> done = StartTask(client.env(), std::move(task));
  RunUntil([&] { return done->has_value(); }, limit);
  Status result = done->value_or(absl::DeadlineExceededError("the operation timed out"));
  if (!result.ok() && Fine()) Fail(rule, Message(result));
  return Fine();
}

bool Experiment::AllKnow(uint64_t node) {
  const env::Address address = nodes_.CurrentAddressOf(node);
  auto knows = [&](const auto& driver) { return driver->Knows(node, address); };
  return clients_->AllKnow(node, address) && std::ranges::all_of(drivers_, knows);
}

void Experiment::StopClients() {
  if (clients_ != nullptr) clients_->Stop();
  if (operators_ != nullptr) operators_->Stop();
  drivers_.clear();
  workloads_.clear();
}

bool Experiment::Begin() {
  nodes_.StartAll();
  if (!nodes_.AwaitJoined()) return Fail("start", "the nodes did not form a cluster");
  faults_.CopyDisks(scenario_.events);
  operators_ = std::make_unique<Operators>([this](const std::string& host) {
    return NewClient(host, {watched_, OptionsToCreate(scenario_.log)}, env::PeerKind::kOperator);
  });
  if (!RunUntil([this] { return !operators_->logs().empty() || !operators_->problem().ok(); })) {
    return Fail("start", "the log cannot be created: " + Message(operators_->delay()));
  }
  const Status& problem = operators_->problem();
  if (!problem.ok())
    return Fail(absl::IsInvalidArgument(problem) ? "log" : "start", Message(problem));
  if (!SetUpLogs() || (scenario_.resting > Duration(0) && !MeasureIdleness())) return false;
  clients_ = std::make_unique<Clients>(
      scenario_, nodes_, history_, seen_,
      [this](const std::string& host, LabClient::Target target) {
        return NewClient(host, std::move(target), env::PeerKind::kClient);
      },
      workloads_);
  clients_->StartAll();
  if (!RunUntil([this] { return clients_->AllWork(); })) {
    return Fail("start", "a client cannot open the log");
  }
  return true;
}

WorkloadContext Experiment::ContextOf(const scenario::Run& run) {
  auto fail = [this](const std::string& rule, const std::string& why) { report_.Fail(rule, why); };
  auto begin = [this, watched = run.name == watched_](const std::string& host) -> Served {
    const Served timed = watched ? seen_.OnOperation(host) : nullptr;
    return [this, host, timed](std::optional<Lsn> at) {
      if (at) seen_.OnAnswer(host);
      if (timed) return timed(at);
      served_ += !at || report_.ended > Duration(0) ? 0 : 1;
    };
  };
  return {nodes_, scenario_, history_, run, seed_, KindsOfSwaps(scenario_, options_.kinds),
          fail,   begin};
}

bool Experiment::SetUpLogs() {
  if (watched_ == kLabLog) logs_ = PlainLogs(scenario_);
  for (const scenario::Run& run : scenario_.runs)
    workloads_.push_back(options_.kinds.workloads.at(run.name)(ContextOf(run)));
  if (const auto count = static_cast<uint32_t>(scenario_.ServiceProcesses().size()); count > 0) {
    workloads_.push_back(
        std::make_unique<ServiceRun>(ContextOf({scenario_.service.logs.front(), count}),
                                     *options_.kinds.service, [this] { return Elapsed(); }));
  }
  for (const auto& workload : workloads_) {
    for (std::string& log : workload->logs()) logs_.push_back(std::move(log));
  }
  lifecycle_.SetLogs(logs_);
  operators_->AlsoSwap({logs_.begin() + 1, logs_.end()});
  std::vector<std::string> all = logs_;
  if (watched_ != kLabLog) all.emplace_back(kLabLog);
  std::unique_ptr<LabClient> setup = Connect("setup", watched_, "start");
  if (setup == nullptr || !Await(*setup, CreateLogs(setup.get(), &scenario_, all), "start") ||
      !Await(*setup, ExtendIdleLogs(setup.get(), &scenario_, 0), "start"))
    return false;
  if (scenario_.certificates != scenario::Certificates::kNone &&
      !Await(*setup, AdmitAllClients(&setup->cluster()), "start"))
    return false;
  return std::ranges::all_of(workloads_, [this](const auto& workload) {
    const std::string& name = workload->context().run.name;
    LabClient* driver = drivers_.emplace_back(Connect(name + "-driver", name, "start")).get();
    return driver != nullptr && Await(*driver, workload->Begin(driver), "start");
  });
}

bool Experiment::Fail(const std::string& rule, const std::string& why) {
  report_.Fail(rule, why);
  return false;
}

bool Experiment::RunUntil(std::function<bool()> done, Duration limit) {
  Instant late = world().now() + limit;
  while (!done()) {
    if (world().now() > late || !Fine() || !Step()) return false;
  }
  return true;
}

bool Experiment::Step() {
  auto seconds = static_cast<uint64_t>(world().now().since_start() / std::chrono::seconds(1));
  if (world().steps() > (seconds + 2) * kMostStepsASecond) {
    return Fail(kNoProgress, "events keep running, but simulated time barely advances");
  }
  if (!world().Step()) return Fail("start", "the simulation is deadlocked: no event is pending");
  JudgeProtocolErrors();
  inspector_.Turn();
  faults_.Turn();
  lifecycle_.Turn();
  if (operators_ != nullptr) operators_->Turn();
  if (clients_ != nullptr) clients_->Turn();
  for (const auto& workload : workloads_) workload->AfterStep();
  if (world().steps() % kLookEvery == 0) LookAtChains();
  return true;
}

Actions Experiment::NewActions() {
  return Actions(
      nodes_, members_, faults_, lifecycle_, seen_, *operators_, *clients_, scenario_,
      [this] { return RolesNow(); }, surroundings_);
}

void Experiment::Play() {
  LookAtChains();
  seen_.Start(scenario_);
  if (!seen_.segments().empty()) {
    const loglets::Needs needs = roles_.NeedsOf(seen_.segments().rbegin()->second.segment);
    if (options_.started) options_.started(needs);
    replication_ = {scenario_.nodes,
                    static_cast<uint32_t>(client::NodesWithCopies(needs.groups()[0]).size()),
                    static_cast<uint32_t>(needs.groups()[0].acknowledging())};
  }
  clients_->SetLoad({scenario_.write.load});
  Instant end = world().now() + scenario_.end;
  const std::vector<scenario::DueEvent> agenda = agenda_.Until(scenario_.end);
  // Time stops at each of these moments.
  for (const scenario::DueEvent& due : agenda)
    world().StartTimer(life_, seen_.start() + due.at, [] {});
  world().StartTimer(life_, end, [] {});
  Actions actions = NewActions();
  world().StartTimer(life_, seen_.start() + scenario_.warmup,
                     [this] { counters_.Sample(world().now() - seen_.start()); });
  size_t next = 0;
  while (world().now() < end && Fine()) {
    while (next < agenda.size() && seen_.start() + agenda[next].at <= world().now()) {
      Happen(agenda[next].line, agenda[next].occurrence, actions);
      ++next;
    }
    for (size_t event : std::exchange(reached_, {})) Happen(event, /*occurrence=*/0, actions);
    if (!Step()) return;
    JudgeAvailability();
  }
}

void Experiment::OnFrame(const trace::SeenFrame& frame) {
  if (!seen_.started() || frame.fixed.type != rpc::FrameType::kRequest) return;
  if (frame.fixed.row <= 1) counters_.OnRequest();
  for (size_t i = 0; i < scenario_.events.size(); ++i) {
    const auto* when = std::get_if<scenario::WhenReaches>(&scenario_.events[i].when);
    bool here =
        when != nullptr && times_[i] == 0 && frame.to == NodeWorld::Host(when->node.value());
    if (!here) continue;
    trace::MessageName name =
        trace::NameOf(frame.fixed.method, frame.header, options_.kinds.messages);
    bool new_one = std::find(reached_.begin(), reached_.end(), i) == reached_.end();
    if (name.word == when->message && new_one) reached_.push_back(i);
  }
}

void Experiment::Happen(size_t number, uint64_t occurrence, Actions& actions) {
  auto [event, pick] = agenda_.Draw(number, occurrence);
  // A repeating procedure is skipped while another runs, or the queue would grow without bound.
  bool repeats = scenario::Repeats(scenario_.events[number].when);
  const bool procedure = std::holds_alternative<scenario::Admin>(event);
  ++events_.due;
  if (repeats && ((procedure && lifecycle_.busy()) ||
                  (faults_.tries_a_copy() && !std::holds_alternative<scenario::Swap>(event)))) {
    ++events_.skipped;
    return;
  }
  Duration at = world().now() - seen_.start();  // some take a while
  const size_t swaps = Swaps().size();
  const size_t losses = faults_.lost_caches().size();
  const uint64_t leader = scenario::NamesLeader(event) ? RolesNow().leader : 0;
  if (const Status done = actions.Do(&event, pick); !done.ok()) {
    failed_event_ = scenario::Print(TimedEvent{scenario::At{at}, event}) + ": " + Message(done);
    ++(procedure ? events_.skipped : events_.failed);
    return;
  }
  const auto* swap = std::get_if<scenario::Swap>(&event);
  if (swap != nullptr && !seen_.segments().empty() && availability_.AllAreFit(at)) {
    swap_starts_[swaps] = {swap->place, scenario::Print(event),
                           seen_.segments().rbegin()->second.segment, NodeId(RolesNow().leader)};
  }
  ++times_[number];
  history_.Note(scenario::Print(event));
  AddToTimeline(scenario::Print(event));
  seen_.OnEvent(number, event, leader);
  if (faults_.lost_caches().size() > losses) inspector_.CheckAfterLies();
  availability_.OnEvent(world().now() - seen_.start(), event);
  report_.happened.emplace_back(number, scenario::Print(TimedEvent{scenario::At{at}, event}));
}

void Experiment::AddToTimeline(const std::string& event) {
  if (!scenario_.service.empty()) AddFaultToTimeline(Elapsed(), event);
}

const std::vector<SwapRun>& Experiment::Swaps() const {
  static const std::vector<SwapRun> kNone;
  return operators_ == nullptr ? kNone : operators_->runs();
}

Roles Experiment::RolesNow() {
  if (seen_.segments().empty()) return Roles();
  return roles_.Find(watched_, seen_.segments().rbegin()->second.segment);
}

void Experiment::LookAtChains() {
  auto look = [this](virtuallog::SharedLog* log) {
    if (log->chain_version() > chain_seen_ && log->name() == watched_) {
      chain_seen_ = log->chain_version();
      seen_.OnChain(chain_seen_, *log->known_chain());
    }
  };
  if (operators_ != nullptr) {
    for (virtuallog::SharedLog* log : operators_->logs()) look(log);
  }
  if (clients_ != nullptr) {
    for (virtuallog::SharedLog* log : clients_->logs()) look(log);
  }
}

RunReport RunExperiment(const scenario::Scenario& scenario, uint64_t seed,
                        const RunOptions& options) {
  std::vector<size_t> kept;
  const scenario::Scenario drawn =
      Drawn(scenario, seed, server::NamesOf(options.kinds.hosted()), &kept);
  RunReport report = Experiment(drawn, seed, options).Run(!scenario.vary.empty());
  for (auto& [event, line] : report.happened) event = kept[event];
  return report;
}

std::vector<std::string> KindsOfSwaps(const scenario::Scenario& scenario, const LabKinds& kinds) {
  std::set<std::string> named;
  for (const TimedEvent& each : scenario.events) {
    if (const auto* swap = std::get_if<scenario::Swap>(&each.event))
      named.insert(swap->kinds.begin(), swap->kinds.end());
  }
  if (named.contains(scenario::kAnyKind)) return server::NamesOf(kinds.hosted());
  return {named.begin(), named.end()};
}

}  // namespace vlog::testing

#include "lab/experiment.h"

#include <algorithm>
#include <memory>
#include <set>

#include "absl/strings/str_join.h"
#include "harness/log_workload.h"
#include "lab/actions.h"
#include "lab/agenda.h"
#include "lab/availability.h"
#include "lab/clients.h"
#include "lab/faults.h"
#include "lab/frame_tap.h"
#include "lab/judge.h"
#include "lab/leader.h"
#include "lab/meter.h"
#include "lab/trace.h"
#include "scenario/parse.h"

namespace vlog::testing {
namespace {

using scenario::Event;
using scenario::TimedEvent;

constexpr Duration kStartLimit = std::chrono::minutes(1);
// Connections are made again and dead leaders replaced within this; then everything must work.
constexpr Duration kRecovery = std::chrono::seconds(5);
constexpr Duration kFinalLimit = std::chrono::minutes(5);
// Only a livelock takes so many steps for a second of virtual time.
constexpr uint64_t kMostStepsASecond = 5'000'000;
// monitor.rehome_after in runs with lifecycle events, so that nodes re-replicate within a run.
constexpr Duration kRehomeAfter = std::chrono::seconds(15);
constexpr Duration kSampleEvery = std::chrono::milliseconds(50);
constexpr uint64_t kLookEvery = 16;  // steps

bool WaitsForMessage(const TimedEvent& event) {
  return std::holds_alternative<scenario::WhenReaches>(event.when);
}

std::set<uint64_t> FirstNodes(uint64_t count) {
  std::set<uint64_t> nodes;
  for (uint64_t node = 1; node <= count; ++node) nodes.insert(node);
  return nodes;
}

class Experiment {
 public:
  Experiment(const scenario::Scenario& scenario, uint64_t seed, const RunOptions& options)
      : scenario_(scenario),
        options_(options),
        nodes_(seed, scenario.nodes, options.kinds.hosted, env::Draws::kNamedStreams),
        history_(world(), checker::Options()),
        seen_(world(), history_),
        members_(FirstNodes(scenario.nodes)),
        roles_(nodes_, members_, options.kinds.clients),
        meter_(scenario, nodes_, members_, seen_),
        faults_(nodes_, members_, [this] { return RolesNow().leader; }),
        lifecycle_(nodes_, scenario, members_, faults_, report_,
                   [this](uint64_t node) {
                     return clients_->AllKnow(node, nodes_.CurrentAddressOf(node));
                   }),
        availability_(scenario),
        times_(scenario.events.size()),
        life_(world().BeginLife()) {
    if (options.history) history_.KeepLines();
    nodes_.SetClientKinds(options.kinds.clients);
    SetUpHardware(scenario, &nodes_);
    if (Lifecycle::IsIn(scenario)) nodes_.SetRehomeAfter(kRehomeAfter);
    bool waits = std::any_of(scenario.events.begin(), scenario.events.end(), WaitsForMessage);
    if (waits || options.trace) {
      tap_ = std::make_unique<FrameTap>(world(), options.trace,
                                        [this](const trace::SeenFrame& frame) { OnFrame(frame); });
      nodes_.fabric.SetTap(tap_.get());
    }
    world().SetFaultHook([this](const std::string& fault) {
      seen_.OnFault(fault, operators_ != nullptr && operators_->swapping() > 0);
    });
  }
  ~Experiment() {
    StopClients();
    nodes_.fabric.SetTap(nullptr);
    world().SetFaultHook(nullptr);
  }

  RunReport Run() {
    if (Begin()) Play();
    seen_.End();
    meter_.Sample();
    if (!seen_.segments().empty()) segments_ = seen_.segments().rbegin()->first.value() + 1;
    report_.ended = seen_.started() ? world().now() - seen_.start() : Duration(0);
    bool changes = Lifecycle::IsIn(scenario_);
    if (changes && Fine()) FinishChanges();
    StopClients();
    if (Fine()) Recover();
    if (changes && Fine()) lifecycle_.Settle();
    if (changes && Fine()) AwaitOperator();
    Finish();
    return std::move(report_);
  }

 private:
  env::SimWorld& world() { return nodes_.world; }
  bool Fine() { return report_.ok() && history_.ok() && faults_.violation().ok(); }

  std::unique_ptr<LabClient> NewClient(const std::string& host, bool makes_log) {
    virtuallog::OpenOptions open;
    if (makes_log) open = OptionsToCreate(scenario_.log);
    return std::make_unique<LabClient>(nodes_, host, members_, options_.kinds.clients,
                                       std::move(open));
  }

  void StopClients() {
    if (clients_ != nullptr) clients_->Stop();
    if (operators_ != nullptr) operators_->Stop();
  }

  // ---- before the start ----

  bool Begin() {
    nodes_.StartAll();
    if (!nodes_.AwaitJoined()) return Fail("start", "the nodes do not find together");
    faults_.CopyDisks(scenario_.events);
    operators_ = std::make_unique<Operators>(
        [this](const std::string& host) { return NewClient(host, true); });
    if (!RunUntil([this] { return !operators_->logs().empty() || !operators_->problem().ok(); })) {
      return Fail("start", "the log cannot be made: " + Message(operators_->delay()));
    }
    const Status& problem = operators_->problem();
    if (!problem.ok())
      return Fail(absl::IsInvalidArgument(problem) ? "log" : "start", Message(problem));
    clients_ = std::make_unique<Clients>(
        scenario_, world(), history_, seen_,
        [this](const std::string& host) { return NewClient(host, false); });
    clients_->StartAll();
    if (!RunUntil([this] { return clients_->AllWork(); })) {
      return Fail("start", "a client cannot open the log");
    }
    return true;
  }

  bool Fail(const std::string& rule, const std::string& why) {
    report_.Fail(rule, why);
    return false;
  }

  // Steps the world, with all that comes after each step, until then.
  bool RunUntil(std::function<bool()> done, Duration limit = kStartLimit) {
    Instant late = world().now() + limit;
    while (!done()) {
      if (world().now() > late || !Fine() || !Step()) return false;
    }
    return true;
  }

  bool Step() {
    auto seconds = static_cast<uint64_t>(world().now().since_start() / std::chrono::seconds(1));
    if (world().steps() > (seconds + 2) * kMostStepsASecond) {
      return Fail("livelock", "time does not go on");
    }
    if (!world().Step()) return Fail("start", "nothing moves any more");
    faults_.Turn();
    lifecycle_.Turn();
    if (operators_ != nullptr) operators_->Turn();
    if (clients_ != nullptr) clients_->Turn();
    if (world().steps() % kLookEvery == 0) LookAtChains();
    return true;
  }

  // ---- from the start to the end ----

  void Play() {
    seen_.Start();
    Instant end = world().now() + scenario_.end;
    std::vector<DueEvent> agenda = MakeAgenda(scenario_, [this](size_t event) {
      constexpr double kUnit = 0x1.0p-53;
      return static_cast<double>(RandomOf(event).Next() >> 11) * kUnit;
    });
    // Time stops at each of these moments.
    for (const DueEvent& due : agenda) world().StartTimer(life_, seen_.start() + due.at, [] {});
    world().StartTimer(life_, end, [] {});
    Actions actions(nodes_, members_, faults_, lifecycle_, seen_, *operators_, *clients_, scenario_,
                    [this] { return RolesNow(); });
    world().StartTimer(life_, seen_.start() + scenario_.warmup, [this] { meter_.Sample(); });
    size_t next = 0;
    while (world().now() < end && Fine()) {
      while (next < agenda.size() && seen_.start() + agenda[next].at <= world().now()) {
        Happen(agenda[next++].event, actions);
      }
      for (size_t event : std::exchange(reached_, {})) Happen(event, actions);
      if (!Step()) return;
      JudgeAvailability();
    }
  }

  void JudgeAvailability() {
    Duration at = world().now() - seen_.start();
    if (std::exchange(report_.failed, seen_.failed()) != seen_.failed()) {
      availability_.OnFailure(at, "an append", seen_.last_failure(), &report_);
    }
    if (world().now() < next_sample_) return;
    next_sample_ = world().now() + kSampleEvery;
    meter_.Sample();
    bool may_serve = !lifecycle_.busy() && MayServe(scenario_, *clients_, faults_, seen_);
    availability_.Look({at, faults_.any() || lifecycle_.busy(), may_serve, seen_.acked()},
                       &report_);
    for (; swaps_judged_ < Swaps().size() && Swaps()[swaps_judged_].result; ++swaps_judged_) {
      const Status& result = *Swaps()[swaps_judged_].result;
      // Of competing swaps, one may lose.
      if (!result.ok() && !absl::IsAborted(result)) {
        availability_.OnFailure(at, "a swap", result, &report_);
      }
    }
  }

  env::RandomStream& RandomOf(size_t event) {
    return world().Stream("event " + scenario::Print(scenario_.events[event]));
  }

  // A message has come to where some event waits for one like it.
  void OnFrame(const trace::SeenFrame& frame) {
    if (!seen_.started() || frame.fixed.type != rpc::FrameType::kRequest) return;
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

  void Happen(size_t number, Actions& actions) {
    Event event = scenario::Turn(scenario_.events[number].event, times_[number]);
    // A repeating procedure is skipped while another runs, or the queue would grow without bound.
    bool repeats = scenario::Repeats(scenario_.events[number].when);
    if (repeats && std::holds_alternative<scenario::Admin>(event) && lifecycle_.busy()) return;
    Duration at = world().now() - seen_.start();  // some take a while
    Status done = actions.Do(&event, RandomOf(number));
    if (!done.ok()) return;
    ++times_[number];
    history_.Note(scenario::Print(event));
    seen_.OnEvent(number, event);
    availability_.OnEvent(world().now() - seen_.start(), event);
    report_.happened.emplace_back(number, scenario::Print(TimedEvent{scenario::At{at}, event}));
  }

  const std::vector<SwapRun>& Swaps() const {
    static const std::vector<SwapRun> kNone;
    return operators_ == nullptr ? kNone : operators_->runs();
  }

  Roles RolesNow() {
    if (seen_.segments().empty()) return Roles();
    return roles_.Find(seen_.segments().rbegin()->second.segment);
  }

  // The newest chain that any client knows.
  void LookAtChains() {
    auto look = [this](virtuallog::SharedLog* log) {
      if (log->chain_version() > chain_seen_) {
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

  // ---- after the end ----

  void AwaitOperator() {
    bool done = RunUntil([this] { return !lifecycle_.busy(); }, kFinalLimit);
    if (!done && Fine()) Fail("lifecycle", "after all is healed, " + lifecycle_.Waiting());
  }

  // The clients that lived through the changes must still be served.
  void FinishChanges() {
    faults_.Heal();
    AwaitOperator();
    Instant since = world().now();
    bool served = RunUntil([&] { return clients_->FindStuck(since).empty(); });
    if (served || !Fine()) return;
    Fail("lifecycle", clients_->FindStuck(since) + " is not served after all is healed");
  }

  void Recover() {
    faults_.Heal();
    if (!RunUntil([this] { return HaveJoined(nodes_, members_); })) {
      if (Fine()) Fail("recovery", "the nodes do not find together after all is healed");
      return;
    }
    Instant ready = world().now() + kRecovery;
    if (!RunUntil([this, ready] { return world().now() >= ready; })) return;
    std::unique_ptr<LabClient> client = NewClient("last", false);
    RunUntil([&] { return client->opened().has_value(); }, kFinalLimit);
    if (!client->opened().has_value() || !client->opened()->ok()) {
      Fail("recovery", "the log cannot be opened after all is healed");
      return;
    }
    seen_.OnChain(client->log().chain_version(), *client->log().known_chain());
    open_kind_ = client->log().known_chain()->last().made.kind;
    WorkloadCounts counts;
    LogWorkload last(client->env(), world(), client->log(), history_, "last", WorkloadOptions(),
                     counts);
    Outcome<Status> checked = StartTask(client->env(), last.FinalCheck());
    RunUntil([&] { return checked->has_value(); }, kFinalLimit);
    client->Crash();
    if (!Fine()) return;
    if (!checked->has_value()) Fail("recovery", "the last append, swap or read does not end");
    if (checked->has_value() && !(*checked)->ok()) Fail("recovery", Message(**checked));
  }

  void Finish() {
    const checker::Report& judged = history_.Finish();
    if (!judged.ok) report_.Fail(judged.violation, judged.explanation);
    if (!faults_.violation().ok()) report_.Fail("a node gives up", Message(faults_.violation()));
    if (report_.ok() && scenario_.write.writers > 0 && seen_.acked() == 0) {
      Fail("vacuous", "no append was acknowledged");
    }
    RunFacts facts{seen_.Pauses(),
                   seen_.start(),
                   {},
                   0,
                   open_kind_,
                   report_.ended,
                   meter_.Acknowledgements(),
                   scenario_.warmup,
                   report_.failed,
                   segments_};
    for (const SeenEvent& each : seen_.events()) {
      facts.events.push_back({each.at - seen_.start(), each.event});
    }
    for (const SwapRun& run : Swaps()) facts.swaps += run.result && run.result->ok();
    Judge(scenario_, facts, &report_);
    report_.trace_hash = world().trace_hash();
    report_.steps = world().steps();
    report_.acked = seen_.acked();
    report_.swaps = facts.swaps;
    report_.longest_pause = facts.pauses.Longest()->length;
    report_.figures = meter_.Finish(report_.ended);
    report_.faults = seen_.Faults();
    if (options_.history) report_.history = absl::StrJoin(history_.lines(), "\n") + "\n";
    if (options_.trace) {
      TraceInput input{scenario_,
                       seen_,
                       Swaps(),
                       faults_.troubles(),
                       tap_->frames(),
                       report_.ended,
                       report_.rule,
                       report_.why,
                       judged.lines,
                       options_,
                       lifecycle_.highest_node()};
      report_.trace = MakeTrace(input);
    }
  }

  const scenario::Scenario& scenario_;
  const RunOptions& options_;
  std::unique_ptr<FrameTap> tap_;
  NodeWorld nodes_;
  HistoryRecorder history_;
  Observations seen_;
  RunReport report_;
  std::set<uint64_t> members_;
  RoleFinder roles_;
  Meter meter_;
  Faults faults_;
  Lifecycle lifecycle_;
  Availability availability_;
  Instant next_sample_;
  size_t swaps_judged_ = 0;
  std::vector<uint64_t> times_;  // how often each event has happened
  const env::LifeId life_;       // of the timers that stop time where an event is due
  std::unique_ptr<Operators> operators_;
  std::unique_ptr<Clients> clients_;
  std::vector<size_t> reached_;  // events whose message has come just now
  Version chain_seen_;
  std::string open_kind_;
  uint64_t segments_ = 0;  // that the log had by the end
};

}  // namespace

RunReport RunExperiment(const scenario::Scenario& scenario, uint64_t seed,
                        const RunOptions& options) {
  return Experiment(scenario, seed, options).Run();
}

}  // namespace vlog::testing

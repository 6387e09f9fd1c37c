// What follows the end of a scenario: the healing, the last checks and the report.
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "sim/runner/expectations.h"
#include "sim/runner/experiment_run.h"
#include "sim/runner/run_events.h"
#include "sim/runner/trace.h"
#include "sim/scenario/parse.h"

namespace vlog::testing {

// Connections are made again and dead leaders replaced within this; then everything must work.
constexpr Duration kRecovery = std::chrono::seconds(5);

void Experiment::AwaitAnswers() {
  measure::Meter& meter = seen_.meter();
  waited_until_ = world().now();
  auto answered = [&] {
    if (seen_.HasOpenOperations()) waited_until_ = world().now();
    if (scenario_.Measures() || !scenario_.HasWorkloads()) return !meter.Waits();
    // Such a run may trim records that no reader has seen, and it reports only its writes.
    return !seen_.HasOpenOperations() && !seen_.HasOpenAppends();
  };
  if (seen_.started()) {
    RunUntil(answered, measure::Meter::kGrace);
    if (seen_.HasOpenAppends()) waited_until_ = world().now();
  }
  meter.Close(world().now());
}

void Experiment::CountEvents() {
  // One swap may be in progress at the end. Any others have lost to their rivals until then.
  int late = 0;
  std::vector<bool> counted;
  for (const SwapRun& run : Swaps()) {
    const bool won =
        run.result && run.result->ok() && (run.ended <= seen_.meter().times().end || late++ == 0);
    counted.push_back(won);
    if (run.result) ++(won ? report_.swaps : events_.failed);
    if (run.result && !run.result->ok()) failed_event_ = "a swap: " + Message(*run.result);
    if (run.begun == Instant::Max()) ++events_.unstarted;
    // One that still has its call was stopped by the end of the run, and not killed by an event.
    if (run.begun != Instant::Max() && run.call != nullptr) ++events_.failed;
  }
  for (size_t i = 0; i < times_.size(); ++i) {
    if (times_[i] == 0)
      report_.figures.never_applied.push_back(scenario::Print(scenario_.events[i].event));
    if (times_[i] > 0 || !std::holds_alternative<scenario::WhenReaches>(scenario_.events[i].when))
      continue;
    ++events_.due;
    ++events_.unstarted;
  }
  report_.figures.SetHappened(ListEvents(seen_, roles_, Swaps(), counted, faults_.troubles()));
  report_.figures.events = events_;
  report_.figures.failed_event = failed_event_;
}

void Experiment::AwaitOperator() {
  const auto idle = [this] { return !lifecycle_.busy(); };
  if (RunUntil(idle, std::chrono::minutes(1)) || !Fine()) return;
  // Under more load than its disks carry, a sequencer's replicas keep skipping records, so the
  // status is never clean. An operator would lower the load.
  clients_->SetLoad({scenario::Rate{{1000}}});
  // After many failovers, an in-sync set waits up to eleven minutes before it grows.
  const bool done = RunUntil(idle, 3 * kFinalLimit);
  if (!done && Fine()) Fail("lifecycle", "after all faults were healed, " + lifecycle_.Waiting());
}

void Experiment::FinishChanges() {
  if (!Heal()) return;
  AwaitOperator();
  Instant since = world().now();
  bool served = RunUntil([&] { return clients_->FindStuck(since).empty(); });
  if (served || !Fine()) return;
  Fail("lifecycle", clients_->FindStuck(since) + " makes no progress after all faults were healed");
}

bool Experiment::Heal() {
  faults_.Heal();
  // Keepers upload nothing while the clocks disagree.
  for (uint64_t node : members_) {
    if (scenario_.archive_every > Duration(0)) nodes_.SetWallClockError(node, Duration(0));
  }
  bool joined =
      RunUntil([this] { return !faults_.tries_a_copy() && HaveJoined(nodes_, members_); });
  if (!joined && Fine())
    Fail("recovery", "the nodes did not rejoin the cluster after all faults were healed");
  return joined;
}

void Experiment::FinishWorkloads() {
  if (!Heal()) return;
  AddToTimeline("all faults are healed");
  finishing_since_ = world().now();
  clients_->StopWritersAndReaders();
  std::vector<std::string> logs;
  for (const auto& driver : drivers_) logs.push_back(driver->log().name());
  if (!scenario_.service.empty()) logs = scenario_.service.logs;
  if (!CheckReplicas(*drivers_.front(), logs)) return;
  std::vector<Outcome<Status>> ends;
  ends.reserve(workloads_.size());
  for (size_t i = 0; i < workloads_.size(); ++i)
    ends.push_back(StartTask(drivers_[i]->env(), workloads_[i]->Finish(drivers_[i].get())));
  for (size_t i = 0; i < workloads_.size(); ++i) {
    RunUntil([&] { return ends[i]->has_value(); }, kFinalLimit);
    if (!Fine()) return;
    Status stalled =
        absl::DeadlineExceededError("the workload did not finish after all faults were healed" +
                                    workloads_[i]->DescribeStall());
    workloads_[i]->Check(ends[i]->value_or(stalled));
  }
}

Task<Status> Experiment::CheckCommands(LabClient* client) {
  std::map<std::string, int64_t> missing;  // by host
  for (const SeenAppend& append : seen_.appends()) missing[append.host] += append.at ? 1 : 0;
  std::map<std::pair<uint32_t, uint64_t>, uint64_t> next;  // by writer and run
  measure::Follower follower(client->log(), {.commands = true});
  follower.PassTo([&](std::string_view command, Instant) {
    const std::optional<measure::RecordHead> head = measure::ReadHead(command);
    if (head && std::exchange(next[{head->writer, head->run}], head->number + 1) <= head->number) {
      --missing[Clients::HostOf(scenario_, head->writer + 1)];
    } else {
      Fail("commands", "the log holds a command twice, out of order or from no writer");
    }
  });
  follower.EndAt(seen_.meter().acked_end());
  Status read = co_await follower.Run();
  for (const auto& [host, count] : missing) {
    if (read.ok() && count > 0) Fail("commands", "the log lacks acknowledged commands of " + host);
  }
  co_return read;
}

Task<Status> Experiment::CheckPlainLogs(LabClient* client) {
  if (scenario_.target == scenario::Target::kMachine) co_return co_await CheckCommands(client);
  const std::vector<std::string> names = PlainLogs(scenario_);
  for (const std::string& name : names) {
    StatusOr<virtuallog::SharedLog*> log = co_await client->cluster().OpenLog(name);
    VLOG_CO_RETURN_IF_ERROR(log);
    LogWorkload* last = client
                            ->Keep<LogWorkload>(client->env(), world(), **log, history_, "last",
                                                WorkloadOptions(), last_counts_)
                            .lock()
                            .get();
    Status checked = co_await last->FinalCheck();
    VLOG_CO_RETURN_IF_ERROR(checked);
  }
  co_return co_await ExtendIdleLogs(client, &scenario_, 1);
}

void Experiment::Recover() {
  if (!Heal()) return;
  // The time that the workloads took to finish counts.
  Instant ready = std::max(world().now(), finishing_since_.value_or(world().now()) + kRecovery);
  // A backlog on the links may still cost a failover, which would disturb the final check.
  auto drains = [this](uint64_t node) {
    const server::LoadStatus load =
        nodes_.node(node) == nullptr ? server::LoadStatus() : nodes_.node(node)->status().load;
    return load.link_delay > Duration(0) || load.impaired;
  };
  for (const Instant limit = ready + kFinalLimit;; ready = ready + std::chrono::seconds(1)) {
    if (!RunUntil([this, ready] { return world().now() >= ready; })) return;
    if (ready > limit || scenario_.link_bytes_per_second == 0 ||
        std::ranges::none_of(members_, drains))
      break;
  }
  std::unique_ptr<LabClient> client = Connect("last", watched_, "recovery");
  if (client == nullptr) return;
  seen_.OnChain(client->log().chain_version(), *client->log().known_chain());
  open_kind_ = client->log().known_chain()->last().made.kind;
  if (watched_ == kLabLog && !CheckReplicas(*client, PlainLogs(scenario_))) return;
  if (Await(*client, CheckPlainLogs(client.get()), "recovery") &&
      scenario_.archive_every > Duration(0))
    Await(*client, CheckArchives(client.get(), logs_), "archive");
}

void Experiment::CountSwapsAndMoves() {
  const virtuallog::Segment* before = nullptr;
  for (const auto& [index, seen] : seen_.segments()) {
    const virtuallog::Segment& made = seen.segment;
    bool follows =
        before != nullptr && before->index.value() + 1 == index.value() && before->base < made.base;
    if (follows && absl::StrContains(made.made.reason, "swap"))
      ++report_.swaps_by_kinds[before->made.kind + " to " + made.made.kind];
    before = &made;
  }
  if (absl::StrContains(nodes_.log(), "moved segment ")) world().TellFault("segment moved");
}

void Experiment::Judge() {
  measure::Meter& meter = seen_.meter();
  meter.Finish(waited_until_);
  report_.figures = meter.Summarize();
  counters_.AddTo(&report_.figures);
  report_.longest_pause = meter.pauses().Longest()->length;
  report_.figures.replication = replication_;
  CountEvents();
  measure::Facts facts{meter,     report_.figures, {}, report_.swaps, open_kind_,
                       segments_, report_.failed};
  for (const SeenEvent& each : seen_.events()) {
    const bool harmless = std::holds_alternative<scenario::Phase>(each.event) ||
                          std::holds_alternative<scenario::Heal>(each.event);
    facts.events.push_back({scenario::Print(each.event), each.at,
                            harmless ? std::nullopt : std::optional(facts.events.size())});
  }
  ApplyExpectations(scenario_, facts, &report_);
}

void Experiment::Finish() {
  progress_.Stop();
  JudgeProtocolErrors();
  const checker::Report& judged = history_.Finish();
  if (!judged.ok) report_.Fail(judged.violation, judged.explanation);
  if (!faults_.violation().ok())
    report_.Fail("unexpected node behavior", Message(faults_.violation()));
  if (seen_.stale_reads() > 0)
    Fail("stale read", "a replica's read missed an acknowledged command");
  const uint64_t reads = seen_.meter().series(scenario::Operation::kRead).all().answered;
  if ((scenario_.write.writers > 0 || watched_ != kLabLog) &&
      seen_.acked() + served_ + reads == 0 && !may_be_vacuous_ && scenario_.service.empty())
    Fail("vacuous", "no append was acknowledged");
  Judge();
  if (!report_.ok()) report_.why += faults_.DescribeLies();
  report_.trace_hash = world().trace_hash();
  report_.steps = world().steps();
  report_.acked = seen_.acked() + served_;
  CountSwapsAndMoves();
  report_.faults = seen_.Faults();
  if (options_.history) report_.history = absl::StrJoin(history_.lines(), "\n") + "\n";
  if (options_.trace) {
    TraceInput input{
        scenario_,
        seen_,
        Swaps(),
        report_.figures.happened,
        faults_.troubles(),
        tap_->frames(),
        report_.ended,
        report_.rule,
        report_.why,
        judged.lines,
        options_,
        lifecycle_.highest_node(),
        OriginText(absl::StrCat("# Seed ", seed_, "\n", scenario::Print(scenario_)), replication_)};
    report_.trace = MakeTrace(input);
  }
}

}  // namespace vlog::testing

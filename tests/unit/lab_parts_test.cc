// The pure parts of the laboratory: when events are due, what was expected, how a failing scenario
// is made smaller, and what a person is told.
#include <algorithm>
#include <catch2/catch.hpp>
#include <chrono>
#include <string>
#include <vector>

#include "sim/runner/coverage.h"
#include "sim/runner/expectations.h"
#include "sim/runner/experiment.h"
#include "sim/runner/play_result.h"
#include "sim/runner/run_key.h"
#include "sim/runner/shrink.h"
#include "sim/scenario/agenda.h"
#include "sim/scenario/parse.h"

namespace vlog::testing::lab_parts_test {
namespace {

using scenario::Scenario;
using std::chrono::milliseconds;
using std::chrono::seconds;

Scenario Parsed(const std::string& text) {
  StatusOr<Scenario> scenario = scenario::ParseScenario(text, "a.vlog");
  INFO(Message(scenario.status()));
  REQUIRE(scenario.ok());
  return *scenario;
}

std::string Short(const Scenario& scenario) {
  return scenario::Print(scenario, scenario::Settings::kUnusual);
}

TEST_CASE("Agenda: each event is due as its line says") {
  const Scenario scenario = Parsed(
      "log raft\n2s kill 1\nevery 700ms swap to raft\nwhen seal reaches 2 kill 2\n"
      "sometimes heal, 2/s\n500s end\n");
  const auto due = scenario::Agenda(scenario.events, 1, {"raft"}, 3).Until(scenario.end);
  const auto count = [&due](size_t line) {
    return std::ranges::count(due, line, &scenario::DueEvent::line);
  };
  CHECK((std::vector{count(0), count(1), count(2)} == std::vector<ptrdiff_t>{1, 714, 0}));
  CHECK((count(3) > 900 && count(3) < 1100));
  CHECK(std::ranges::is_sorted(due, {}, &scenario::DueEvent::at));
  CHECK(due.back().at < scenario.end);
  CHECK(std::ranges::count(due, scenario::DueEvent{seconds(2), 0, 0}) == 1);
  CHECK(std::ranges::count(due, scenario::DueEvent{milliseconds(2100), 1, 2}) == 1);
}

TEST_CASE("Agenda: neither a variable in a line nor the order of the types changes a draw") {
  const auto agenda = [](const std::string& lasts, std::vector<std::string> kinds) {
    const std::string lines = "sometimes kill any for " + lasts + ", 2/s\nevery 1s swap to any\n";
    return scenario::Agenda(Parsed(lines + "9s end\n").events, 1, std::move(kinds), 3);
  };
  const scenario::Agenda first = agenda("1s", {"raft", "paxos"});
  const scenario::Agenda second = agenda("2s", {"paxos", "raft"});
  CHECK(first.Until(seconds(9)) == second.Until(seconds(9)));
  CHECK(first.Draw(0, 3).pick == second.Draw(0, 3).pick);
  CHECK(first.Draw(1, 3).event == second.Draw(1, 3).event);
}

TEST_CASE("Agenda: all variants get the same faults, in the simulator too") {
  const auto faults = [](const std::string& more, uint64_t seed) {
    const Scenario scenario = Parsed("sometimes pause any for 1..50ms, 5/s\n" + more + "2s end\n");
    std::vector<std::string> planned;
    const scenario::Agenda agenda(scenario.events, seed, {"raft"}, 3);
    for (const scenario::DueEvent& due : agenda.Until(scenario.end)) {
      auto [event, pick] = agenda.Draw(due.line, due.occurrence);
      if (due.line > 0) continue;
      std::get<scenario::Pause>(event).who = {scenario::Process::Role::kNode,
                                              static_cast<uint32_t>(1 + pick % 3)};
      planned.push_back(scenario::Print(scenario::TimedEvent{scenario::At{due.at}, event}));
    }
    std::vector<std::string> happened;
    for (const auto& [line, text] : RunExperiment(scenario, seed, {}).happened) {
      if (line == 0) happened.push_back(text);
    }
    CHECK(happened == planned);
    return planned;
  };
  const std::vector<std::string> first = faults("log sequencer\n", 1);
  CHECK(first.size() > 3);
  CHECK(faults("log paxos\nevery 300ms swap to any\n", 1) == first);
  CHECK(faults("log sequencer\n", 2) != first);
}

// Acknowledgements every 10 ms, but for one gap.
measure::Meter AcksWithGap(Duration from, Duration to) {
  measure::Meter acks;
  acks.Start(Instant());
  for (Duration at(0); at < seconds(3); at += milliseconds(10)) {
    if (at <= from || at >= to) acks.Note(scenario::Operation::kAppend, {Instant(at), Instant(at)});
    if (at == seconds(1)) acks.BeginEvent(trace::PauseFinder::Until::kAnswer, Instant(at));
    if (at == milliseconds(1500)) acks.BeginPhase("late", Instant(at));
  }
  acks.End(Instant(seconds(3)));
  return acks;
}

RunReport Judged(const std::string& expect, const measure::Meter& acks,
                 const std::string& rule = "") {
  Scenario scenario = Parsed("log raft\n1s swap to paxos\n1.5s phase late\n3s end\n" + expect);
  const measure::Figures figures = acks.Summarize();
  measure::Facts facts{acks, figures, {{"swap to paxos", Instant(seconds(1)), 0}}, 1, "paxos"};
  RunReport report;
  report.rule = rule;
  ApplyExpectations(scenario, facts, &report);
  return report;
}

TEST_CASE("Judge: an expectation that was not met is named with its line") {
  measure::Meter acks = AcksWithGap(seconds(1), milliseconds(1400));
  CHECK(Judged("expect pause < 500ms", acks).ok());
  CHECK(Judged("expect pause < 100ms in late", acks).ok());
  CHECK(Judged("expect appends within 500ms of each event", acks).ok());
  CHECK(Judged("expect swaps >= 1\nexpect paxos is open", acks).ok());

  RunReport missed = Judged("expect swaps >= 1\nexpect pause < 300ms", acks);
  CHECK(missed.rule == "expected pause < 300ms");
  CHECK(missed.why == "the longest was 400.0 ms, at 1s");
  CHECK(missed.line == 6);
  CHECK(Judged("expect appends within 300ms of each event", acks).rule ==
        "expected appends within 300ms of each event");
  CHECK(Judged("expect swaps >= 2", acks).why == "there were 1");
  CHECK(Judged("expect raft is open", acks).why == "paxos is open");
}

TEST_CASE("Judge: a violation that was expected is none, and its absence is one") {
  measure::Meter acks = AcksWithGap(Duration(0), Duration(0));
  CHECK(Judged("expect violation I4", acks, "I4 sealed segment grew").ok());
  CHECK(Judged("expect violation I4", acks).rule == "expected violation I4");
  CHECK(Judged("expect violation I4", acks, "I1 acknowledged append lost").rule ==
        "I1 acknowledged append lost");
  CHECK(Judged("expect pause < 1s", acks, "I4 sealed segment grew").rule ==
        "I4 sealed segment grew");
}

constexpr char kBusy[] =
    "nodes 5\nlog sequencer, led by 2\nwrite 3 writers, 1..2000 B, 20 outstanding\nread 2 readers\n"
    "every 100ms swap to raft paxos\nsometimes kill 4 for 10..300ms, 2/s\n"
    "when seal reaches 3 kill operator\n1.2s cut 1 | 2 for 500ms\n5s end\nexpect pause < 1s\n"
    "expect swaps >= 1\n";

TEST_CASE("Shrinking: what chance chose is written out as lines") {
  Scenario busy = Parsed(kBusy);
  RunReport run;
  run.rule = "expected pause < 1s";
  run.happened = {{0, "100ms swap to raft"},
                  {1, "150.000007ms kill 4 for 12.5ms"},
                  {2, "170ms kill operator"},
                  {3, "1.2s cut 1 | 2 for 500ms"}};
  Scenario out = WrittenOut(busy, run);
  std::vector<std::string> events;
  for (const scenario::TimedEvent& each : out.events) events.push_back(scenario::Print(each));
  CHECK((events == std::vector<std::string>{"when seal reaches 3 kill operator",
                                            "1.2s cut 1 | 2 for 500ms", "100ms swap to raft",
                                            "150.000007ms kill 4 for 12.5ms"}));
  CHECK((out.expect == std::vector<scenario::Expectation>{busy.expect[0]}));
}

TEST_CASE("Shrinking: what has no part in the failure goes, and times become round") {
  Scenario big = Parsed(kBusy);
  big.events.clear();
  big.expect.clear();
  for (int i = 1; i <= 40; ++i) {
    std::string at = std::to_string(i * 101) + "ms ";
    for (const char* what : {"kill 4 for 12.3ms", "swap to raft, led by 2", "lose 1 % for 10ms"}) {
      big.events.push_back(*scenario::ParseTimedEvent(at + what));
    }
  }
  // It fails when a swap comes after a kill of node 4.
  uint64_t tried = 0;
  Scenario small = Shrink(big, milliseconds(3456), [&](const Scenario& candidate) {
    ++tried;
    Duration killed = seconds(100);
    for (const scenario::TimedEvent& each : candidate.events) {
      Duration at = std::get<scenario::At>(each.when).time;
      if (std::holds_alternative<scenario::Kill>(each.event)) killed = std::min(killed, at);
      if (std::holds_alternative<scenario::Swap>(each.event) && at > killed) return true;
    }
    return false;
  });
  INFO(Short(small));
  CHECK(small.events.size() == 2);
  CHECK(small.nodes == 5);  // node 4 has to be there
  CHECK((small.write == Scenario().write));
  CHECK(small.readers == 0);
  CHECK(small.end == milliseconds(3500));
  CHECK(scenario::ParseScenario(Short(small), "small").ok());
  CHECK(tried < 150);
}

TEST_CASE("Shrinking: what fails without events by itself is left alone") {
  CHECK(CanShrink("I1 acknowledged append lost"));
  CHECK(CanShrink("expected pause < 1s"));
  CHECK_FALSE(CanShrink("expected swaps >= 10"));
  CHECK_FALSE(CanShrink("expected violation I4"));
  CHECK_FALSE(CanShrink("vacuous"));
}

TEST_CASE("Play: failures are told with their line, how often, and the lowest seed") {
  Scenario scenario = Parsed("log raft\n1s kill 1\nwhen seal reaches 2 kill 2\n3s end\n");
  PlayResult result("a.vlog", scenario);
  RunReport fine;
  fine.acked = 10;
  fine.happened = {{0, "1s kill 1"}};
  RunReport slow = fine;
  slow.Fail("expected pause < 1s", "it took long");
  slow.line = 7;
  result.Add(3, slow);
  result.Add(1, fine);
  result.Add(2, slow);
  result.Finish();
  CHECK(result.exit_code() == 1);
  REQUIRE(result.FirstFailure() != nullptr);
  CHECK(result.FirstFailure()->seed == 2);
  CHECK(result.Text() ==
        "a.vlog: FAILED, 3 seeds, 30 appends acknowledged, 0 faults, 0 swaps, 0 failovers, "
        "0 elections; mode checking\n"
        "  a.vlog:7: expected pause < 1s\n    in 2 of 3 seeds; seed 2: it took long\n");
  RunReport lost = fine;
  lost.Fail("I1 acknowledged append lost", "it is gone");
  result.Add(4, lost);
  CHECK(result.exit_code() == 4);
}

TEST_CASE("Play: an event that never happened is a failure") {
  Scenario scenario =
      Parsed("log raft\n1s kill 1\nwhen seal reaches 2 kill 2\nsometimes heal, 0.1/s\n3s end\n");
  PlayResult result("a.vlog", scenario);
  RunReport fine;
  fine.happened = {{0, "1s kill 1"}};
  result.Add(1, fine);
  result.Finish();
  CHECK(result.exit_code() == 1);
  CHECK(result.Text() ==
        "a.vlog: FAILED, 1 seed, 0 appends acknowledged, 0 faults, 0 swaps, 0 failovers, "
        "0 elections; mode checking\n"
        "  a.vlog:3: this never happened: when seal reaches 2 kill 2\n");
}

TEST_CASE("Run report: it comes back from another process as it was") {
  RunReport report;
  report.Fail("rule", "why");
  report.line = 3;
  report.ended = seconds(2);
  report.trace_hash = 17;
  report.happened = {{1, "1s heal"}};
  report.faults["cut"] = {3, 2, 1};
  report.trace = std::string("\0x", 2);
  StatusOr<RunReport> read = DecodeRunReport(Encode(report));
  REQUIRE(read.ok());
  CHECK(read->rule == "rule");
  CHECK(read->why == "why");
  CHECK(read->line == 3);
  CHECK(read->ended == seconds(2));
  CHECK(read->trace_hash == 17);
  CHECK((read->happened == report.happened));
  CHECK(read->faults.at("cut").acked_after == 1);
  CHECK(read->trace == report.trace);
  std::string cut = Encode(report);
  cut.pop_back();
  CHECK(absl::IsDataLoss(DecodeRunReport(cut).status()));
}

TEST_CASE("Run key: it names a seed, a scenario and a program") {
  RunKey key{7, 0x1f, 0x9c01d4aa};
  CHECK(Print(key) == "7-0000001f-9c01d4aa");
  StatusOr<RunKey> read = ParseRunKey(Print(key));
  REQUIRE(read.ok());
  CHECK((*read == key));
  for (const char* wrong :
       {"", "7", "7-1f-9c01d4aa", "7-0000001f-9c01d4aa-1", "x-0000001f-9c01d4aa"}) {
    CHECK(absl::IsInvalidArgument(ParseRunKey(wrong).status()));
  }
  Scenario a = Parsed("log raft\n3s end\n");
  CHECK(ChecksumOf(a) == ChecksumOf(Parsed("# why\n3s   end\nlog raft\n")));
  CHECK(ChecksumOf(a) != ChecksumOf(Parsed("log raft\n4s end\n")));
}

TEST_CASE("Coverage: a fault that never fired is named") {
  std::map<std::string, FaultCount> faults;
  for (const std::string& name : AllFaults()) faults[name] = {1, 1, 1};
  CHECK(CoverageOf(faults).never.empty());
  faults.erase("torn write");
  CHECK((CoverageOf(faults).never == std::vector<std::string>{"torn write"}));
}

}  // namespace
}  // namespace vlog::testing::lab_parts_test

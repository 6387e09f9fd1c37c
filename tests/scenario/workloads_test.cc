// Workloads, users' machines and finite resources in scenarios.
#include <catch2/catch.hpp>

#include "sim/measure/resends.h"
#include "sim/runner/all_features.h"
#include "sim/runner/experiment.h"
#include "sim/runner/sim.h"
#include "sim/runner/simulate.h"
#include "sim/scenario/parse.h"
#include "sim/workloads/workload.h"

namespace vlog::testing::workloads_test {
namespace {

using Cost = scenario::CostAtMost::What;

RunReport Simulate(const std::string& text, const SimMachine& machine = {}) {
  RunOptions options;
  options.kinds = WithAllFeatures({});
  options.kinds.workloads["machine"] = [&machine](WorkloadContext context) {
    return NewMachineWorkload(std::move(context), machine);
  };
  return RunExperiment(scenario::ParseScenario(text, "a.vlog").value(), 1, options);
}

RunReport Passes(const std::string& text) {
  RunReport report = Simulate(text);
  INFO(text << report.rule << ": " << report.why);
  REQUIRE(report.ok());
  return report;
}

struct Adder final : smr::SmallMachine {
  explicit Adder(std::string bug) : bug(std::move(bug)) {}
  std::string Apply(const smr::Entry& entry) override {
    if (bug == "throws" && sum > 100) throw std::runtime_error("too much");
    sum += entry.command.size();
    return bug == "forgets" ? std::to_string(++unsaved) : "";
  }
  std::string Save() const override {
    if (bug == "cannot save") throw std::runtime_error("no");
    return std::to_string(sum);
  }
  Status Restore(std::string_view saved) override {
    if (bug != "ignores") sum = std::stoull(std::string(saved));
    return bug == "refuses" ? absl::DataLossError("no") : absl::OkStatus();
  }
  std::string bug;
  uint64_t sum = 0;
  uint64_t unsaved = 0;
};

TEST_CASE("Workloads: each mistake in a user's machine is found without any fault") {
  const std::map<std::string, std::string> rules = {{"none", ""},
                                                    {"forgets", "replicas differ"},
                                                    {"ignores", "replicas differ"},
                                                    {"refuses", "the machine fails"},
                                                    {"throws", "the machine fails"},
                                                    {"cannot save", "the machine fails"},
                                                    {"overflows", "the machine's invariant"}};
  for (const auto& each : rules) {
    const std::string& bug = each.first;
    SimMachine machine{[&bug] { return std::make_unique<Adder>(bug); },
                       [](uint64_t random) { return std::string(random % 9, ' '); },
                       [&bug](const smr::Machine& any) {
                         return bug != "overflows" || static_cast<const Adder&>(any).sum < 100;
                       }};
    RunReport report = Simulate("run machine\n1s end", machine);
    CAPTURE(bug, report.why);
    CHECK(report.rule == each.second);
  }
}

// "commit ID" needs an ID that "reserve" has returned.
struct Reservations final : smr::SmallMachine {
  std::string Apply(const smr::Entry& entry) override {
    if (entry.command == "reserve") open = absl::StrCat("id", 7919 * entry.lsn.value());
    if (entry.command == "commit " + open) ++commits;
    return open;
  }
  [[nodiscard]] std::string Save() const override { return absl::StrCat(commits, open); }
  Status Restore(std::string_view saved) override {
    size_t digits = 0;
    commits = std::stoi(std::string(saved), &digits);
    open = saved.substr(digits);
    return absl::OkStatus();
  }
  std::string open = "none";
  int commits = 0;
};

TEST_CASE("Workloads: a user's generator follows results, also in sessions") {
  int most = 0;
  SimMachine machine;
  machine.make = [] { return std::make_unique<Reservations>(); };
  machine.command_for = [](const smr::Machine& any, uint64_t random) {
    const std::string& open = static_cast<const Reservations&>(any).open;
    return random % 2 == 0 || open == "none" ? "reserve" : "commit " + open;
  };
  machine.invariant = [&most](const smr::Machine& any) {
    most = std::max(most, static_cast<const Reservations&>(any).commits);
    return true;
  };
  machine.sessions = GENERATE(false, true);
  const RunReport report = Simulate(
      "run machine\nevery 700ms swap to any\nevery 900ms crash client any for 10ms\n3s end",
      machine);
  CAPTURE(report.why);
  CHECK(report.ok());
  CHECK(most > 20);
  CHECK(report.faults.contains("hasty retry") == machine.sessions);
}

TEST_CASE("Workloads: each outlives a node, with certificates, an archive and swaps") {
  for (const auto& [name, make] : WithAllFeatures({}).workloads) {
    RunReport report = Passes("run " + name +
                              ", 2 clients\ncertificates required\narchive every 1s\nevery 400ms "
                              "swap to any\n100ms add\n200ms remove 1\n" +
                              (name == "leases" ? "4s" : "2s") + " end\n");
    CHECK(report.acked > 10);
  }
}

TEST_CASE("Workloads: the built-in scenarios are printed as they are read") {
  for (const SimScenario& each : SimScenarios()) {
    if (each.text.empty()) continue;
    scenario::Scenario read = scenario::ParseScenario(each.text, each.name).value();
    for (auto shown : {scenario::Settings::kAll, scenario::Settings::kUnusual})
      CHECK((scenario::ParseScenario(scenario::Print(read, shown), each.name).value() == read));
  }
}

TEST_CASE("Resources: the load changes, and goodput and costs are judged") {
  const std::string text = "write 1 writer, 1000 B, 0.1/s\n1s load 1000/s\n1s phase busy\n2s end\n";
  RunReport report = Passes(text + "expect goodput >= 0.9 MB/s in busy\nexpect resent <= 0 %\n");
  CHECK(report.acked == Approx(1000).epsilon(0.02));
  CHECK(report.figures.traffic.record_bytes >= 2'900'000);
  for (std::string missed : {"goodput >= 0.9 MB/s", "requests <= 1000"})
    CHECK(Simulate(absl::StrCat(text, "expect ", missed)).rule == "expected " + missed);
}

TEST_CASE("Resources: the CPU limits the rate of messages") {
  const std::string text = "write 4 writers, 4 outstanding\n1s end\n";
  CHECK(Passes(text).acked > 1000);
  CHECK(Passes(text + "cpu 2ms").acked < 500);
}

TEST_CASE("Resources: a hung disk holds its writes back, and they show as queued") {
  RunReport report =
      Passes("nodes 1\nwrite 1 writer, 1000 B, 1000/s\n500ms disk 1 hangs for 300ms\n1s end");
  CHECK(report.longest_pause >= std::chrono::milliseconds(299));
  CHECK(report.figures.CostOf(Cost::kQueued) > 0.001);
}

TEST_CASE("Resources: many logs survive a failover") {
  RunReport report =
      Passes("logs 30\nwrite 3 writers, 30/s\n500ms kill 1\n2s end\nexpect pause < 1s");
  CHECK(report.figures.traffic.requests > 300);
}

TEST_CASE("Resources: a record counts as resent when it reaches the same host again") {
  measure::Resends resends;
  resends.OnSent("n1", "hello writer1 |writer1.1.7~~~~~~~~~|writer1.2.7~~~~~~~~~");
  resends.OnSent("n2", "writer1.1.7~~~~~~~~~");
  CHECK(resends.resent_bytes() == 0);
  resends.OnSent("n1", "writer1.1.7~~~~~~~~~");
  CHECK(resends.resent_bytes() == 20);
  CHECK(resends.record_bytes() == 80);
}

}  // namespace
}  // namespace vlog::testing::workloads_test

// Scenario files on simulated nodes: what they say happens, the same file and seed are the same
// run, and a broken promise is found.
#include <catch2/catch.hpp>
#include <chrono>
#include <string>

#include "sim/runner/availability.h"
#include "sim/runner/experiment.h"
#include "sim/scenario/parse.h"
#include "sim/workloads/workload.h"

namespace vlog::testing::lab_test {
namespace {

using std::chrono::seconds;

scenario::Scenario Parsed(const std::string& text) {
  StatusOr<scenario::Scenario> scenario = scenario::ParseScenario(text, "a.vlog");
  INFO(Message(scenario.status()));
  REQUIRE(scenario.ok());
  return *scenario;
}

RunReport Run(const std::string& text, uint64_t seed = 1, RunOptions options = {}) {
  RunReport report = RunExperiment(Parsed(text), seed, options);
  INFO(text << report.rule << ": " << report.why);
  CHECK(report.ok());
  return report;
}

constexpr char kSwapper[] =
    "log sequencer, led by 1\nwrite 2 writers, 60 B, 300/s\nread 1 reader\n1s swap to raft, led by "
    "2\n"
    "when seal reaches 3 kill operator\n3s end\nexpect raft is open\n";

TEST_CASE("Experiment: a dying swapper's plan is carried out by others") {
  RunReport report = Run(kSwapper);
  REQUIRE(report.happened.size() == 2);
  CHECK(report.happened[0].second == "1s swap to raft, led by 2");
  CHECK(report.happened[1].second.ends_with(" kill operator"));
  CHECK(report.faults.at("a swapper died").fired == 1);
  CHECK(report.ended == seconds(3));
  CHECK(report.acked > 500);
}

TEST_CASE("Experiment: records of every allowed size are appended") {
  for (const char* load : {"1 writer, 1..1024 KiB, 10/s", "2 writers, 1 KiB, 500 outstanding"}) {
    RunReport report = Run(std::string("write ") + load + "\n500ms end\n");
    CHECK(report.acked >= 4);
    CHECK(report.failed == 0);
  }
}

// It ends the writers' log for good, which no event excuses.
struct Sealer final : Workload {
  using Workload::Workload;
  Task<Status> Run(uint32_t /*number*/, LabClient* process) override {
    StatusOr<virtuallog::SharedLog*> log = co_await process->cluster().OpenLog(kLabLog);
    co_return co_await log.value()->SealLog("a test");
  }
  Task<Status> Finish(LabClient* /*driver*/) override { co_return absl::OkStatus(); }
};

TEST_CASE("Experiment: appends that fail without a fault fail the run") {
  RunOptions options;
  options.kinds.workloads["sealer"] = [](auto context) {
    return std::make_unique<Sealer>(std::move(context));
  };
  RunReport report =
      RunExperiment(Parsed("write 1 writer\nrun sealer, 1 client\n1s end"), 1, options);
  CHECK(report.rule == "availability");
  CHECK_THAT(report.why, Catch::Contains("an append failed"));
}

TEST_CASE("Experiment: a stall fails the run only while a majority is connected") {
  Availability judge(Parsed("10s end\n"));
  RunReport report;
  judge.Look({seconds(9), true, false, 1}, &report);
  judge.Look({seconds(13), true, true, 1}, &report);
  CHECK(report.ok());
  judge.Look({seconds(15), true, true, 1}, &report);
  CHECK(report.rule == "availability");
  CHECK(Run("write 1 writer, 60 B, 20/s\n1s kill 1\n1s kill 2\n12s end\n").longest_pause >
        seconds(10));
}

TEST_CASE("Experiment: any other call fails the run if it waits or fails with well replicas") {
  Availability judge(Parsed("20s end\n"));
  RunReport report;
  CallTally calls;
  const CallType type =
      GENERATE(CallType::kTailCheck, CallType::kRead, CallType::kDelivery, CallType::kTrim);
  // A fault began after one second, and lasts.
  const auto look = [&](int at, bool well) {
    judge.Look({seconds(at), true, false, 0, seconds(1)}, &report);
    judge.LookAtCalls(
        "reader1", type, &calls, [well] { return well; }, &report);
    return report.ok();
  };
  const auto fail = [&calls] {
    ++calls.open;
    calls.End(absl::UnavailableError("no answer"));
  };
  SECTION("it fails") {
    fail();
    CHECK(look(5, true));
    fail();
    CHECK(look(7, false));
    fail();
    CHECK_FALSE(look(8, true));
  }
  SECTION("it waits") {
    calls.open = 2;
    CHECK(look(4, true));
    CHECK(look(6, false));
    CHECK(look(10, true));
    calls.End(absl::OkStatus());
    CHECK(look(12, true));
    CHECK(look(16, true));
    CHECK_FALSE(look(18, true));
  }
  CHECK(report.rule == "availability");
  CHECK_THAT(report.why, Catch::Contains(" of reader1 "));
}

TEST_CASE("Experiment: the same file and seed are the same run, looked at or not") {
  RunReport first = Run(kSwapper, 5);
  CHECK(Run(kSwapper, 5).trace_hash == first.trace_hash);
  CHECK(Run(kSwapper, 6).trace_hash != first.trace_hash);
  RunOptions looked_at;
  looked_at.history = true;
  looked_at.trace = true;
  RunReport same = Run(kSwapper, 5, looked_at);
  CHECK(same.trace_hash == first.trace_hash);
  CHECK(same.history.find(R"("op":"note","text":"kill operator")") != std::string::npos);
  CHECK(same.trace.starts_with(R"({"format":"vlog-trace/1")"));
}

TEST_CASE("Experiment: an event less changes little of what comes before it") {
  std::string file = "log raft, led by 1\n1s kill 3 for 200ms\n";
  RunOptions options;
  options.history = true;
  RunReport with = Run(file + "2s cut 1 | 2 for 100ms\n3s end\n", 1, options);
  RunReport without = Run(file + "3s end\n", 1, options);
  const size_t killed = with.history.find("kill 3");
  REQUIRE(killed != std::string::npos);
  CHECK(with.history.compare(killed, killed / 2, without.history, killed, killed / 2) == 0);
  CHECK(with.faults.contains("power loss") == without.faults.contains("power loss"));
}

TEST_CASE("Experiment: each fault happens to whom the line names") {
  for (const char* event :
       {"kill 1 for 300ms", "kill leader for 300ms", "kill client 1 for 100ms", "pause 2 for 300ms",
        "cut 1 | 2 3 for 300ms", "cut 2 > 1 for 300ms", "lose 1 % for 300ms",
        "disk 2 slow for 300ms", "disk 2 full for 300ms", "disk 2 fails", "disk 2 rots",
        "disk 2 wiped", "disk 2 old", "clock 2 +1h", "heal"}) {
    RunReport report = Run(std::string("log sequencer, led by 1\n500ms ") + event + "\n2s end\n");
    CAPTURE(event);
    REQUIRE(report.happened.size() == 1);
    CHECK(report.happened[0].second == std::string("500ms ") + event);
  }
}

TEST_CASE("Experiment: what was expected and is not so fails the run") {
  scenario::Scenario scenario = Parsed("log raft\n1s end\nexpect swaps >= 3\n");
  RunReport report = RunExperiment(scenario, 1, {});
  CHECK(report.rule == "expected swaps >= 3");
  CHECK(report.line == 3);
  CHECK(RunExperiment(Parsed("log raft\nwrite 0 writers\n1s end\n"), 1, {}).ok());
}

// A monitor that hears of a log before its chain is written must not miss that moment.
TEST_CASE("Experiment: somebody looks after a log as soon as it is made") {
  scenario::Scenario scenario =
      Parsed("log sequencer, led by 1\n300ms pause leader for 3s\n4s end\nexpect pause < 2s\n");
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    CAPTURE(seed);
    RunReport report = RunExperiment(scenario, seed, {});
    INFO(report.why);
    CHECK(report.ok());
  }
}

TEST_CASE("Experiment: a node goes on when the last of two pauses has ended") {
  RunReport report = Run(
      "nodes 1\n500ms pause 1 for 300ms\n600ms pause 1 for 700ms\n3s end\nexpect pause < 1500ms");
  CHECK(report.longest_pause > std::chrono::milliseconds(750));
}

}  // namespace
}  // namespace vlog::testing::lab_test

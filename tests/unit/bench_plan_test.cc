// Scenario files as the bench plays them.
#include <catch2/catch.hpp>
#include <cmath>

#include "sim/scenario/agenda.h"
#include "sim/scenario/parse.h"
#include "vlog/bench/plan.h"
#include "vlog/bench/plan_file.h"
#include "vlog/bench/result.h"

namespace vlog::cli::bench::bench_plan_test {
namespace {

Status TakePlan(std::string_view text, const std::string& name, Arguments* arguments) {
  arguments->plan = name;
  StatusOr<std::vector<Arguments>> variants = ReadPlan(text, *arguments, /*own_nodes=*/true);
  if (variants.ok()) *arguments = variants->front();
  return variants.status();
}

TEST_CASE("Bench plan: a file says load, nodes, events and expectations") {
  Arguments arguments;
  Status taken = TakePlan(
      "nodes 5\nlog raft, led by 2\nwrite 3 writers, 1..500 B, 200/s\nread 2 readers\n"
      "delay 1..2ms\n1s cut 1 | 2 3 for 1s\nwhen seal reaches 3 kill operator\n4s end\n"
      "expect pause < 1s\n",
      "a.vlog", &arguments);
  INFO(taken.message());
  REQUIRE(taken.ok());
  CHECK(arguments.scenario.nodes == 5);
  CHECK(arguments.scenario.log.kind == "raft");
  CHECK(arguments.scenario.log.place.led_by == NodeId(2));
  CHECK(arguments.scenario.delay.most == std::chrono::milliseconds(2));
  const Setup& setup = arguments.setup;
  CHECK(setup.writers == 3);
  CHECK(setup.readers == 2);
  CHECK(setup.record_bytes == 500);
  CHECK(setup.least_record_bytes == 1);
  CHECK(setup.rate == 200);
  CHECK(setup.time == std::chrono::seconds(4));
  CHECK(arguments.events.size() == 2);
  CHECK(arguments.expect.size() == 1);
  CHECK(arguments.left_out.empty());
  CHECK(Check(arguments).ok());
}

TEST_CASE("Bench plan: what only the simulator can do is left out, with what counts on it") {
  Arguments arguments;
  Status taken = TakePlan(
      "log raft\n1s disk 2 full for 1s\n1s clock 1 +1h\nsometimes kill client 1, 1/s\n"
      "2s swap to paxos\n3s end\nexpect kills >= 3\nexpect violation I4\nexpect swaps >= 1\n",
      "a.vlog", &arguments);
  REQUIRE(taken.ok());
  CHECK(arguments.events.size() == 1);
  CHECK(arguments.expect.size() == 1);
  CHECK(arguments.left_out.size() == 3);
  CHECK(arguments.not_checked.size() == 2);
}

TEST_CASE("Bench plan: a count of events that the plan lacks is still checked") {
  Arguments arguments;
  REQUIRE(TakePlan("1s end\nexpect swaps >= 1\n", "a.vlog", &arguments).ok());
  CHECK(arguments.expect.size() == 1);
  CHECK(arguments.left_out.empty());
}

TEST_CASE("Bench result: a run with failed appends has not reached its rate") {
  Result result;
  result.setup.rate = 300;
  result.setup.time = result.took = std::chrono::seconds(6);
  CHECK(RateReached(result));
  result.failed = 1;
  CHECK_FALSE(RateReached(result));
}

TEST_CASE("Bench plan: all variants run, unless one is chosen") {
  const char* text = "each kind raft paxos\nlog $kind\n3s end\n";
  Arguments arguments;
  CHECK(ReadPlan(text, arguments, true).value().size() == 2);
  arguments.set = {"kind=paxos"};
  REQUIRE(TakePlan(text, "a.vlog", &arguments).ok());
  CHECK(arguments.scenario.log.kind == "paxos");
  CHECK(arguments.calm);
  arguments.set.clear();
  CHECK(Message(TakePlan("log raft\n1s swop\n", "a.vlog", &arguments)).starts_with("a.vlog:2: "));
}

TEST_CASE("Bench plan: random moments and messages have their place") {
  Stage stage{std::chrono::seconds(10), true, 3, {"sequencer", "raft"}};
  stage.seed = 7;
  std::vector<scenario::TimedEvent> events = {
      *scenario::ParseTimedEvent("sometimes heal, 1/s"),
      *scenario::ParseTimedEvent("when seal reaches 3 heal")};
  StatusOr<std::vector<Action>> planned = PlanActions(events, stage);
  REQUIRE(planned.ok());
  const auto agenda = scenario::Agenda(events, 7, stage.kinds, 3).Until(stage.time);
  REQUIRE(planned->size() == agenda.size() + 1);  // with the one that waits
  CHECK(planned->back().at == agenda.back().at);
  CHECK(planned->front().when.has_value());
  CHECK(NeedsWires(*planned));
  CHECK_FALSE(KillsOperators(*planned));
  stage.own_nodes = false;
  CHECK(absl::IsInvalidArgument(PlanActions(events, stage).status()));
}

}  // namespace
}  // namespace vlog::cli::bench::bench_plan_test

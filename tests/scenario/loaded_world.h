// What the tests of overload and of failure detection share.
#ifndef VLOG_TESTS_SCENARIO_LOADED_WORLD_H_
#define VLOG_TESTS_SCENARIO_LOADED_WORLD_H_

#include <catch2/catch.hpp>

#include "scenario/lifecycle.h"
#include "sim/runner/experiment.h"
#include "sim/scenario/parse.h"

namespace vlog::testing::loaded {

inline auto Kinds() {
  return Catch::Generators::values<std::string>(
      {"sequencer", "raft", "paxos", "ledger", "isr", "striped"});
}

inline RunReport Passes(const std::string& kind, const std::string& lines, uint64_t seed = 1) {
  const std::string text = "log " + kind + ", led by 1\n" + lines;
  INFO(text);
  StatusOr<scenario::Scenario> parsed = scenario::ParseScenario(text, "a.vlog");
  REQUIRE(parsed.status() == absl::OkStatus());
  RunReport report = RunExperiment(*parsed, seed, RunOptions());
  INFO(report.rule << ": " << report.why);
  CHECK(report.ok());
  return report;
}

// A client that keeps a number of appends in flight.
struct Writer {
  Writer(NodeWorld& nodes, const std::string& host) : person(nodes, host) {
    person.Connect(2);
    log = person.Run(person.cluster->OpenLog("a")).value();
    appender = log->NewAppender();
  }
  Writer(const Writer&) = delete;
  Writer& operator=(const Writer&) = delete;
  ~Writer() { person.env->Crash(); }

  void Keep(int appends, size_t bytes) {
    for (; appends > 0; --appends, ++open) {
      appender->Append(std::string(bytes, 'x'), [this, bytes](const StatusOr<Lsn>& at) {
        --open;
        acked += at.ok() ? bytes : 0;
        if (goes_on) Keep(1, bytes);
      });
    }
  }

  Person person;
  virtuallog::SharedLog* log = nullptr;
  std::unique_ptr<virtuallog::Appender> appender;
  uint64_t acked = 0;  // bytes
  int open = 0;
  bool goes_on = true;
};

inline Duration TimeToAppend(OperatorWorld& world) {
  const Instant began = world.nodes.world.now();
  REQUIRE(world.user.Run(world.appender->Append(std::string("light"))).ok());
  return world.nodes.world.now() - began;
}

inline client::ClusterView View(OperatorWorld& world) {
  return world.user.Run(client::Look(*world.user.cluster, {}));
}

}  // namespace vlog::testing::loaded

#endif  // VLOG_TESTS_SCENARIO_LOADED_WORLD_H_

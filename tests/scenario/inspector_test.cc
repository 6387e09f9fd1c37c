// What a seed draws, the mode of a run, and the checks that the simulator makes across nodes.
#include "env/inspector.h"

#include <catch2/catch.hpp>
#include <set>

#include "loglets/raft/raft_kind.h"
#include "sim/runner/availability.h"
#include "sim/runner/experiment.h"
#include "sim/runner/sim.h"
#include "sim/scenario/draw.h"
#include "sim/scenario/parse.h"
#include "sim/scenario/settings.h"
#include "sim/scenario/values.h"

namespace vlog::testing::inspector_test {
namespace {

using Catch::Contains;
using loglets::electing::ReplicaKind;
using scenario::Scenario;

Scenario Parsed(const std::string& text) {
  const StatusOr<Scenario> parsed = scenario::ParseScenario(text, "a.vlog");
  REQUIRE(Message(parsed.status()).empty());
  return *parsed;
}

Scenario DrawnBy(const Scenario& scenario, uint64_t seed) {
  std::vector<size_t> kept;
  Scenario drawn = Drawn(scenario, seed, {"raft"}, &kept);
  CHECK(kept.size() == drawn.events.size());
  return drawn;
}

// Runs a Raft log whose nodes get their type from `make`.
RunReport RunWithRaft(const std::string& text, const std::function<ReplicaKind()>& make) {
  RunOptions options;
  options.kinds.hosted = [&make] {
    auto kinds = server::HostableKinds();
    for (auto& kind : kinds) {
      if (kind->name() == "raft") kind = loglets::NewElectingHostable(make());
    }
    return kinds;
  };
  return RunExperiment(Parsed("log raft, led by 1\n" + text), 1, options);
}

// The disks of its nodes seem to hold what `change` makes of them.
RunReport RunWithDisks(const std::function<void(loglets::Remains*)>& change) {
  return RunWithRaft("10s end", [&change] {
    ReplicaKind kind = loglets::raft::RaftReplicaKind();
    kind.salvage = [salvage = kind.salvage, &change](const storage::StreamState& state) {
      loglets::Remains remains = salvage(state);
      change(&remains);
      return remains;
    };
    return kind;
  });
}

TEST_CASE("Vary: seeds differ in each aspect, and keep the mode of their file") {
  const Scenario file =
      Parsed("vary all\nlasting 30s\nrun mixed\nsometimes swap to raft, 2/s\n5s end");
  std::map<std::string, std::set<std::string>> seen;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    const Scenario drawn = DrawnBy(file, seed);
    CHECK_FALSE(drawn.Measures());
    CHECK((Parsed(Print(drawn)) == drawn));
    CHECK((DrawnBy(drawn, seed + 1) == drawn));
    CHECK(drawn.Has<scenario::Swap>() == (drawn.runs[0].swap_percent > 0));
    seen["disks"].insert(scenario::Text(drawn.disks));
    seen["delay"].insert(scenario::Text(drawn.delay));
    seen["limits"].insert(scenario::Text(drawn.limits));
    seen["swaps"].insert(std::to_string(drawn.runs[0].swap_percent));
    seen["load"].insert(std::to_string(drawn.runs[0].load_percent));
    seen["quorum"].insert(scenario::Text(drawn.lasting_disk));
    seen["power"].insert(drawn.Has<scenario::Kill>() ? "yes" : "no");
    CHECK_FALSE(drawn.Has<scenario::Clock>());
    seen["clocks"].insert(Print(DrawnBy(Parsed("vary clocks\nrun leases\n5s end"), seed)));
    Scenario service = Parsed("vary upgrade\n5s end");
    service.service = {{{"server", 0}}, {"orders"}, 1};
    seen["upgrade"].insert(Print(DrawnBy(service, seed)));
  }
  for (const char* aspect : scenario::kAspects) CHECK(seen[aspect].size() > 1);
  CHECK(seen["swaps"].contains("0"));
  CHECK(DrawnBy(Parsed("vary all\nwarmup 1s\n5s end"), 1).Measures());
}

TEST_CASE("Vary: only what the line names is drawn, and never what the file sets") {
  const Scenario plain = Parsed("run mixed\nsometimes swap to raft, 2/s\n5s end");
  const Scenario fixed = Parsed("vary all\ndelay 0.1..1ms\nlimits window 3\n5s end");
  CHECK((Parsed(Print(fixed)) == fixed));
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CHECK((DrawnBy(plain, seed) == plain));
    CHECK((DrawnBy(fixed, seed).delay == fixed.delay));
    CHECK(DrawnBy(fixed, seed).limits.window == 3);
    CHECK(DrawnBy(Parsed("vary disks, delay\n5s end"), seed).events.empty());
  }
}

TEST_CASE("Vary: a wrong line is refused with its reason") {
  const auto [lines, reason] = GENERATE(table<std::string, std::string>(
      {{"vary disks\ndisks 1ms", "a.vlog:1: line 2 sets \"disks\", so it cannot vary"},
       {"vary disk", "did you mean disks"},
       {"vary", "allowed: all, disks, delay, limits, swaps, power, load"},
       {"limits timeouts 10 %", "50 to 1000"},
       {"limits window 1, window 2", "found \"window\""},
       {"run kv, 0 % swaps", "only the workloads 'mixed' and 'rivals'"},
       {"mode fast", "checking, measuring"},
       {"mode checking\nbatches 1 KiB", "need the mode 'measuring'"}}));
  CHECK_THAT(Message(scenario::ParseScenario(lines + "\n1s end", "a.vlog").status()),
             Contains(reason));
}

TEST_CASE("Mode: the setting overrides what the other lines imply") {
  const auto acked = [](const std::string& lines) {
    return RunExperiment(Parsed("write 1 writer, 1 KiB, 256 outstanding\n200ms end\n" + lines), 1,
                         {})
        .acked;
  };
  const uint64_t checking = acked("");
  CHECK(acked("mode measuring") > 2 * checking);
  CHECK(acked("mode checking\nwarmup 1ms") == Approx(checking).epsilon(0.1));
}

TEST_CASE("Limits: they reach each protocol, and stall limits follow them") {
  const std::string log =
      "log " + GENERATE(as<std::string>(), "sequencer", "raft", "paxos", "ledger");
  const auto run = [&log](const std::string& lines) {
    RunReport report = RunExperiment(Parsed(log + "\ndelay 1ms\n" + lines), 1, {});
    REQUIRE(report.why.empty());
    return report;
  };
  const std::string busy = "write 1 writer, 1000 B, 4 outstanding\nbatches 1 B\n500ms end\n";
  CHECK(run(busy + "limits window 1, requests 1 B").acked < run(busy).acked * 2 / 3);
  const std::string crash = "500ms crash leader\n4s end\n";
  CHECK(run(crash + "limits timeouts 400 %").longest_pause > 2 * run(crash).longest_pause);
  CHECK(Availability(Parsed("limits timeouts 400 %\n1s end")).stall_limit() >=
        std::chrono::seconds(20));
}

TEST_CASE("Inspector: a power failure of all nodes loses nothing") {
  const RunReport report =
      RunExperiment(Parsed("log any\n500ms crash all for 20ms\n2s end"), 1, {});
  CHECK(report.why.empty());
  CHECK(report.faults.at("power loss").fired == 3);
}

TEST_CASE("Inspector: a record or a term that too few disks hold fails a run without any fault") {
  CHECK(RunWithDisks([](loglets::Remains*) {}).why.empty());
  RunReport report =
      RunWithDisks([](auto* disk) { disk->tail = std::min(disk->tail, Offset(100)); });
  CHECK(report.rule == "durability");
  CHECK_THAT(report.why, Contains("on 0 of the 2 replicas that it needs"));
  report = RunWithDisks([](auto* disk) { disk->term = 0; });
  CHECK(report.rule == "durability");
  CHECK_THAT(report.why, Contains("had not stored term 1"));
}

TEST_CASE("Inspector: a seal or a vote that was answered before it was stored fails a run") {
  const auto run = [](const std::function<void(ReplicaKind*)>& change) {
    return RunWithRaft("1s swap to raft\n2s end", [&change] {
      ReplicaKind kind = loglets::raft::RaftReplicaKind();
      change(&kind);
      return kind;
    });
  };
  CHECK(run([](ReplicaKind*) {}).why.empty());
  CHECK_THAT(run([](ReplicaKind* kind) {
               kind->promise = [](const storage::StreamState&) { return env::Promise(); };
             }).why,
             Contains("before that was durable"));
  CHECK_THAT(run([](ReplicaKind* kind) {
               kind->salvage = [salvage = kind->salvage](const storage::StreamState& state) {
                 loglets::Remains remains = salvage(state);
                 remains.has_seal = false;
                 return remains;
               };
             }).why,
             Contains("had stored the seal"));
}

TEST_CASE("Inspector: no reader gets a record from one replica of two") {
  const Scenario pair =
      Parsed("log sequencer, on 1 2, 2/2, led by 1\nread 1 reader\n2s crash 2\n8s end");
  for (uint64_t seed = 1; seed <= 3; ++seed) CHECK(RunExperiment(pair, seed, {}).why.empty());
}

TEST_CASE("Inspector: a full replica with a hole does not hold up the repair on the others") {
  const std::string kind = GENERATE("sequencer", "ledger", "striped");
  const Scenario full = Parsed(absl::StrCat(
      "log ", kind, "\nwrite 2 writers, 100 B, 50/s\nread 1 reader\n1s disk 2 full\n",
      "4s crash 3 for 4s\n5s swap to ", kind, "\n30s end\nexpect delivery pause < 10s"));
  CHECK_THAT(RunExperiment(full, 1, {}).why, Catch::Equals(""));
}

// A registered type that behaves as `inner` does.
struct Wrapper : loglets::HostableKind {
  std::string name() const override { return inner->name(); }
  std::unique_ptr<storage::StreamState> NewStreamState(const std::string& kind) const override {
    return inner->NewStreamState(kind);
  }
  std::unique_ptr<loglets::KindHost> Host(loglets::HostContext context) override {
    return inner->Host(context);
  }
  std::vector<std::string> names() const override { return inner->names(); }
  std::vector<loglets::Remains> Salvage(const storage::StreamTable& streams,
                                        const LogletId& id) const override {
    return inner->Salvage(streams, id);
  }
  std::optional<LogletId> LogletOf(const storage::Stream& stream) const override {
    return inner->LogletOf(stream);
  }
  std::unique_ptr<loglets::HostableKind> inner;
};

// Its disks seem to lack all but the first records of the loglets with large batches.
struct Forgetter final : Wrapper {
  std::vector<loglets::Remains> Salvage(const storage::StreamTable& streams,
                                        const LogletId& id) const override {
    std::vector<loglets::Remains> all = inner->Salvage(streams, id);
    for (loglets::Remains& each : all) {
      if (streams.Find(each.stream)->StoredBytes() > (1 << 20)) each.tail = Offset(1);
    }
    return all;
  }
};

template <typename Kind>
RunOptions Wrapping(const std::string& name) {
  RunOptions options;
  options.kinds.hosted = [name] {
    auto kinds = server::HostableKinds();
    for (auto& kind : kinds) {
      if (kind->name() != name) continue;
      auto wrapper = std::make_unique<Kind>();
      wrapper->inner = std::move(kind);
      kind = std::move(wrapper);
    }
    return kinds;
  };
  return options;
}

TEST_CASE("Inspector: a body that too few disks of its stripe hold fails a run") {
  const Scenario striped = Parsed("log striped\nwrite 1 writer, 64 KiB, 1 outstanding\n1s end");
  CHECK(RunExperiment(striped, 1, {}).why.empty());
  const RunReport report = RunExperiment(striped, 1, Wrapping<Forgetter>("sequencer"));
  CHECK(report.rule == "durability");
  CHECK_THAT(report.why, Contains("of stripe "));
}

TEST_CASE("Inspector: replicas with different records fail a run that no client has faulted") {
  uint64_t disks = 0;
  const RunReport report = RunWithDisks([&disks](loglets::Remains* disk) {
    disk->to_batch = [to_batch = disk->to_batch, number = ++disks](const storage::Entry& entry) {
      std::optional<loglets::StoredBatch> stored = to_batch(entry);
      if (stored) stored->batch.header.writer = WriterId(number);
      return stored;
    };
  });
  CHECK(report.rule == "agreement");
  CHECK_THAT(report.why, Contains("nodes 1 and 2 have different records at offset 0"));
}

TEST_CASE("Inspector: a follower that never catches up fails a run") {
  const RunReport report = RunWithRaft("200ms disk 3 full for 3s\n4s end", [] {
    loglets::raft::RaftOptions options;
    options.flow.retry = options.flow.full_retry = std::chrono::hours(1);
    return loglets::raft::RaftReplicaKind(options);
  });
  CHECK(report.rule == "catch-up");
  CHECK_THAT(report.why, Contains("node 3 stays at offset"));
}

// A registered type whose nodes all claim to lead.
struct Usurper final : Wrapper {
  std::unique_ptr<loglets::KindHost> Host(loglets::HostContext context) override {
    context.env.inspector()->Agree("the leader", context.env.ProcessName());
    return inner->Host(context);
  }
};

TEST_CASE("Inspector: two values for one subject fail a run") {
  const RunReport report = RunExperiment(Parsed("1s end"), 1, Wrapping<Usurper>("paxos"));
  CHECK(report.rule == "agreement");
  CHECK_THAT(report.why, Catch::Matches("the leader is n., but it was n."));
}

// After a restart, its node gives two values for a subject whose basis `basis` makes of its loglet.
struct Wobbler final : Wrapper {
  static inline std::function<env::Inspector::Basis(const LogletId&)> basis;
  std::unique_ptr<loglets::KindHost> Host(loglets::HostContext context) override {
    for (const auto& [number, stream] : context.journal.streams().streams()) {
      const std::optional<LogletId> id = LogletOf(*stream);
      if (!id || context.env.ProcessName() != "n2") continue;
      for (const char* value : {"a", "b"}) context.env.inspector()->Agree("it", value, basis(*id));
    }
    return inner->Host(context);
  }
};

TEST_CASE("Inspector: a damaged disk excuses only the votes that it held") {
  using Term = env::Inspector::Term;
  using Slot = env::Inspector::RegisterVersion;
  std::string fault = GENERATE("500ms disk 3 rots", "500ms disk 3 truncated");
  const auto excuses = [&fault](const auto& basis) {
    Wobbler::basis = basis;
    const Scenario run = Parsed("log raft, led by 1\n" + fault + "\n1s crash 2 for 10ms\n3s end");
    const RunReport report = RunExperiment(run, 1, Wrapping<Wobbler>("raft"));
    CHECK((report.why.empty() || report.why == "it is b, but it was a"));
    return report.why.empty();
  };
  CHECK(excuses([](const LogletId& id) { return Term{id, 1}; }));
  CHECK_FALSE(excuses([](const LogletId& id) { return Term{id, 2}; }));
  CHECK_FALSE(excuses([](const LogletId& id) { return Term{loglets::PartOf(id, 1), 1}; }));
  CHECK(excuses([](const LogletId& id) { return Slot{id.log, 1}; }));
  CHECK_FALSE(excuses([](const LogletId& id) { return Slot{id.log, 9}; }));
  CHECK(excuses([](const LogletId&) { return NodeId(3); }));
  CHECK_FALSE(excuses([](const LogletId&) { return NodeId(1); }));
  CHECK(excuses([](const LogletId&) { return std::monostate(); }));
  fault = "";
  CHECK_FALSE(excuses([](const LogletId&) { return std::monostate(); }));
}

TEST_CASE("Swaps: a backlog at the nodes drains on slow disks") {
  const Scenario rivals = Parsed(
      "mode checking\nlog striped\ndisks 100us..20ms\nrun mixed, 2 clients\n"
      "certificates optional\n500ms swap to any\n3s secure\n5s end");
  for (uint64_t seed = 1; seed <= 6; ++seed) CHECK(RunExperiment(rivals, seed, {}).why.empty());
}

TEST_CASE("Inspector: a clone need not know what its original has promised since the copy") {
  const scenario::Scenario cloned = Parsed(
      "run mixed, 2 clients, 15 % load\nmode checking\n500ms disk 1 cloned\n3.5s swap to "
      "sequencer\n4.9s end\n");
  CHECK_THAT(RunExperiment(cloned, GENERATE(1, 2, 3), {}).why, Catch::Equals(""));
}

TEST_CASE("Built-in simulations: all of a cluster vary, and merged ones keep their names") {
  for (const SimScenario& each : SimScenarios()) {
    if (each.text.empty()) continue;
    CHECK_FALSE(Parsed(each.text).vary.empty());
    CHECK_FALSE(Parsed(each.text).Measures());
  }
  for (const char* name : {"quorum-lossy", "cluster-lossy", "cluster-kinds", "cluster-kinds-disks",
                           "cluster-certificates"})
    CHECK(FindSimScenario(name) != nullptr);
}

}  // namespace
}  // namespace vlog::testing::inspector_test

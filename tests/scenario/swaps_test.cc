// What a planned swap keeps, the return of a preferred leader, and the two answers to a seal.
#include <catch2/catch.hpp>

#include "backup/recover.h"
#include "client/cluster_admin.h"
#include "client/rebalance.h"
#include "client/swap.h"
#include "scenario/lifecycle.h"
#include "sim/runner/experiment.h"
#include "sim/scenario/parse.h"
#include "virtuallog/preferred_leader_core.h"

namespace vlog::testing::swaps_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using Numbers = std::vector<uint64_t>;

constexpr std::array<const char*, 6> kTypes = {"sequencer", "raft", "paxos",
                                               "ledger",    "isr",  "striped"};

client::NewLog Named(const std::string& kind, const Numbers& nodes, uint64_t leader = 0) {
  client::NewLog made = lifecycle::OfKind(kind);
  for (const uint64_t node : nodes) made.placement.nodes.emplace_back(node);
  made.placement.sequencer = NodeId(leader);
  return made;
}

// It begins on these nodes, and its policy names none.
client::NewLog Unnamed(const std::string& kind, const Numbers& nodes, uint64_t leader) {
  client::NewLog made = Named(kind, nodes, leader);
  made.policy = loglets::Policy();
  return made;
}

struct Scene : OperatorWorld {
  Scene(uint64_t count, client::NewLog made) : OperatorWorld(1, count, std::move(made)) {
    Append();
  }

  uint64_t Leader() {
    const client::ClusterView view = user.Run(client::Look(*user.cluster, {}));
    const client::LogView& only = view.logs.at(0);
    const loglets::Needs& needs = only.open_segment()->needs;
    if (!needs.all_of.empty()) return needs.leader().value();
    return client::HealthOf(view, only).leader.value_or(NodeId()).value();
  }
  Numbers Replicas() {
    const loglets::Needs needs = OpenNeeds();
    Numbers numbers;
    for (const NodeId node : client::NodesWithCopies(needs.groups()[0]))
      numbers.push_back(node.value());
    std::ranges::sort(numbers);
    return numbers;
  }
  virtuallog::Chain Chain() { return *user.Run(log->ReadChain()).value(); }
  uint64_t First() { return Chain().policy().candidates.at(0).value(); }
  size_t Returns() {
    size_t count = 0;
    const std::string text = nodes.log();
    for (size_t at = 0; (at = text.find("returned the log", at)) != std::string::npos; ++at)
      ++count;
    return count;
  }

  void Swap(virtuallog::ReconfigureRequest request) {
    const Status swapped = user.Run(log->Reconfigure(std::move(request)));
    REQUIRE(swapped == absl::OkStatus());
    Append();
  }
  // As `vlog reconfigure` does it.
  void PlanAndSwap(virtuallog::ReconfigureRequest request) {
    auto plan = user.Run(client::PlanSwap(*user.cluster, "a", {std::move(request)}));
    REQUIRE(plan.status() == absl::OkStatus());
    REQUIRE(plan->refusals.empty());
    Swap(plan->request);
  }
  void Restart(uint64_t node, Duration down = seconds(2)) {
    nodes.Kill(node);
    Append();
    nodes.RunFor(down);
    nodes.Start(node);
    nodes.RunFor(seconds(1));
  }
  // The whole seconds until `node` leads, or 100.
  int SecondsUntilLedBy(uint64_t node) {
    int waited = 0;
    for (; waited < 100 && Leader() != node; ++waited) nodes.RunFor(seconds(1));
    return waited;
  }
};

TEST_CASE("Swaps: every pair of types keeps the leader and the replicas") {
  const bool planned_first = GENERATE(false, true);
  Scene scene(7, GENERATE(Unnamed("sequencer", {4, 6, 7}, 7), Unnamed("raft", {2, 3, 5, 6, 7}, 6)));
  const Numbers replicas = scene.Replicas();
  const uint64_t leader = scene.Leader();
  for (const char* from : kTypes) {
    for (const char* to : kTypes) {
      for (const char* kind : {from, to}) {
        CAPTURE(planned_first, from, to, kind);
        const virtuallog::ReconfigureRequest request{.kind = kind, .allow_fewer_copies = true};
        if (planned_first && replicas.size() == 3) {
          scene.PlanAndSwap(request);
        } else {
          scene.Swap(request);
        }
        REQUIRE(scene.Replicas() == replicas);
        REQUIRE(scene.Leader() == leader);
      }
    }
  }
  scene.CheckAll();
}

TEST_CASE("Swaps: an elected leader stays") {
  Scene scene(3, Unnamed(GENERATE("raft", "paxos"), {1, 2, 3}, 1));
  scene.Restart(1);
  const uint64_t elected = scene.Leader();
  REQUIRE(elected > 1);
  const virtuallog::ReconfigureRequest request{.kind = GENERATE(from_range(kTypes))};
  GENERATE(false, true) ? scene.PlanAndSwap(request) : scene.Swap(request);
  CHECK(scene.Leader() == elected);
}

TEST_CASE("Swaps: the stripes keep their nodes and leaders") {
  Scene scene(7, lifecycle::OfKind("striped"));
  const auto layout = [&scene] {
    std::vector<std::set<NodeId>> parts;
    for (const loglets::Needs& part : scene.OpenNeeds().parts) {
      const std::vector<NodeId> nodes = client::NodesWithCopies(part);
      parts.emplace_back(nodes.begin(), nodes.end());
      parts.push_back({part.leader()});
    }
    return parts;
  };
  const auto before = layout();
  scene.Swap({});
  CHECK(layout() == before);
  scene.PlanAndSwap({});
  CHECK(layout() == before);
}

TEST_CASE("Swaps: a hint never makes a swap fail") {
  Scene scene(5, Unnamed("sequencer", {1, 2, 3}, 3));
  SECTION("the leader is down") {
    scene.nodes.Kill(3);
    scene.Swap({.kind = GENERATE(from_range(kTypes))});
    CHECK(scene.Leader() != 3);
    CHECK(scene.Replicas().size() == 3);
  }
  SECTION("the named leader has no replica") {
    scene.Swap({.kind = GENERATE(from_range(kTypes)), .placement = {.sequencer = NodeId(5)}});
    CHECK(scene.Leader() == 5);
    CHECK(scene.Replicas().size() == 3);
  }
  SECTION("the leader gets a role that cannot lead, and a learner joins") {
    scene.Swap({.kind = "paxos", .placement = {.options = "acceptors=3 learners=5"}});
    CHECK(scene.Leader() == 1);
    CHECK(scene.Replicas() == Numbers{1, 2, 3, 5});
  }
  SECTION("all replicas become acceptors") {
    scene.Swap({.kind = "paxos", .placement = {.options = "acceptors=1,2,3"}});
    CHECK(scene.Leader() > 3);
  }
  SECTION("the quorum needs more replicas") {
    scene.Swap({.kind = GENERATE("raft", "ledger"), .placement = {.write_quorum = 3}});
    CHECK(scene.Leader() == 3);
    CHECK(scene.OpenNeeds().acknowledging() == 3);
  }
}

TEST_CASE("Swaps: roles that do not fit the present replicas get other ones") {
  const std::string text = GENERATE("log raft, on 3 4 5, 2/3\n1s swap to paxos, learners 1 3",
                                    "log sequencer, on 1 2, 2/2\n1s swap to paxos, acceptors 1 3");
  const auto scenario =
      scenario::ParseScenario("nodes 5\n" + text + "\n2s end\nexpect paxos is open", "a.vlog");
  const RunReport report = RunExperiment(scenario.value(), 1, RunOptions());
  INFO(report.why);
  CHECK(report.ok());
}

TEST_CASE("Swaps: fewer replicas keep the leader") {
  Scene scene(5, Unnamed(GENERATE("sequencer", "raft", "isr"), {1, 2, 3, 4, 5}, 5));
  const client::Replication fewer{.replicas = 3, .allow_fewer_copies = true};
  REQUIRE(scene.user.Run(client::SetReplication(scene.user.cluster.get(), "a", fewer)).ok());
  CHECK(scene.Replicas() == Numbers{1, 2, 5});
  CHECK(scene.Leader() == 5);
}

TEST_CASE("Swaps: the simulator checks what a scenario's swaps keep") {
  const std::string text =
      std::string("nodes 7\nlog sequencer, on 4 6 7, led by 7\nwrite 2 writers, 50/s\n") +
      GENERATE("", "certificates required\n") +
      "every 200ms swap to raft striped paxos isr ledger sequencer\n2s end\nexpect swaps >= 6";
  const RunReport report =
      RunExperiment(scenario::ParseScenario(text, "a.vlog").value(), 1, RunOptions());
  INFO(report.why);
  CHECK(report.ok());
}

TEST_CASE("Preferred leader: it returns once, also after its replica was replaced") {
  const std::string kind = GENERATE("sequencer", "raft", "paxos", "isr");
  const uint64_t nodes = GENERATE(3, 5);
  const Duration down = GENERATE(seconds(2), seconds(30));
  CAPTURE(kind, nodes, down);
  Scene scene(nodes, Named(kind, {2, 1, 3}));
  REQUIRE(scene.Leader() == 2);
  scene.Restart(2, down);
  REQUIRE(scene.Leader() != 2);
  const int waited = scene.SecondsUntilLedBy(2);
  CHECK((waited >= 8 && waited < 30));
  scene.Append();
  const SegmentIndex last = scene.Chain().last().index;
  scene.nodes.RunFor(seconds(200));
  CHECK(scene.Chain().last().index == last);
  CHECK(scene.Replicas() == Numbers{1, 2, 3});
  CHECK(scene.Returns() == 1);
  CHECK(scene.First() == 2);
  scene.CheckAll();
}

TEST_CASE("Preferred leader: swaps and trims in between do not make the log forget it") {
  Scene scene(3, Named(GENERATE("sequencer", "raft"), {1, 2, 3}));
  scene.Restart(1);
  scene.Swap({.kind = "paxos"});
  scene.PlanAndSwap({.kind = "sequencer"});
  scene.PlanAndSwap({});
  REQUIRE(scene.user.Run(scene.log->Trim(Lsn(scene.acknowledged.size()))).ok());
  REQUIRE(scene.Leader() != 1);
  CHECK(scene.SecondsUntilLedBy(1) < 30);
}

TEST_CASE("Preferred leader: a flapping node waits longer each time") {
  Scene scene(3, Named(GENERATE("sequencer", "raft"), {1, 2, 3}));
  for (const int patience : {10, 20, 40}) {
    scene.Restart(1);
    REQUIRE(scene.user.Run(scene.log->Trim(Lsn(scene.acknowledged.size()))).ok());
    const int waited = scene.SecondsUntilLedBy(1);
    CHECK((waited >= patience - 2 && waited <= patience + 5));
  }
  CHECK(scene.Returns() == 3);
}

TEST_CASE("Preferred leader: it waits until all replicas are healthy and connected") {
  Scene scene(3, Named(GENERATE("sequencer", "raft"), {1, 2, 3}));
  scene.Restart(1);
  const uint64_t follower = 5 - scene.Leader();
  const std::string host = NodeWorld::Host(follower);
  const std::string fault = GENERATE("down", "cut", "full");
  CAPTURE(fault);
  if (fault == "down") scene.nodes.Kill(follower);
  if (fault == "cut") scene.nodes.fabric.Cut(host, "n1");
  if (fault == "full") scene.nodes.image(follower).SetCapacity(scene.nodes.image(follower).used());
  for (int i = 0; i < 20; ++i)
    REQUIRE(scene.user.Run(scene.appender->Append(std::string(300'000, 'x'))).ok());
  scene.nodes.RunFor(seconds(60));
  CHECK(scene.Returns() == 0);
  if (fault == "down") scene.nodes.Start(follower);
  scene.nodes.fabric.HealAll();
  scene.nodes.image(follower).SetCapacity(uint64_t{1} << 40);
  CHECK(scene.SecondsUntilLedBy(1) < 100);
}

TEST_CASE("Preferred leader: a link that keeps breaking restarts the wait") {
  Scene scene(3, Named("sequencer", {1, 2, 3}));
  scene.Restart(1);
  for (int i = 0; i < 15; ++i) {
    scene.nodes.fabric.Cut("n3", "n1");
    scene.nodes.RunFor(seconds(3));
    scene.nodes.fabric.HealAll();
    scene.nodes.RunFor(seconds(1));
  }
  CHECK(scene.Returns() == 0);
}

TEST_CASE("Preferred leader: with strict zones it replaces a node of its own zone") {
  loglets::Needs needs;
  for (const uint64_t node : {2, 3, 4}) needs.some_of.push_back({NodeId(node), {}, {}});
  const loglets::Zones zones{
      {NodeId(1), "a"}, {NodeId(2), "a"}, {NodeId(3), "b"}, {NodeId(4), "c"}};
  const loglets::Policy policy{
      .copies = 3, .candidates = {NodeId(1), NodeId(2), NodeId(3)}, .strict_zones = true};
  CHECK(virtuallog::NodesForReturn(policy, needs, zones) ==
        std::vector{NodeId(1), NodeId(3), NodeId(4)});
}

TEST_CASE("Preferred leader: a learner may be it, and a drain follows the order") {
  client::NewLog learner = Named("paxos", {3, 1, 2, 4});
  learner.placement.options = "learners=3";
  CHECK(Scene(4, learner).Leader() == 3);
  Scene scene(4, Named("sequencer", {2, 3, 1}));
  REQUIRE(scene.user.Run(client::DrainNode(scene.user.cluster.get(), 2)).ok());
  CHECK(scene.Leader() == 3);
}

TEST_CASE("Preferred leader: an operator's choice stays until it fails") {
  Scene scene(3, Named(GENERATE("sequencer", "raft"), {1, 2, 3}));
  const std::string by = GENERATE("request", "call", "policy");
  CAPTURE(by);
  virtuallog::ReconfigureRequest request{.placement = {.sequencer = NodeId(3)}};
  if (by == "policy") request.policy = scene.Chain().policy();
  if (by == "call") {
    const client::Replication led{.leader = 3};
    REQUIRE(scene.user.Run(client::SetReplication(scene.user.cluster.get(), "a", led)).ok());
  } else {
    scene.Swap(request);
  }
  const uint64_t first = by == "policy" ? 1 : 3;
  CHECK(scene.First() == first);
  scene.Restart(2);
  scene.nodes.RunFor(seconds(100));
  CHECK(scene.Leader() == 3);
  CHECK(scene.Returns() == 0);
  scene.Restart(3);
  CHECK(scene.SecondsUntilLedBy(first) < 30);
}

TEST_CASE("Preferred leader: some logs have none") {
  client::NewLog acceptor = Named("paxos", {1, 2, 3});
  acceptor.placement.options = "acceptors=1";
  Scene scene(3, GENERATE_COPY(Unnamed("sequencer", {1, 2, 3}, 1), Named("striped", {1, 2, 3}),
                               client::NewLog(acceptor)));
  scene.Restart(scene.Leader());
  const SegmentIndex last = scene.Chain().last().index;
  scene.nodes.RunFor(seconds(100));
  CHECK(scene.Chain().last().index == last);
  CHECK(scene.nodes.log().find("preferred") == std::string::npos);
}

TEST_CASE("Preferred leader: a rebalance follows the order of the named nodes") {
  Scene scene(3, Named(GENERATE("sequencer", "raft"), {1, 2, 3}, 2));
  CHECK(scene.First() == 2);
  scene.PlanAndSwap({.placement = {{NodeId(3), NodeId(2), NodeId(1)}}});
  REQUIRE(scene.Leader() == 2);
  for (const size_t moves : {1, 0}) {
    const auto result = scene.user.Run(client::Rebalance(scene.user.cluster.get(), false, Ignore));
    CHECK(result.value().plan.moves.size() == moves);
    CHECK(scene.Leader() == 3);
  }
}

// A swap of a log across regions, between the early answer to its seal and the full one.
struct HalfSealed : Scene {
  explicit HalfSealed(const std::string& kind)
      : Scene(3, Unnamed(kind, {1, 2, 3}, 1)), initiator(nodes, "initiator") {
    nodes.fabric.SetDelay(milliseconds(30), milliseconds(30));
    for (const auto& [from, to] : {std::pair("n1", "initiator"), std::pair("initiator", "n1")})
      nodes.fabric.SetDelay(from, to, milliseconds(1), milliseconds(1));
    nodes.RunFor(seconds(20));
    for (int i = 0; i < 3; ++i) Append();
    // An answer that did not wait for the leader's disk would overtake it.
    nodes.image(1).SetLatency(milliseconds(5), milliseconds(5));
    initiator.Connect(1);
    virtuallog::SharedLog* own = initiator.Run(initiator.cluster->OpenLog("a")).value();
    swapped = StartTask(*initiator.env, own->Reconfigure({.kind = "sequencer", .times = &times}));
    REQUIRE(nodes.RunUntil([this] { return times.sealed > times.prepared; }));
  }
  bool HasRecordedSeal(uint64_t node) {
    return std::ranges::any_of(nodes.node(node)->status().loglets, [](const auto& each) {
      return each.loglet.id.segment == SegmentIndex(0) && each.loglet.sealed;
    });
  }
  Status AwaitSwap() {
    REQUIRE(nodes.RunUntil([this] { return swapped->has_value(); }));
    return swapped->value_or(absl::InternalError("unfinished"));
  }

  virtuallog::ReconfigureTimes times;
  Person initiator;
  Outcome<Status> swapped;
};

TEST_CASE("Early seal: the leader has recorded it, and a finished swap has waited for all") {
  HalfSealed scene(GENERATE("raft", "paxos"));
  CHECK(scene.HasRecordedSeal(1));
  CHECK_FALSE(scene.HasRecordedSeal(2));
  // Node 3 is needed neither for the seal nor for the chain.
  scene.nodes.world.Pause(scene.nodes.env(3).life(), scene.nodes.world.now() + milliseconds(120));
  CHECK(scene.AwaitSwap() == absl::OkStatus());
  CHECK(scene.HasRecordedSeal(3));
}

TEST_CASE("Early seal: a failed second answer does not fail the swap") {
  HalfSealed scene(GENERATE("raft", "paxos"));
  scene.nodes.world.Pause(scene.nodes.env(3).life(), scene.nodes.world.now() + seconds(1));
  REQUIRE(scene.nodes.RunUntil([&scene] { return scene.times.written > scene.times.sealed; }));
  REQUIRE_FALSE(scene.swapped->has_value());
  scene.nodes.fabric.Isolate({"initiator"});
  CHECK(scene.AwaitSwap() == absl::OkStatus());
}

TEST_CASE("Race 56: the log goes on after a crash between the two answers") {
  HalfSealed scene(GENERATE("raft", "paxos"));
  const int crashes = GENERATE(1, 2, 3);
  if ((crashes & 1) != 0) scene.nodes.Crash(1);
  if ((crashes & 2) != 0) scene.initiator.env->Crash();
  scene.Append();
  scene.CheckAll();
}

TEST_CASE("Race 56: a lone disk has every record, or says that it cannot prove the end") {
  HalfSealed scene(GENERATE("raft", "paxos"));
  const uint64_t survivor = GENERATE(1, 2);
  const Duration later = GENERATE(milliseconds(0), milliseconds(20), milliseconds(40));
  CAPTURE(survivor, later);
  // The chain's write may still reach the followers, but nothing from the leader does.
  scene.nodes.Crash(1);
  scene.nodes.RunFor(later);
  scene.initiator.env->Crash();
  for (const uint64_t node : {2, 3}) scene.nodes.Crash(node);
  Person rescuer(scene.nodes, "rescuer");
  env::SimEnv disk(scene.nodes.world, scene.nodes.image(survivor), "rescuer");
  std::string told;
  Lsn end;
  const auto tell = [&](const backup::SavedLog& log) {
    told += backup::DescribeRanges(log);
    end = log.records.end;
  };
  const auto warn = [&told](const std::string& line) { told += line; };
  const bool complete =
      rescuer.Run(backup::Recover(rescuer.env.get(), {&disk}, tell, warn)).value();
  disk.Crash();
  CAPTURE(told);
  if (complete || survivor == 1) CHECK(end == Lsn(scene.acknowledged.size()));
  if (!complete) CHECK_FALSE(told.empty());
}

}  // namespace
}  // namespace vlog::testing::swaps_test

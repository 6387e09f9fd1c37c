// The failover guarantees of docs/concepts/guarantees.md. All times are simulated.
#include <cstdlib>
#include <list>

#include "scenario/full_size.h"
#include "scenario/loaded_world.h"
#include "smr/replica.h"

namespace vlog::testing::detector_test {
namespace {

using namespace lifecycle;  // NOLINT(google-build-using-namespace)
using namespace loaded;     // NOLINT(google-build-using-namespace)
using std::chrono::milliseconds;
using std::chrono::seconds;

std::set<NodeId> Leaders(OperatorWorld& world) {
  const client::LogHealth health = [&] {
    const client::ClusterView view = View(world);
    return client::HealthOf(view, view.logs.at(0));
  }();
  std::set<NodeId> nodes;
  if (health.leader) nodes.insert(*health.leader);
  for (const loglets::NodeLife& each : health.sequencers) nodes.insert(each.node);
  return nodes;
}

void Freeze(OperatorWorld& world, uint64_t node, Duration time) {
  world.nodes.world.Pause(world.nodes.env(node).life(), world.nodes.world.now() + time);
}

// Two writers, so that neither owns a ledger.
struct Active : OperatorWorld {
  Active(const std::string& kind, uint64_t count) : OperatorWorld(1, count, OfKind(kind)) {
    for (const char* host : {"w1", "w2"}) writers.emplace_back(nodes, host).goes_on = false;
  }
  void Write(
      Duration time, const std::function<void()>& each_100ms = [] {}) {
    for (const Instant end = nodes.world.now() + time; nodes.world.now() < end;) {
      each_100ms();
      for (Writer& each : writers) each.Keep(1, 100);
      nodes.RunFor(milliseconds(100));
    }
  }
  std::list<Writer> writers;
};

TEST_CASE("Detector: no node without a replica delays a failover") {
  const std::string kind = GENERATE(Kinds());
  const std::string fault = GENERATE("1s lose 15 % at 4", "1s slow 4 by 300ms", "1s disk 4 hangs",
                                     "every 1s pause 4 for 800ms");
  const RunReport report =
      Passes(kind + ", on 1 2 3", "nodes 5\nwrite 2 writers, 20000 B, 10/s\nwarmup 7s\n" + fault +
                                      "\n8s pause leader\n10s end\nexpect pause < 1s");
  if (fault.starts_with("1s lose")) CHECK(report.faults.at("retransmission").fired > 100);
}

TEST_CASE("Detector: no replica outside the healthy quorum delays a failover") {
  // An in-sync set, and a stripe of three replicas, would need the second node.
  const std::string kind = GENERATE("sequencer", "raft", "paxos", "ledger");
  const std::string fault =
      GENERATE("1s lose 15 % at 2", "1s slow 2 by 300ms", "6s disk 2 slow by 1s");
  Passes(kind + ", on 1 2 3 4 5", "nodes 5\nwrite 2 writers, 100 B, 20/s\nwarmup 7s\n" + fault +
                                      "\n8s pause leader\n10s end\nexpect pause < 1s");
}

TEST_CASE("Detector: earlier pauses of the leader or a follower do not delay a failover") {
  const std::string kind = GENERATE(Kinds());
  const std::string fault =
      GENERATE("2s pause 3 for 700ms", "1s pause 1 for 140ms\n2s pause 1 for 140ms");
  Passes(kind, "write 2 writers, 100 B, 50/s\nwarmup 2800ms\n" + fault +
                   "\n3s crash leader\n5s end\nexpect pause < 500ms");
}

TEST_CASE("Detector: a delay or a backlog that has passed does not delay a failover") {
  const std::string kind = GENERATE("sequencer", "raft", "paxos");
  const std::string fault =
      GENERATE("1s pause 2 for 850ms\n3s pause 2 for 850ms\n5s pause 2 for 850ms",
               "1s throttle 0.3 MB/s for 3s");
  Passes(kind, "write 2 writers, 20000 B, 10/s\nwarmup 7s\n" + fault +
                   "\n8s pause leader\n10s end\nexpect pause < 1s");
}

TEST_CASE("Detector: neither an earlier failover nor an idle node keeps a slow leader") {
  const std::string kind = GENERATE("sequencer", "raft");
  const std::string rest = "\nwrite 2 writers, 100 B, 20/s\nwarmup 35s\n38s end\nexpect p50 < 20ms";
  Passes(kind, "1s pause 1 for 140ms\n2s pause 1 for 140ms\n3s pause 1 for 1s\n20s lose 15 % at " +
                   std::string(GENERATE("2", "3")) + rest);
  Passes(kind + ", on 1 2 3", "nodes 4\nevery 1s slow 1 | 2 3 by 70ms for 800ms" + rest);
}

TEST_CASE("Detector: a slow leader is replaced within 15 s, and the status names it alone") {
  const std::string kind = GENERATE(Kinds());
  const std::string fault = GENERATE("pauses", "loss", "disk");
  CAPTURE(kind, fault);
  Active world(kind, 3);
  world.Write(seconds(1));
  REQUIRE(Leaders(world).contains(NodeId(1)));
  if (fault == "loss") world.nodes.fabric.SetPacketLoss("n1", 0.15);
  if (fault == "disk") world.nodes.image(1).SetLatency(milliseconds(70), milliseconds(70));
  world.Write(seconds(14), [&] {
    if (fault == "pauses") Freeze(world, 1, milliseconds(80));
  });
  CHECK_THAT(world.nodes.node(1)->status().load.problem, Catch::Contains("much slower"));
  for (uint64_t node : {2, 3}) CHECK(world.nodes.node(node)->status().load.problem.empty());
  CHECK_FALSE(Leaders(world).contains(NodeId(1)));

  world.nodes.fabric.SetPacketLoss("n1", 0);
  world.nodes.image(1).SetLatency(milliseconds(1), milliseconds(1));
  world.Write(seconds(14));
  CHECK(world.nodes.node(1)->status().load.problem.empty());
}

TEST_CASE("Detector: a node that was slow before it led is not taken to be overloaded") {
  Passes("sequencer",
         "write 2 writers, 100 B, 20/s\n1s lose 8 % at 2\n5s swap to sequencer, led by 2\nwarmup "
         "22s\n25s end\nexpect p99 < 20ms");
}

TEST_CASE("Detector: a later pause of the old leader does not keep a slow successor") {
  Passes("sequencer",
         "write 2 writers, 100 B, 10/s\n1s pause 1 for 1s\n4s lose 15 % at 2\n8s pause 1 for 80ms\n"
         "warmup 22s\n25s end\nexpect p50 < 20ms");
}

TEST_CASE("Detector: a leader that is only far away stays") {
  Active world(GENERATE("sequencer", "raft"), 3);
  world.nodes.fabric.AddDelay("n1", "", milliseconds(50));
  world.Write(seconds(20), [&] { REQUIRE_FALSE(world.nodes.node(1)->status().load.impaired); });
  CHECK(Leaders(world) == std::set{NodeId(1)});
}

TEST_CASE("Detector: slowness that follows the leadership costs one failover") {
  const std::string kind = GENERATE("sequencer", "raft", "paxos", "ledger", "isr");
  const std::string load = GENERATE("pauses", "pauses and loss", "a stall, then pauses");
  const bool loses = load.ends_with("loss");
  CAPTURE(kind, load);
  Active world(kind, 5);
  if (load.starts_with("a stall")) {
    // This causes the failover before any delay has recurred.
    Freeze(world, 1, milliseconds(500));
    world.Write(milliseconds(500));
  }
  uint64_t leader = 1;
  int moves = 0;
  bool was_late = false;  // node 1, by its own report
  for (int second = 0; second < 70; ++second) {
    world.nodes.fabric.SetPacketLoss(NodeWorld::Host(leader), loses ? 0.05 : 0);
    world.Write(seconds(1), [&] {
      const rpc::Detector& detector = world.nodes.node(1)->peers().health().detector();
      was_late = was_late || detector.Of(NodeId(1)).lag() > RoundTrip::kUsualLoad;
      Freeze(world, leader, milliseconds(80));
    });
    world.nodes.fabric.SetPacketLoss(NodeWorld::Host(leader), 0);
    for (NodeId now : Leaders(world))
      moves += std::exchange(leader, now.value()) != now.value() ? 1 : 0;
  }
  std::string reasons;
  const auto chain = world.user.Run(world.log->ReadChain()).value();
  for (const virtuallog::Segment& each : chain->segments())
    reasons += each.made.reason + " by " + each.made.who + "\n";
  INFO(reasons);
  // If a writer claims the ledger and loses it, any node may lead afterwards.
  const size_t first = reasons.find("fail-over");
  const bool claimed = reasons.find("claimed by a writer") != std::string::npos;
  // The one second of pauses after a stall can be too short for node 1 to measure them. The
  // slowness then begins with its successor.
  const bool began_later = load.starts_with("a stall") && !was_late;
  // So may any node after an in-sync set has sealed itself because a retransmission took too long.
  const bool lagged = kind == "isr" && loses && reasons.find("sealed without") != std::string::npos;
  CHECK((moves == 1 || (moves == 2 && began_later) ||
         (moves == 2 && (claimed || lagged) && first == reasons.rfind("fail-over"))));
}

TEST_CASE("Detector: full links cost at most one failover in a minute") {
  const std::string kind = GENERATE("sequencer", "ledger", "isr", "striped");
  Passes(kind,
         "links 1 MB/s\nbatches 64 KiB\nwrite 4 writers, 20000 B, 10 outstanding\n60s end\n"
         "expect no failed appends\nexpect segments <= " +
             std::string(kind == "isr" ? "3" : "2"));
}

TEST_CASE("Detector: the records of an election do not make the new leader seem slow before it") {
  // A second failover would delay an append by 200 ms more.
  const std::string load =
      GENERATE("50 kB, 3/s\nexpect max < 250ms", "200 kB, 1/s\nexpect max < 700ms");
  const uint64_t seed = GENERATE(1, 2, 3);
  CAPTURE(load, seed);
  StatusOr<scenario::Scenario> parsed = scenario::ParseScenario(
      "nodes 5\nlog paxos, acceptors 1 2 3, learners 4 5\nlinks 1 MB/s\n"
      "warmup 18s\n30s end\nwrite 4 writers, " +
          load,
      "a.vlog");
  const RunReport report = RunExperiment(parsed.value(), seed, RunOptions());
  INFO(report.rule << ": " << report.why);
  CHECK(report.ok());
}

TEST_CASE("Detector: a wait for the CPU is no distance, so a busy leader goes on batching") {
  CHECK(Passes("sequencer", "cpu 1ms\nwrite 70 writers, 60 B, 70 outstanding\nwarmup 5s\n10s end")
            .figures.writes()
            .all.rate() > 350);
}

TEST_CASE("Detector: one other disk shows that the leader's is slow") {
  Passes("sequencer, on 1 2, 2/2",
         "write 2 writers, 100 B, 20/s\n11s disk 1 slow by 100ms\nwarmup 26s\n28s end\nexpect p50 "
         "< 20ms");
}

TEST_CASE("Detector: a reader does not stay with a distant replica after a failure") {
  const std::string kind = GENERATE("sequencer", "paxos");
  Passes(kind,
         "write 2 writers, 100 B, 20/s\nread 4 readers\n1s slow 3 by 100ms\n4s kill 1 for "
         "1s\nwarmup 22s\n24s end\n"
         "expect delivery p99 < 50ms");
}

TEST_CASE("Detector: an election ends although the backlog takes many timeouts to move") {
  Passes(GENERATE("raft", "paxos"),
         "links 0.1 MB/s\nwrite 20 writers, 50000 B, 20 outstanding\n50s end\nexpect pause < 20s");
}

TEST_CASE("Detector: candidates on full links do not preempt each other after the leader's death",
          "[full-links]") {
  const uint64_t seed = GENERATE(1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12);
  const bool always = std::set<uint64_t>{2, 3, 4, 6}.contains(seed);
  if (!always && !AtFullSize()) return;
  CAPTURE(seed);
  Passes("paxos",
         "links 0.1 MB/s\nwrite 20 writers, 50000 B, 20 outstanding\n20s kill leader for 2s\n"
         "50s end\nexpect pause < 30s",
         seed);
}

TEST_CASE("Detector: an impaired node does not keep the others from electing a leader") {
  StatusOr<scenario::Scenario> parsed = scenario::ParseScenario(
      "log paxos, on 1 2 3\nwrite 1 writers, 2000 B, 50/s\nread 6 readers\nconnections own\ndelay "
      "40ms\n"
      "links 1 MB/s\n5s throttle 0.1 MB/s for 4s\n15s swap to raft\n30s end\nexpect swaps >= 1",
      "a.vlog");
  CHECK(RunExperiment(parsed.value(), GENERATE(5, 6, 7), RunOptions()).ok());
}

TEST_CASE("Detector: each valid timeout setting keeps connections and bounds the failover") {
  const std::string kind = GENERATE("sequencer", "raft", "paxos");
  const auto [ping, least, most] = GENERATE(table<int, int, int>(
      {{100, 300, 300}, {100, 200, 200}, {5, 10, 10}, {100, 2000, 9000}, {4000, 8000, 8000}}));
  CAPTURE(kind, ping, least, most);
  NodeWorld nodes(1, 3);
  nodes.SetSetting("timeouts-keep-alive", absl::StrCat(ping, "ms"));
  nodes.SetSetting("timeouts-suspect-min", absl::StrCat(least, "ms"));
  nodes.SetSetting("timeouts-suspect-max", absl::StrCat(most, "ms"));
  nodes.StartAll();
  REQUIRE(nodes.AwaitJoined());
  Person user(nodes, "user");
  user.Connect(2);
  virtuallog::SharedLog* log = user.Run(user.cluster->CreateLog("a", OfKind(kind))).value();
  const std::unique_ptr<virtuallog::Appender> appender = log->NewAppender();
  auto append = [&] { REQUIRE(user.Run(appender->Append(std::string("x"))).ok()); };
  auto connection = [&] { return user.cluster->nodes().peers().To(NodeId(1))->peer(); };
  append();
  const std::shared_ptr<const rpc::Peer> first = connection();
  nodes.RunFor(seconds(9));
  append();
  CHECK(connection() == first);
  CHECK(log->known_chain()->last().index == SegmentIndex(0));

  const Instant began = nodes.world.now();
  nodes.world.Pause(nodes.env(1).life(), began + seconds(100));
  append();
  // A client that has waited for long polls less often.
  CHECK(nodes.world.now() - began < milliseconds(least + least / 4 + 400));
  if (least > 300) CHECK(nodes.world.now() - began > milliseconds(least / 2));
}

struct NoState final : smr::SmallMachine {
  std::string Apply(const smr::Entry& /*entry*/) override { return ""; }
  std::string Save() const override { return ""; }
  Status Restore(std::string_view /*saved*/) override { return absl::OkStatus(); }
};

TEST_CASE("Detector: a client in an outage sends at most 20 requests a second, and then goes on") {
  const std::string kind = GENERATE(Kinds());
  const std::string outage = GENERATE("no successor", "no majority", "partition");
  CAPTURE(kind, outage);
  if (outage == "no successor" && kind == "raft") return;
  client::NewLog made = OfKind(kind);
  if (outage == "no successor")
    made.policy = loglets::Policy{.kind = kind, .copies = 3, .write_quorum = 3, .least_copies = 3};
  // The nodes' own requests are those of a run in which the client has gone.
  auto requests = [&](bool waits) {
    OperatorWorld world(1, 3, made);
    NoState machine;
    const std::unique_ptr<smr::Replica> replica =
        world.user.Run(smr::Replica::Start(*world.log, machine, {})).value();
    for (const char* host : {"n3", "n2"}) {
      if (outage == "partition") {
        for (const char* other : {"n1", "n2"})
          world.nodes.fabric.Refuse(host, other), world.nodes.fabric.Refuse(other, host);
      } else if (outage == "no majority" || host[1] == '3') {
        world.nodes.fabric.Isolate({host});
      }
    }
    const auto write = StartTask(*world.user.env, replica->Propose("x", Instant::Max()));
    const auto read = StartTask(*world.user.env, replica->Sync(Instant::Max()));
    world.nodes.RunFor(seconds(12));
    if (!waits) world.user.env->Crash();
    auto served = [&] {
      uint64_t sum = 0;
      for (uint64_t node : {1, 2, 3}) sum += world.nodes.node(node)->status().rpc.requests;
      return static_cast<int64_t>(sum);
    };
    int64_t count = -served();
    world.nodes.RunFor(seconds(10));
    count += served();
    CHECK_FALSE(write->has_value());
    world.nodes.fabric.HealAll();
    world.nodes.RunFor(seconds(5));
    if (waits)
      CHECK((write->value_or(absl::UnknownError("")).ok() &&
             read->value_or(absl::UnknownError("")).ok()));
    world.user.env->Crash();
    return count;
  };
  CHECK((requests(true) - requests(false)) / 10 <= 20);
}

TEST_CASE("Detector: a new chain ends the pause of a waiting writer") {
  client::NewLog made = OfKind("sequencer");
  made.policy = loglets::Policy{.kind = "sequencer", .copies = 3, .write_quorum = 3};
  made.placement.sequencer = NodeId(3);
  OperatorWorld world(GENERATE(1, 2, 3), 3, made);
  Writer writer(world.nodes, "writer");
  world.nodes.Kill(3);
  world.nodes.RunFor(seconds(5));
  writer.Keep(1, 10);
  world.nodes.RunFor(seconds(20));
  REQUIRE(writer.acked == 0);
  virtuallog::ReconfigureRequest request;
  request.placement.nodes = {NodeId(1), NodeId(2)};
  request.placement.write_quorum = 2;
  REQUIRE(world.user.Run(world.log->Reconfigure(request)).ok());
  world.nodes.RunFor(milliseconds(150));
  CHECK(writer.acked > 0);
}

}  // namespace
}  // namespace vlog::testing::detector_test

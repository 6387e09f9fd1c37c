// Every record has its replicas: 'vlog status --check' and the automatic repair.
#include <catch2/catch.hpp>
#include <functional>

#include "client/rehome.h"
#include "scenario/lifecycle.h"

namespace vlog::testing::replication_test {
namespace {

using namespace lifecycle;  // NOLINT(google-build-using-namespace)
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("Replication: 1 to 3 to 5 to 3 to 1 nodes, and every record has its replicas") {
  uint64_t seed = GENERATE(range(1, 5));
  std::string kind = GENERATE("sequencer", "raft", "paxos");
  CAPTURE(seed, kind);
  OperatorWorld world(seed, 1, OfKind(kind));
  auto expect_replicas = [&world](const std::set<uint64_t>& nodes) {
    world.Append();
    world.nodes.RunFor(seconds(40));
    CAPTURE(nodes);
    CHECK_THAT(Problems(world), Catch::Equals(""));
    CHECK(FewestStoredReplicas(world, nodes) == nodes.size());
    CHECK(world.OpenNeeds().acknowledging() == nodes.size() / 2 + 1);
    world.CheckAll();
  };
  auto remove = [&world](Operation operation, uint64_t node) {
    world.Append();
    Status removed = Operate(world.nodes, 3, operation, node);
    INFO(removed.ToString());
    REQUIRE(removed.ok());
    world.nodes.Crash(node);
  };
  world.Append();
  for (uint64_t node : {2, 3}) {
    Add(world.nodes, node, 1);
    world.Append();
  }
  CHECK_THAT(Problems(world), Catch::Contains("1 of the 3 copies"));
  expect_replicas({1, 2, 3});

  for (uint64_t node : {4, 5}) Add(world.nodes, node, 3);
  virtuallog::ReconfigureRequest wider;
  wider.placement.nodes = {NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)};
  REQUIRE(world.user.Run(world.log->Reconfigure(wider)).ok());
  expect_replicas({1, 2, 3, 4, 5});

  remove(Remove, 1);
  world.nodes.Crash(4);
  remove(Remove, 4);
  expect_replicas({2, 3, 5});

  remove(RemoveAnyway, 2);
  remove(RemoveAnyway, 5);
  world.nodes.Crash(3);
  world.nodes.Start(3);
  REQUIRE(world.nodes.AwaitJoined());
  expect_replicas({3});
}

TEST_CASE("Replication: a record that a replica has only in memory is no copy") {
  std::string kind = GENERATE("sequencer", "ledger", "raft", "paxos");
  CAPTURE(kind);
  OperatorWorld world(1, 3, OfKind(kind));
  world.Append();
  world.nodes.RunFor(milliseconds(100));
  world.nodes.image(3).SetHung(true);
  world.Append();
  world.nodes.RunFor(milliseconds(100));
  CHECK_THAT(Problems(world), Catch::Contains("node 3"));
  world.nodes.image(3).SetHung(false);
  world.nodes.RunFor(seconds(1));
  CHECK_THAT(Problems(world), Catch::Equals(""));
}

TEST_CASE("Replication: an open segment that names a former disk gets the present one") {
  std::string kind = GENERATE("sequencer", "raft", "striped");
  CAPTURE(kind);
  OperatorWorld world(1, 3, OfKind(kind), seconds(15));
  world.Append();
  world.nodes.Crash(3);
  world.nodes.RunFor(seconds(2));
  world.nodes.Format(3);
  world.nodes.Start(3);
  world.nodes.RunFor(seconds(90));
  CHECK_THAT(Problems(world), Catch::Equals(""));
  CHECK(OnlyLog(world).open_segment()->index <= SegmentIndex(3));
}

TEST_CASE("Replication: closing one handle of a log fails no read of another") {
  OperatorWorld world(1);
  client::Cluster& cluster = *world.user.cluster;
  loglets::LogletFactory factory;
  auto other =
      world.user.Run(virtuallog::SharedLog::Open(cluster.env(), cluster.metastore(), factory, "a"));
  REQUIRE(other.ok());
  auto swapped = StartTask(cluster.env(), world.log->Reconfigure({}));
  world.nodes.RunFor(std::chrono::microseconds(1));
  async::SpawnRoot(cluster.env().scheduler().executor(), (*other)->Close());
  REQUIRE(world.nodes.RunUntil([&] { return swapped->has_value(); }));
  CHECK(*swapped == absl::OkStatus());
}

TEST_CASE("Replication: a node gets the records that it missed, and serves them alone") {
  uint64_t seed = GENERATE(range(1, 3));
  OperatorWorld world(seed, 3, OfKind("sequencer"), seconds(20));
  NodeWorld& nodes = world.nodes;
  uint64_t away = world.OpenNeeds().all_of[0].node == NodeId(3) ? 2 : 3;
  for (int hole = 0; hole < 2; ++hole) {
    world.Append();
    nodes.Crash(away);
    for (int i = 0; i < 12; ++i) {
      world.acknowledged.emplace_back(900'000, static_cast<char>('a' + i));
      REQUIRE(world.user.Run(world.appender->Append(world.acknowledged.back())).ok());
    }
    nodes.Start(away);
    REQUIRE(nodes.AwaitJoined());
    world.Append();
    nodes.RunFor(seconds(2));
  }
  CHECK_THAT(Problems(world), Catch::Contains("lacks records"));
  CHECK(FewestStoredReplicas(world, {1, 2, 3}) == 2);
  nodes.RunFor(seconds(60));
  CHECK(Problems(world).empty());
  CHECK(FewestStoredReplicas(world, {1, 2, 3}) == 3);

  nodes.Crash(away);
  nodes.Start(away);
  REQUIRE(nodes.AwaitJoined());
  for (uint64_t other = 1; other <= 3; ++other) {
    if (other != away) nodes.Crash(other);
  }
  nodes.RunFor(seconds(2));  // a read asks each node once, so the client must have reconnected
  world.CheckAll();
}

TEST_CASE("Replication: a drain is not safe while every other replica has a hole") {
  client::NewLog made = OfKind("sequencer");
  made.placement.sequencer = NodeId(1);
  OperatorWorld world(1, 3, made);
  for (uint64_t away : {2, 3}) {
    world.Append();
    world.nodes.Crash(away);
    for (int i = 0; i < 12; ++i) {
      world.acknowledged.emplace_back(900'000, 'a');
      REQUIRE(world.user.Run(world.appender->Append(world.acknowledged.back())).ok());
    }
    world.nodes.Start(away);
    REQUIRE(world.nodes.AwaitJoined());
    world.Append();
    world.nodes.RunFor(seconds(2));
  }
  auto drain = [&] {
    return *world.user.Run(client::Drain(*world.user.cluster, NodeId(1), Ignore));
  };
  std::vector<std::string> unsafe = drain().unsafe;
  REQUIRE(unsafe.size() == 1);
  CHECK_THAT(unsafe[0], Catch::Contains("no other node has all records"));
  REQUIRE(world.user.Run(client::Rehome(*world.user.cluster, {}, Ignore)).ok());
  CHECK(drain().unsafe.empty());
}

TEST_CASE("Replication: a node that was down during a trim gets it later") {
  std::string kind = GENERATE("sequencer", "raft", "paxos");
  bool sealed = GENERATE(false, true);
  uint64_t away = GENERATE(1, 3);
  CAPTURE(kind, sealed, away);
  client::NewLog made = OfKind(kind);
  made.placement.sequencer = NodeId(2);
  OperatorWorld world(1, 3, made);
  for (int i = 0; i < 5; ++i) world.Append();
  if (sealed) REQUIRE(world.user.Run(world.log->Reconfigure(kind, "a test")).ok());
  world.nodes.RunFor(seconds(20));
  world.nodes.Crash(away);
  REQUIRE(world.user.Run(world.log->Trim(Lsn(3))).ok());
  world.nodes.Start(away);
  auto missed = [&] {
    return StoredReplicas(world.nodes, {1, 2, 3}).FindMissedTrim(OnlyLog(world));
  };
  CHECK_FALSE(missed().empty());
  world.nodes.RunFor(seconds(30));
  CHECK(missed().empty());
}

TEST_CASE("Replication: the status is not clean while a node waits for its undrain") {
  OperatorWorld world(1, 1);
  world.Append();
  StartEmpty(world.nodes, 2, 1);
  Person other(world.nodes, "other");
  other.Connect(2);
  client::LookOptions options;
  options.survey = true;
  client::ClusterView view = other.Run(client::Look(*other.cluster, options));
  std::vector<client::LogProblem> problems = client::ProblemsOf(view, view.logs.at(0));
  REQUIRE(problems.size() == 1);
  CHECK_THAT(problems[0].problem.text, Catch::Contains("only 1 of its 2 replicas"));
}

TEST_CASE("Replication: a dead follower is replaced, so the log survives a second failure") {
  client::NewLog made = OfKind(GENERATE("sequencer", "raft", "paxos"));
  made.placement.nodes = {NodeId(1), NodeId(2), NodeId(3)};
  OperatorWorld world(3, 5, made, seconds(20));
  for (uint64_t node : {3, 2}) {
    world.Append();
    world.nodes.Crash(node);
    world.nodes.RunFor(seconds(60));
    world.Append();
  }
  world.nodes.RunFor(seconds(1));
  CHECK(Problems(world).empty());
  CHECK(FewestStoredReplicas(world, {1, 4, 5}) == 3);
}

TEST_CASE("Replication: a replica with a slow disk is behind, and needs no repair") {
  std::string kind = GENERATE("sequencer", "striped");
  CAPTURE(kind);
  OperatorWorld world(1, 3, OfKind(kind), seconds(1));
  world.Append();
  uint64_t slow = world.OpenNeeds().all_of[0].node == NodeId(3) ? 2 : 3;
  world.nodes.image(slow).SetLatency(milliseconds(20), milliseconds(30));
  bool stop = false;
  std::function<void()> append = [&] {
    world.appender->Append("record", [&](const StatusOr<Lsn>& at) {
      if (at.ok() && !stop) append();
    });
  };
  append();
  for (int look = 0; look < 10; ++look) {
    world.nodes.RunFor(milliseconds(300));
    CHECK_THAT(Problems(world), !Catch::Contains("lacks records"));
  }
  stop = true;
  world.nodes.RunFor(seconds(1));
  CHECK(Problems(world).empty());
  CHECK(OnlyLog(world).segments.size() == 1);
}

}  // namespace
}  // namespace vlog::testing::replication_test

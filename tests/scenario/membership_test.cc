// Clusters that grow, shrink, span regions and are restored, under clients that keep running.
#include <catch2/catch.hpp>

#include "client/kinds.h"
#include "client/rehome.h"
#include "metastore/paxos/paxos_metastore.h"
#include "scenario/access_world.h"
#include "scenario/lifecycle.h"

namespace vlog::testing::membership_test {
namespace {

using namespace lifecycle;  // NOLINT(google-build-using-namespace)
using std::chrono::milliseconds;
using std::chrono::seconds;

std::vector<uint64_t> Numbers(const server::Members& members) {
  std::vector<uint64_t> numbers;
  for (const auto& [node, member] : members.nodes) numbers.push_back(node.value());
  return numbers;
}

TEST_CASE("Membership: a running client outlives every node that it first knew") {
  uint64_t seed = GENERATE(range(1, 5));
  std::string kind = GENERATE("sequencer", "raft", "paxos");
  CAPTURE(seed, kind);
  OperatorWorld world(seed, 3, OfKind(kind));
  for (uint64_t old = 1; old <= 3; ++old) {
    world.Append();
    Add(world.nodes, old + 3, old + 2);
    world.Append();
    if (old == 2) world.nodes.Crash(old);  // A dead node can be removed too.
    Status removed = Operate(world.nodes, old + 3, Remove, old);
    INFO(removed.ToString());
    REQUIRE(removed.ok());
    CHECK(Operate(world.nodes, old + 3, Remove, old).ok());
    if (old == 2) world.nodes.Start(old);
    REQUIRE(world.nodes.RunUntil([&] { return !world.nodes.Failure(old).ok(); }));
    CHECK_THAT(Message(world.nodes.Failure(old)), Catch::Contains("was removed"));
    world.nodes.Crash(old);
  }
  world.Append();
  world.CheckAll();
  world.nodes.RunFor(seconds(5));
  CHECK(Numbers(world.nodes.node(4)->members()) == std::vector<uint64_t>{4, 5, 6});

  // No founder is left, and a disk is replaced all the same.
  world.nodes.Crash(6);
  StartEmpty(world.nodes, 6, 4);
  REQUIRE(Operate(world.nodes, 6, client::ReplaceDisk, 6).ok());
  world.Append();
  world.CheckAll();
  CHECK(Numbers(world.user.cluster->members()) == std::vector<uint64_t>{4, 5, 6});
}

TEST_CASE("Membership: one node grows to three, of which each knows only the first") {
  uint64_t seed = GENERATE(range(1, 6));
  OperatorWorld world(seed, 1);
  world.Append();
  StartEmpty(world.nodes, 2, 1);
  StartEmpty(world.nodes, 3, 1);
  REQUIRE(Operate(world.nodes, 2, client::Undrain, 2).ok());
  REQUIRE(Operate(world.nodes, 3, client::Undrain, 3).ok());
  world.nodes.RunFor(seconds(10));
  CHECK(world.OpenNeeds().some_of.size() == 3);
  world.Append();
  world.nodes.Crash(1);
  world.Append();
}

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

TEST_CASE("Membership: a removal that would leave too few nodes changes nothing") {
  OperatorWorld world(1);
  world.Append();
  Status refused = Operate(world.nodes, 1, Remove, 3);
  CHECK_THAT(Message(refused), Catch::Contains("only 2 nodes would remain"));
  CHECK(world.nodes.node(1)->status().voters.size() == 3);
}

TEST_CASE("Identity: a client stops when its cluster is restored or created again") {
  bool restored = GENERATE(true, false);
  std::string kind = GENERATE("sequencer", "raft");
  CAPTURE(restored, kind);
  OperatorWorld world(2, 3, OfKind(kind));
  NodeWorld& nodes = world.nodes;
  auto restart_all = [&nodes](const std::function<void(uint64_t)>& between) {
    for (uint64_t node = 1; node <= 3; ++node) nodes.Crash(node);
    for (uint64_t node = 1; node <= 3; ++node) between(node);
    nodes.StartAll();
    REQUIRE(nodes.AwaitJoined());
  };
  world.Append();
  std::map<uint64_t, std::unique_ptr<env::SimDiskImage>> backup;
  restart_all([&](uint64_t node) { backup[node] = nodes.image(node).Copy(); });
  world.Append();  // A plain restart is no rollback.
  nodes.RunFor(seconds(70));
  restart_all([&](uint64_t node) {
    if (restored) nodes.SwapDisk(node, std::move(backup[node]));
    if (!restored) nodes.Format(node);
  });
  restart_all([](uint64_t) {});  // The incarnation numbers pass those that the client has seen.

  CHECK_FALSE(world.user.Run(world.appender->Append("late")).ok());
  CHECK(absl::IsDataLoss(world.user.Run(world.appender->Append("later")).status()));
  CHECK(absl::IsDataLoss(world.user.Run(world.log->NewReader(Lsn(0))->Next()).status()));
  CHECK(absl::IsDataLoss(world.user.Run(world.user.cluster->OpenLog("b")).status()));
  Person fresh(nodes, "fresh");
  fresh.Connect(1);
  auto log = fresh.Run(fresh.cluster->OpenOrCreateLog("a"));
  REQUIRE(log.ok());
  CHECK(*fresh.Run((*log)->CheckTail()) == Lsn(restored ? 1 : 0));
}

TEST_CASE("Identity: a node refuses a request that is meant for an earlier log of the name") {
  AccessWorld world(3);
  std::unique_ptr<Person> old = world.Operator("old");
  virtuallog::SharedLog* stale = *old->Run(old->cluster->CreateLog("a"));
  std::unique_ptr<Person> other = world.Operator("other");
  REQUIRE(other->Run(other->cluster->DeleteLog("a")).ok());
  virtuallog::SharedLog* fresh = *other->Run(other->cluster->CreateLog("a"));
  std::unique_ptr<virtuallog::Appender> appender = fresh->NewAppender();
  REQUIRE(other->Run(appender->Append("kept")).ok());

  // TrimPoint() does not read the chain first, so the node has to notice.
  CHECK(absl::IsNotFound(old->Run(stale->TrimPoint()).status()));
  CHECK(absl::IsNotFound(old->Run(stale->Trim(Lsn(1))).status()));
  CHECK(absl::IsNotFound(old->Run(stale->Reconfigure("raft", "a test"))));
  CHECK(*other->Run(fresh->TrimPoint()) == Lsn(0));
}

TEST_CASE("Identity: an idle writer goes on after its segment was swapped and trimmed") {
  std::string kind = GENERATE("sequencer", "raft", "paxos");
  CAPTURE(kind);
  OperatorWorld world(4, 3, OfKind(kind));
  // A new client, whose first append is quick, does not watch the chain.
  Person idle(world.nodes, "idle");
  idle.Connect(1);
  std::unique_ptr<virtuallog::Appender> writer =
      (*idle.Run(idle.cluster->OpenLog("a")))->NewAppender();
  REQUIRE(idle.Run(writer->Append("first")).ok());
  REQUIRE(world.user.Run(world.log->Reconfigure(kind, "a test")).ok());
  REQUIRE(world.user.Run(world.appender->Append("second")).ok());
  REQUIRE(world.user.Run(world.log->Trim(Lsn(2))).ok());
  world.nodes.RunFor(seconds(15));
  StatusOr<Lsn> at = idle.Run(writer->Append("third"));
  INFO(at.status().ToString());
  REQUIRE(at.ok());
  CHECK(*at == Lsn(2));
}

TEST_CASE("Distance: every loglet type starts, swaps and fails over at 400 ms round trips") {
  // Whose links are slow: all, one node's, or the client's.
  std::string distant = GENERATE("", "n1", "n3", "user");
  std::string kind = GENERATE("sequencer", "raft", "paxos");
  bool certificates = GENERATE(false, true);
  CAPTURE(distant, kind, certificates);
  NodeWorld nodes(5);
  const std::vector<std::string> hosts = {"n1", "n2", "n3", "user"};
  for (const std::string& from : hosts) {
    bool node = from != "user";
    env::PeerKind role = node ? env::PeerKind::kNode : env::PeerKind::kOperator;
    if (certificates) nodes.fabric.SetCertificate(from, CertificateOf(role, from.substr(1)));
    for (const std::string& to : hosts) {
      bool slow = from != to && (distant.empty() || from == distant || to == distant);
      if (slow) nodes.fabric.SetDelay(from, to, milliseconds(195), milliseconds(200));
    }
  }
  nodes.StartAll();
  REQUIRE(nodes.AwaitJoined());
  Person user(nodes, "user");
  user.Connect(2);
  client::NewLog made = OfKind(kind);
  made.placement.sequencer = NodeId(1);
  StatusOr<virtuallog::SharedLog*> log = user.Run(user.cluster->CreateLog("a", made));
  INFO(log.status().ToString());
  REQUIRE(log.ok());
  std::unique_ptr<virtuallog::Appender> appender = (*log)->NewAppender();
  REQUIRE(*user.Run(appender->Append("first")) == Lsn(0));
  virtuallog::ReconfigureRequest swap;
  swap.placement.sequencer = NodeId(1);
  Status swapped = user.Run((*log)->Reconfigure(swap));
  INFO(swapped.ToString());
  REQUIRE(swapped.ok());
  REQUIRE(*user.Run(appender->Append("second")) == Lsn(1));
  nodes.RunFor(seconds(20));
  CHECK((*user.Run((*log)->ReadChain()))->last().index == SegmentIndex(1));  // no false failover

  nodes.Crash(1);
  Instant crashed = nodes.world.now();
  REQUIRE(*user.Run(appender->Append("third")) == Lsn(2));
  CHECK(nodes.world.now() - crashed < seconds(20));  // of virtual time
  CHECK(*user.Run((*log)->CheckTail()) == Lsn(3));
  CHECK(*user.Run((*log)->Trim(Lsn(2))) == Lsn(2));
}

TEST_CASE("Distance: a first connection waits for a slow node until the caller's deadline") {
  OperatorWorld world(6);
  world.Append();
  for (const char* node : {"n1", "n2", "n3"}) {
    world.nodes.fabric.SetDelay(node, "slow", milliseconds(1400), milliseconds(1400));
  }
  Person slow(world.nodes, "slow");
  slow.Connect(1);
  CHECK(slow.Run(slow.cluster->OpenLog("a")).ok());
}

TEST_CASE("Chain: planned swaps leave room for repairs and failovers") {
  OperatorWorld world(7);
  metastore::PaxosMetastoreOptions options;
  options.max_value_bytes = 16'000;
  metastore::PaxosMetastore small(*world.user.env, world.user.cluster->nodes().peers(), options);
  loglets::LogletFactory factory;
  client::RegisterKinds(*world.user.env, world.user.cluster->nodes().peers(),
                        {NodeId(1), NodeId(2), NodeId(3)}, nullptr, &factory);
  std::unique_ptr<virtuallog::SharedLog> log =
      *world.user.Run(virtuallog::SharedLog::Open(*world.user.env, small, factory, "a"));
  Status swapped;
  while (swapped.ok()) {
    world.Append();
    swapped = world.user.Run(log->Reconfigure("", "a test"));
  }
  CHECK_THAT(Message(swapped), Catch::Contains("kept for failovers"));
  CHECK_FALSE(log->known_chain()->intent().has_value());
  world.Append();
  virtuallog::ReconfigureRequest repair;
  repair.repair = true;
  CHECK(world.user.Run(log->Reconfigure(repair)).ok());
  REQUIRE(world.user.Run(log->Trim(Lsn(world.acknowledged.size()))).ok());
  CHECK(world.user.Run(log->Reconfigure("", "a test")).ok());
  world.user.env->Crash();
}

}  // namespace
}  // namespace vlog::testing::membership_test

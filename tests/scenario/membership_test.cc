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
  CHECK_THAT(Message(swapped), Catch::Contains("reserved for failovers"));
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

// Paxos elections in which phase 1 has to move records over a full link.
#include <catch2/catch.hpp>

#include "loglets/paxos/phase1_core.h"
#include "unit/paxos_loglet_cluster.h"

namespace vlog::loglets::paxos::paxos_loglet_election_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

Batch LargeBatch() {
  BatchBuilder builder{WriterId('a'), SeqNo(0)};
  builder.Add(std::string(50'000, 'x'));
  Batch batch = std::move(builder).Finish();
  batch.header.first_in_loglet = true;
  return batch;
}

bool CarriesRecords(const Wire& wire) {
  if (!wire.reply) return false;
  if (const auto* fetched = std::get_if<FetchReply>(&*wire.reply)) return !fetched->chosen.empty();
  const auto* promise = std::get_if<PrepareReply>(&*wire.reply);
  return promise != nullptr && !promise->accepted.empty();
}

// Lets the time pass, and delivers all messages except the replies that carry records.
void HoldRecords(PaxosCluster& cluster, Duration time) {
  for (const Instant end = cluster.now() + time; cluster.now() < end;) {
    cluster.Pass(milliseconds(1));
    for (size_t i = 0; i < cluster.size(); ++i) {
      if (cluster.node(i).up && cluster.core(i).next_tick() <= cluster.now()) cluster.Tick(i);
    }
    for (;;) {
      const auto next = std::ranges::find_if_not(cluster.wires(), CarriesRecords);
      if (next == cluster.wires().end()) break;
      cluster.Deliver(next->id);
    }
  }
}

// Replica 0 has led and crashed. Of the others, only replica 2 has accepted its large batch.
struct Orphaned : PaxosCluster {
  Orphaned() : PaxosCluster("bbb") {
    Lead(0);
    Run();
    Append(0, LargeBatch());
    LoseLink(0, 1);
    DeliverLink(0, 2);
    Crash(0);
  }
};

TEST_CASE("Paxos elections: the first promise is small, and a second request gets the records") {
  Orphaned cluster;
  cluster.Lead(1);
  REQUIRE(cluster.DeliverLink(1, 2) == 1);
  CHECK(std::ranges::none_of(cluster.wires(), CarriesRecords));
  REQUIRE(cluster.DeliverLink(2, 1) == 1);
  CHECK_FALSE(cluster.core(1).leading());
  cluster.Wait(milliseconds(10));
  CHECK(cluster.core(1).leading());
  CHECK(cluster.core(1).log().applied().end() == Offset(1));
  CHECK_THAT(cluster.violation(), Catch::Equals(""));
}

TEST_CASE("Paxos elections: a candidate keeps its ballot while it receives records") {
  Orphaned cluster;
  cluster.Lead(1);
  const Ballot ballot = cluster.core(1).proposer().ballot();
  HoldRecords(cluster, seconds(1));
  // This replica has missed the start of the ballot, and a client asks it to lead.
  cluster.cut = {{1, 0}};
  cluster.Start(0);
  cluster.core(0).Campaign(true, cluster.now());
  cluster.Tick(0);
  HoldRecords(cluster, seconds(10));
  CHECK(std::ranges::count_if(cluster.wires(), CarriesRecords) == 1);
  cluster.Wait(milliseconds(10));
  CHECK(cluster.core(1).leading());
  CHECK(cluster.core(1).proposer().ballot() == ballot);
  CHECK_THAT(cluster.violation(), Catch::Equals(""));
}

TEST_CASE("Paxos elections: a candidate whose transfers fail lets another replica lead") {
  Orphaned cluster;
  cluster.Lead(1);
  for (int i = 0; i < 20 && !cluster.core(2).leading(); ++i) {
    HoldRecords(cluster, milliseconds(100));
    cluster.LoseLink(2, 1);
  }
  CHECK(cluster.core(2).leading());
  CHECK_THAT(cluster.violation(), Catch::Equals(""));
}

TEST_CASE("Paxos elections: a candidate that can send but not receive does not hold up a quorum") {
  Orphaned cluster;
  cluster.Lead(1);
  cluster.Start(0);
  HoldRecords(cluster, milliseconds(100));
  REQUIRE(cluster.core(1).proposer().receiving());
  cluster.cut = {{0, 1}, {2, 1}};
  HoldRecords(cluster, milliseconds(500));
  CHECK_FALSE(cluster.core(1).proposer().receiving());
  CHECK(cluster.core(2).log().promised().node != NodeId(2));
}

TEST_CASE("Paxos elections: only a complete promise makes the candidate fetch chosen commands") {
  Group group;
  for (uint64_t node : {1, 2, 3}) group.members.push_back({{NodeId(node), DiskId(node)}});
  group.write_quorum = 2;
  const Ballot ballot{2, NodeId(1), Incarnation(1)};
  Phase1 phase(group, ballot, Slot(0));
  auto promise = [&](size_t member, uint64_t chosen, bool complete) {
    PrepareReply reply;
    reply.standing.votes = true;
    reply.standing.chosen = {Slot(chosen), Offset(chosen)};
    reply.ballot = ballot;
    reply.granted = true;
    reply.next = Slot(chosen);
    reply.complete = complete;
    phase.OnPromise(member, reply);
  };
  promise(0, 0, true);
  promise(2, 7, false);
  SECTION("so a former leader with a full link does not delay it") {
    promise(1, 0, true);
    REQUIRE(phase.complete());
    CHECK(phase.highest_chosen().slot == Slot(0));
  }
  SECTION("including those that its first page left out before a restart") {
    promise(2, 5, true);
    REQUIRE(phase.complete());
    CHECK(phase.highest_chosen().slot == Slot(7));
    CHECK(phase.knows_most() == 2);
  }
}

TEST_CASE("Paxos elections: a client's request does not preempt a leader that others hear") {
  PaxosCluster cluster("bbb");
  cluster.Lead(0);
  cluster.Run();
  const Ballot ballot = cluster.core(0).proposer().ballot();
  cluster.cut = {{0, 1}};
  cluster.Wait(seconds(1));
  REQUIRE(cluster.core(1).leader() == NodeId());
  cluster.core(1).Campaign(true, cluster.now());
  cluster.Tick(1);
  cluster.Wait(milliseconds(100));
  CHECK(cluster.core(0).leading());
  CHECK(cluster.core(2).log().promised() == ballot);
}

TEST_CASE("Paxos elections: a replica does not send clients to a leader that it has preempted") {
  PaxosCluster cluster("bbb");
  cluster.Lead(0);
  cluster.Run();
  REQUIRE(cluster.core(1).leader() == NodeId(1));
  cluster.Lead(1);
  cluster.Run();
  REQUIRE(cluster.core(1).leading());
  cluster.core(1).Abdicate(cluster.now());
  CHECK(cluster.core(1).leader() == NodeId());
}

TEST_CASE("Paxos elections: a replica fetches missing commands once while the reply is in flight") {
  PaxosCluster cluster("bbb");
  cluster.Lead(0);
  cluster.Run();
  cluster.cut = {{0, 1}};
  cluster.Append(0, LargeBatch());
  cluster.Run();
  HoldRecords(cluster, seconds(10));
  CHECK(std::ranges::count_if(cluster.wires(), CarriesRecords) == 1);
  cluster.Run();
  CHECK(cluster.core(1).log().applied().end() == Offset(1));
}

}  // namespace
}  // namespace vlog::loglets::paxos::paxos_loglet_election_test

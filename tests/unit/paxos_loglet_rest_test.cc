// A Paxos loglet that nobody uses: what it costs, and how it is there again.
#include <catch2/catch.hpp>

#include "unit/paxos_loglet_cluster.h"

namespace vlog::loglets::paxos::paxos_loglet_rest_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

// Replicas, led by the first, that hold a record and were left alone for two minutes.
struct Resting {
  explicit Resting(const std::string& roles = "bbb") : cluster(roles) {
    cluster.Lead(0);
    cluster.Run();
    cluster.Append(0, MakeBatch('a', 0, 1, std::nullopt));
    cluster.Wait(minutes(2));
    REQUIRE(cluster.core(0).leading());
    ballot = cluster.core(0).proposer().ballot();
  }
  // Messages within the next `time`.
  size_t Count(Duration time) {
    size_t messages = 0;
    cluster.on_event = [&](const std::string& text) {
      messages += text.find(" -> ") != std::string::npos;
    };
    cluster.Wait(time);
    cluster.on_event = nullptr;
    return messages;
  }
  // A client that misses the leader asks replica `i` for one.
  void Campaign(size_t i, bool at_once = false) {
    cluster.core(i).Campaign(at_once, cluster.now());
    cluster.Tick(i);
  }
  bool Undisturbed() {
    return cluster.core(0).leading() && cluster.core(0).proposer().ballot() == ballot &&
           cluster.violation().empty();
  }
  PaxosCluster cluster;
  Ballot ballot;
};

TEST_CASE("Paxos at rest: an unused loglet sends next to nothing, and its leader stays") {
  Resting resting;
  CHECK(resting.Count(minutes(1)) <= 30);  // heartbeats with their answers
  CHECK(resting.Undisturbed());
}

TEST_CASE("Paxos at rest: requests are answered at once, and the usual heartbeats are back") {
  Resting resting;
  PaxosCluster& cluster = resting.cluster;
  electing::Token append = cluster.Append(0, MakeBatch('a', 1, 1, 0));
  cluster.Run();
  REQUIRE(cluster.Result(append));
  CHECK(cluster.Result(append)->ok());
  CHECK(resting.Count(milliseconds(500)) > 40);
  cluster.Wait(minutes(2));
  electing::Token tail = cluster.CheckTail(0);
  cluster.Run();
  REQUIRE(cluster.Result(tail));
  CHECK(**cluster.Result(tail) == Offset(2));
  CHECK(resting.Count(milliseconds(500)) > 40);
  CHECK(resting.Undisturbed());
}

TEST_CASE("Paxos at rest: a seal waits for all replicas that live") {
  Resting resting;
  PaxosCluster& cluster = resting.cluster;
  cluster.node(2).slow = true;
  electing::Token seal = cluster.Seal(0, "by 1");
  cluster.Run();
  CHECK_FALSE(cluster.Result(seal));
  cluster.node(2).slow = false;
  cluster.Sync(2);
  cluster.Run();
  REQUIRE(cluster.Result(seal));
  for (size_t i = 0; i < 3; ++i) CHECK(cluster.core(i).log().seal_proven());
}

TEST_CASE("Paxos at rest: a dead leader is replaced soon after a client misses it") {
  Resting resting;
  PaxosCluster& cluster = resting.cluster;
  cluster.Crash(0);
  cluster.Wait(seconds(1));
  REQUIRE_FALSE((cluster.core(1).leading() || cluster.core(2).leading()));
  // The client reaches only one of the others.
  resting.Campaign(1);
  cluster.Wait(milliseconds(700));
  CHECK((cluster.core(1).leading() || cluster.core(2).leading()));
}

TEST_CASE("Paxos at rest: a client that does not reach the leader disturbs nobody") {
  for (const char* roles : {"bbb", "lbba"}) {
    Resting resting(roles);
    for (int i = 0; i < 20; ++i) {
      resting.Campaign(1, i % 2 == 0);
      resting.Campaign(2);
      resting.cluster.Wait(milliseconds(i * 100));
    }
    CHECK(resting.Undisturbed());
  }
}

TEST_CASE("Paxos at rest: a replica that starts again is found by its leader") {
  Resting resting;
  PaxosCluster& cluster = resting.cluster;
  cluster.Crash(2);
  cluster.Append(0, MakeBatch('a', 1, 1, 0));
  cluster.Wait(seconds(30));
  CHECK(resting.Count(minutes(1)) <= 40);
  cluster.Start(2);
  cluster.Wait(seconds(15));
  CHECK(cluster.core(2).log().applied().end() == Offset(2));
  CHECK(resting.Undisturbed());
}

TEST_CASE("Paxos at rest: a leader that lost all others gives up in the end") {
  Resting resting;
  resting.cluster.Crash(1);
  resting.cluster.Crash(2);
  resting.cluster.Wait(minutes(1));
  CHECK_FALSE(resting.cluster.core(0).leading());
}

TEST_CASE("Paxos at rest: who does not say that it bears silence gets the usual heartbeats") {
  Resting resting;
  PaxosCluster& cluster = resting.cluster;
  cluster.Append(0, MakeBatch('a', 1, 1, 0));
  std::map<size_t, size_t> heartbeats;
  for (int i = 0; i < 5000; ++i) {
    cluster.Pass(milliseconds(1));
    for (size_t node = 0; node < cluster.size(); ++node) {
      if (cluster.core(node).next_tick() <= cluster.now()) cluster.Tick(node);
    }
    while (!cluster.wires().empty()) {
      Wire& wire = cluster.wires().front();
      auto* reply = wire.reply ? std::get_if<AcceptReply>(&*wire.reply) : nullptr;
      if (reply != nullptr && wire.from == 1) reply->rest = Duration(0);  // an older version
      if (i >= 2000 && wire.request) ++heartbeats[wire.to];
      cluster.Deliver(wire.id);
    }
  }
  CHECK(heartbeats[1] >= 95);
  CHECK(heartbeats[2] <= 5);
  CHECK(resting.Undisturbed());
}

TEST_CASE("Paxos: a running election timer follows a round trip that has shrunk") {
  PaxosCluster cluster("bbb");
  for (size_t i = 1; i < 3; ++i) cluster.core(i).SetRoundTrip(RoundTrip(milliseconds(750)));
  cluster.Lead(0);
  cluster.Run();
  cluster.Crash(0);
  cluster.Wait(seconds(1));
  REQUIRE_FALSE((cluster.core(1).leading() || cluster.core(2).leading()));
  for (size_t i = 1; i < 3; ++i) cluster.core(i).SetRoundTrip(RoundTrip());
  cluster.Wait(seconds(1));
  CHECK((cluster.core(1).leading() || cluster.core(2).leading()));
}

TEST_CASE("Paxos: the timeout of phase 1 follows a round trip that has shrunk") {
  PaxosCluster cluster("bbb");
  cluster.Crash(1);
  cluster.Crash(2);
  cluster.core(0).SetRoundTrip(RoundTrip(milliseconds(750)));
  cluster.Lead(0);
  cluster.Wait(seconds(1));
  REQUIRE(cluster.core(0).proposer().state() == ProposerCore::State::kPreparing);
  cluster.core(0).SetRoundTrip(RoundTrip());
  cluster.Wait(seconds(1));
  CHECK(cluster.core(0).proposer().state() != ProposerCore::State::kPreparing);
}

TEST_CASE("Paxos at rest: a new round trip wakes no replica") {
  Resting resting;
  for (size_t i = 0; i < 3; ++i) resting.cluster.core(i).SetRoundTrip(RoundTrip(milliseconds(9)));
  CHECK(resting.Count(minutes(1)) <= 30);
}

}  // namespace
}  // namespace vlog::loglets::paxos::paxos_loglet_rest_test

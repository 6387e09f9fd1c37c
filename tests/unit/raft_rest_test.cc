// A Raft loglet that nobody uses: what it costs, and how it is there again.
#include "unit/raft_one.h"

namespace vlog::loglets::raft::raft_rest_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

// Three replicas, led by the first, that hold a record and were left alone for ten minutes.
struct Resting {
  Resting() : cluster(3, 1) {
    cluster.Campaign(0, true);
    cluster.Settle();
    cluster.Append(0, MakeBatch('a', 0, 1, std::nullopt));
    cluster.Run(minutes(10));
    REQUIRE(cluster.Leader() == 0u);
    term = cluster.core(0).term();
  }
  // Messages within the next `time`, also those to replicas that are down.
  size_t Count(Duration time) {
    size_t messages = 0;
    cluster.connected = [&](const Wire&) { return ++messages > 0; };
    cluster.Run(time);
    cluster.connected = nullptr;
    return messages;
  }
  RaftCluster cluster;
  Term term;
};

TEST_CASE("Raft at rest: an unused loglet sends next to nothing, and its leader stays") {
  Resting resting;
  CHECK(resting.Count(minutes(1)) <= 30);  // heartbeats with their answers
  CHECK(resting.cluster.Leader() == 0u);
  CHECK(resting.cluster.core(0).term() == resting.term);
  CHECK(resting.cluster.violation() == "");
}

TEST_CASE("Raft at rest: requests are answered at once, and the usual heartbeats are back") {
  Resting resting;
  RaftCluster& cluster = resting.cluster;
  Token append = cluster.Append(0, MakeBatch('a', 1, 1, 0));
  cluster.Settle();
  REQUIRE(cluster.Result(append));
  CHECK(cluster.Result(append)->ok());
  CHECK(resting.Count(milliseconds(500)) > 40);
  cluster.Run(minutes(10));
  Token tail = cluster.CheckTail(0);
  cluster.Settle();
  REQUIRE(cluster.Result(tail));
  CHECK(**cluster.Result(tail) == Offset(2));
  CHECK(resting.Count(milliseconds(500)) > 40);
  CHECK(cluster.core(0).term() == resting.term);
}

TEST_CASE("Raft at rest: a seal waits for all replicas that live") {
  Resting resting;
  RaftCluster& cluster = resting.cluster;
  cluster.slow_disks = {2};
  Token seal = cluster.Seal(0, "by 1");
  cluster.Settle();
  CHECK_FALSE(cluster.Result(seal));
  cluster.slow_disks.clear();
  cluster.Settle();
  REQUIRE(cluster.Result(seal));
  for (size_t i = 0; i < 3; ++i) CHECK(cluster.core(i).seal_proven());
}

TEST_CASE("Race 55: a Raft leader with a slow disk reports no open tail after a committed seal") {
  Resting resting;
  RaftCluster& cluster = resting.cluster;
  cluster.slow_disks = {0};
  cluster.Seal(0, "by 1");
  cluster.Run(milliseconds(100));
  REQUIRE(cluster.Result(cluster.Seal(1, "by 2"))->ok());
  REQUIRE_FALSE(cluster.core(0).sealed());
  const Token tail = cluster.CheckTail(0);
  cluster.Settle();
  cluster.slow_disks.clear();
  cluster.Settle();
  REQUIRE(cluster.Result(tail));
  CHECK(cluster.Result(tail)->ok());
  CHECK(cluster.violation() == "");
}

TEST_CASE("Raft at rest: a dead leader is replaced soon after a client misses it") {
  Resting resting;
  RaftCluster& cluster = resting.cluster;
  cluster.Crash(0);
  cluster.Run(seconds(1));
  REQUIRE_FALSE(cluster.Leader());
  // The client reaches only one of the others.
  cluster.Campaign(1, false);
  cluster.Run(milliseconds(700));
  CHECK(cluster.Leader());
}

TEST_CASE("Raft at rest: a client that does not reach the leader disturbs nobody") {
  Resting resting;
  RaftCluster& cluster = resting.cluster;
  for (int i = 0; i < 20; ++i) {
    cluster.Campaign(1, i % 2 == 0);
    cluster.Campaign(2, false);
    cluster.Run(milliseconds(i * 100));
  }
  CHECK(cluster.Leader() == 0u);
  CHECK(cluster.core(0).term() == resting.term);
}

TEST_CASE("Raft at rest: a follower that starts again finds its leader and deposes nobody") {
  Resting resting;
  RaftCluster& cluster = resting.cluster;
  cluster.Crash(2);
  CHECK(resting.Count(minutes(1)) <= 40);
  cluster.Restart(2);
  cluster.Run(milliseconds(400));
  CHECK(cluster.core(2).leader() == NodeId(1));
  CHECK(cluster.Leader() == 0u);
  CHECK(cluster.core(0).term() == resting.term);
}

TEST_CASE("Raft at rest: a leader that lost all others gives up in the end") {
  Resting resting;
  RaftCluster& cluster = resting.cluster;
  cluster.Crash(1);
  cluster.Crash(2);
  cluster.Run(minutes(1));
  CHECK_FALSE(cluster.Leader());
}

TEST_CASE("Raft at rest: who does not say that it bears silence gets the usual heartbeats") {
  One r;
  r.Lead();
  std::map<Replica, size_t> heartbeats;
  for (int i = 0; i < 5000; ++i) {
    r.now = r.now + milliseconds(1);
    if (r.core.next_tick() <= r.now) r.core.Tick(r.now);
    r.Take();
    for (RaftCore::Send& send : std::exchange(r.sent, {})) {
      auto* request = std::get_if<AppendRequest>(&send.message);
      if (request == nullptr) continue;  // for a vote that was not needed
      AppendReply reply;
      reply.code = Code::kOk;
      reply.term = r.core.term();
      reply.match = request->prev + request->entries.size();
      if (send.to == kC) reply.rest = request->rest;  // B is of an older version
      r.core.OnReply(send.call, reply, r.now);
      if (i >= 2000) ++heartbeats[send.to];
    }
  }
  CHECK(heartbeats[kB] >= 95);
  CHECK(heartbeats[kC] <= 5);
  CHECK(r.core.role() == RaftCore::Role::kLeader);
}

TEST_CASE("Raft: a running election timer follows a round trip that has shrunk") {
  One one;
  one.core.SetRoundTrip(RoundTrip(milliseconds(750)));
  one.Append(1, 0, 0, {NoOp(1)});
  REQUIRE(one.core.next_tick() > one.now + seconds(3));
  one.core.SetRoundTrip(RoundTrip());
  CHECK(one.core.next_tick() == one.now + RaftOptions().election_max);
}

TEST_CASE("Raft: the pause of a leader whose disk hung follows a round trip that has shrunk") {
  One one;
  one.core.SetRoundTrip(RoundTrip(milliseconds(750)));
  one.Lead();
  one.Agree(kB, 1);
  one.core.Append(MakeBatch('a', 0, 1, std::nullopt), 1, one.now);
  one.Take();
  one.Agree(kB, 2);
  one.Agree(kC, 2);
  one.now = one.now + minutes(1);
  one.core.Tick(one.now);
  REQUIRE(one.core.next_tick() > one.now + seconds(15));
  one.core.SetRoundTrip(RoundTrip());
  CHECK(one.core.next_tick() == one.now + RaftOptions().longest_aside());
}

TEST_CASE("Raft at rest: a new round trip wakes no replica") {
  Resting resting;
  for (size_t i = 0; i < 3; ++i) resting.cluster.core(i).SetRoundTrip(RoundTrip(milliseconds(9)));
  CHECK(resting.Count(minutes(1)) <= 30);
}

}  // namespace
}  // namespace vlog::loglets::raft::raft_rest_test

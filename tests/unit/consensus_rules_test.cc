// Ballots and quorums (Paxos Made Simple, "PMS").
#include <catch2/catch.hpp>
#include <set>
#include <vector>

#include "consensus/ballot.h"
#include "consensus/quorum.h"

namespace vlog::consensus::consensus_rules_test {
namespace {

Ballot B(uint64_t round, uint64_t node = 1) { return {round, NodeId(node), Incarnation(5)}; }

TEST_CASE("Ballots: ordered by round, then node, then incarnation, and none is the lowest") {
  CHECK(B(1, 9) < B(2, 1));
  CHECK(B(2, 1) < B(2, 2));
  CHECK(Ballot{2, NodeId(1), Incarnation(1)} < Ballot{2, NodeId(1), Incarnation(2)});
  CHECK(Ballot().none());
  CHECK(Ballot() < B(1, 0));
}

TEST_CASE("Ballots: a maker gives each out once and above what was seen (PMS 2.2)") {
  BallotMaker maker(NodeId(1), Incarnation(1));
  BallotMaker next_life(NodeId(1), Incarnation(2));
  std::set<Ballot> made;
  Ballot seen;
  for (int i = 0; i < 20; ++i) {
    Ballot mine = maker.Next(seen);
    CHECK(mine > seen);
    CHECK(made.insert(mine).second);
    // Below what the maker made already: it still grows.
    CHECK(made.insert(maker.Next(B(1))).second);
    seen = next_life.Next(mine);
    CHECK(made.insert(seen).second);
  }
}

TEST_CASE("Quorums: a write and a read quorum always share a member") {
  for (size_t n = 1; n <= 7; ++n) {
    CHECK(Quorums::OfMajority(n).valid());
    for (size_t write = 1; write <= n; ++write) {
      Quorums quorums = Quorums::OfWrite(n, write);
      REQUIRE(quorums.valid());
      // By looking at every pair of sets; one member less would not do.
      auto all_meet = [&](size_t a, size_t b) {
        for (unsigned x = 0; x < 1U << n; ++x) {
          for (unsigned y = 0; y < 1U << n; ++y) {
            bool are_quorums = static_cast<size_t>(__builtin_popcount(x)) == a &&
                               static_cast<size_t>(__builtin_popcount(y)) == b;
            if (are_quorums && (x & y) == 0) return false;
          }
        }
        return true;
      };
      CHECK(all_meet(quorums.write, quorums.read));
      CHECK(Intersect(n, quorums.write, quorums.read));
      CHECK_FALSE(all_meet(quorums.write, quorums.read - 1));
    }
  }
  CHECK_FALSE(Quorums{4, 2, 2}.valid());
  CHECK(Majority(4) == 3);
}

TEST_CASE("Quorums: what a count of servers reaches") {
  CHECK(HighestReachedBy({5, 9, 7}, 2) == 7);
  CHECK(HighestReachedBy({5, 9, 7}, 3) == 5);
  CHECK(HighestReachedBy({5, 9, 7}, 1) == 9);
  CHECK(HighestReachedBy({4, 4, 4, 9}, 2) == 4);
  CHECK(HighestReachedBy({5, 9}, 3) == std::nullopt);
}

}  // namespace
}  // namespace vlog::consensus::consensus_rules_test

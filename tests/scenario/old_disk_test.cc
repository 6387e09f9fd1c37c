// Old copies of a node's disk in a simulated cluster: whatever is done to get them in, they stay
// out, and the node that they were copied from does not suffer.
#include <catch2/catch.hpp>

#include "sim/world/node_world.h"

namespace vlog::testing::old_disk_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

bool HasJoined(NodeWorld& cluster, uint64_t machine) {
  return cluster.node(machine) != nullptr && cluster.node(machine)->joined();
}

// Starts the machine and waits until it has failed or serves.
Status StartUntilOver(NodeWorld& cluster, uint64_t machine) {
  cluster.Start(machine);
  auto over = [&] { return !cluster.Failure(machine).ok() || HasJoined(cluster, machine); };
  REQUIRE(cluster.RunUntil(over));
  return cluster.Failure(machine);
}

bool Says(const Status& status, const std::string& what) {
  INFO(status.ToString());
  return Message(status).find(what) != std::string::npos;
}

struct Cluster : NodeWorld {
  explicit Cluster(uint64_t seed) : NodeWorld(seed) {
    StartAll();
    REQUIRE(AwaitJoined());
    client = NewClient("c1");
    REQUIRE(Connect(*client).ok());
    Write();
  }
  // All nodes write something, and the others hear of it.
  void Write() {
    REQUIRE(NodeWorld::Write(*client, "value", version++).ok());
    RunFor(milliseconds(50));
  }
  void StartAgain(uint64_t node) {
    Crash(node);
    Start(node);
    REQUIRE(AwaitJoined());
  }

  std::unique_ptr<NodeWorldClient> client;
  uint64_t version = 0;
};

TEST_CASE("Old disk: a copy from an earlier life is refused at each start, by who started since") {
  uint64_t seed = GENERATE(range(1, 11));
  CAPTURE(seed);
  Cluster cluster(seed);
  std::unique_ptr<env::SimDiskImage> old = cluster.image(3).Copy();
  cluster.StartAgain(3);
  cluster.RunFor(seconds(2));
  cluster.StartAgain(1);
  cluster.StartAgain(2);
  cluster.Crash(3);
  std::unique_ptr<env::SimDiskImage> real = cluster.SwapDisk(3, std::move(old));
  for (int start = 0; start < 4; ++start) {
    CAPTURE(start);
    Status refused = StartUntilOver(cluster, 3);
    CHECK(absl::IsDataLoss(refused));
    CHECK(Says(refused, "'vlog replace-disk 3'"));
    cluster.Crash(3);
  }
  cluster.SwapDisk(3, std::move(real));
  CHECK(StartUntilOver(cluster, 3).ok());
}

TEST_CASE("Old disk: one that is put back to a moment of its newest life is refused") {
  uint64_t seed = GENERATE(range(1, 11));
  CAPTURE(seed);
  Cluster cluster(seed);
  std::unique_ptr<env::SimDiskImage> old = cluster.image(3).Copy();
  cluster.Write();
  cluster.Crash(1);  // one that knows is enough
  cluster.Crash(3);
  std::unique_ptr<env::SimDiskImage> real = cluster.SwapDisk(3, std::move(old));
  CHECK(absl::IsDataLoss(StartUntilOver(cluster, 3)));
  // It remembers that, also where nobody is left who knows better.
  cluster.Crash(2);
  cluster.Crash(3);
  cluster.Start(1);
  Status refused = StartUntilOver(cluster, 3);
  CHECK(absl::IsDataLoss(refused));
  CHECK(Says(refused, "refused as stale in an earlier run"));
  cluster.Crash(3);
  cluster.SwapDisk(3, std::move(real));
  CHECK(StartUntilOver(cluster, 3).ok());
}

TEST_CASE("Old disk: a refused copy serves again only when all voters start without their peers") {
  Cluster cluster(GENERATE(range(1, 4)));
  std::unique_ptr<env::SimDiskImage> old = cluster.image(3).Copy();
  cluster.StartAgain(3);
  cluster.RunFor(seconds(2));
  cluster.Crash(3);
  cluster.SwapDisk(3, std::move(old));
  REQUIRE(Says(StartUntilOver(cluster, 3), "delete the file 'peers'"));
  auto start_without_peers = [&cluster](uint64_t node) {
    cluster.Crash(node);
    if (std::ranges::count(cluster.image(node).names(), "peers") > 0) {
      cluster.image(node).Truncate("peers", 0);
    }
    cluster.Start(node);
    cluster.RunFor(seconds(10));
  };
  for (uint64_t node : {1, 2, 3}) cluster.Crash(node);
  start_without_peers(3);
  start_without_peers(1);
  CHECK(cluster.Failure(3).ok());
  CHECK_FALSE(HasJoined(cluster, 3));
  CHECK_FALSE(HasJoined(cluster, 1));  // A stale disk is no witness for another node.

  // Node 2 with an empty disk is not the voter.
  std::unique_ptr<env::SimDiskImage> second = cluster.SwapDisk(2, nullptr);
  cluster.Format(2);
  cluster.Start(2);
  cluster.RunFor(seconds(10));
  CHECK_FALSE(HasJoined(cluster, 3));
  cluster.Crash(2);
  cluster.SwapDisk(2, std::move(second));

  start_without_peers(2);
  CHECK(HasJoined(cluster, 3));
  cluster.StartAgain(3);
  CHECK(cluster.Failure(3).ok());
}

TEST_CASE("Old disk: a copy beside the original ends by itself, and the original goes on") {
  uint64_t seed = GENERATE(range(1, 11));
  CAPTURE(seed);
  Cluster cluster(seed);
  cluster.AddCopy(33, 3, cluster.image(3).Copy());
  for (int start = 0; start < 2; ++start) {
    Status ended = StartUntilOver(cluster, 33);
    CHECK(absl::IsAlreadyExists(ended));
    CHECK(Says(ended, "another process runs on this disk or on a copy of it"));
    cluster.Crash(33);
    CHECK(cluster.Failure(3).ok());
  }
  cluster.StartAgain(3);
  cluster.Write();
  CHECK(cluster.Failure(3).ok());
  // Nothing was held against the disk of the copy. Once the original is gone it is judged.
  cluster.Crash(3);
  Status refused = StartUntilOver(cluster, 33);
  CHECK(absl::IsDataLoss(refused));
  CHECK(Says(refused, "refuses this one"));
  cluster.Crash(33);
  CHECK(StartUntilOver(cluster, 3).ok());
}

TEST_CASE("Old disk: a node that was killed gets in again soon, however its connections end") {
  uint64_t seed = GENERATE(range(1, 21));
  CAPTURE(seed);
  Cluster cluster(seed);
  for (int start = 0; start < 10; ++start) {
    uint64_t node = 1 + cluster.world.RandomBelow(3);
    if (cluster.world.Chance(0.5)) cluster.Write();
    cluster.Crash(node);
    cluster.RunFor(Duration(cluster.world.RandomBelow(20'000'000)));
    Instant begin = cluster.world.now();
    Status started = StartUntilOver(cluster, node);
    INFO(started.ToString());
    REQUIRE(started.ok());
    CHECK(cluster.world.now() - begin < seconds(3));
  }
}

// The journal marks its end when it is idle; a mark that rots takes nothing along.
TEST_CASE("Old disk: a rotten end of the journal that held nothing is not missed") {
  Cluster cluster(1);
  cluster.RunFor(seconds(1));
  Replica replica = cluster.node(3)->identity().replica();
  uint64_t told = cluster.node(1)->peers().health().disks().known().at(replica).reached;
  REQUIRE(told < server::ReachOf(cluster.node(3)->journal().durable_end()));
  cluster.Crash(3);
  cluster.image(3).FlipBit(absl::StrFormat("journal/%016x.seg", told >> 32),
                           (told & UINT32_MAX) + 8);
  CHECK(StartUntilOver(cluster, 3).ok());
}

TEST_CASE("Old disk: nodes that all lose power at any moment know each other again") {
  uint64_t seed = GENERATE(range(1, 21));
  CAPTURE(seed);
  Cluster cluster(seed);
  for (int cut = 0; cut < 10; ++cut) {
    StatusOr<metastore::Versioned> now = cluster.Read(*cluster.client);
    REQUIRE(now.ok());
    auto write =
        StartTask(cluster.client->env, cluster.client->store->Write("a", "x", now->version));
    cluster.RunFor(Duration(cluster.world.RandomBelow(30'000'000)));
    for (uint64_t node : {1, 2, 3}) cluster.Crash(node);
    cluster.StartAll();
    REQUIRE(cluster.AwaitJoined());
  }
  for (uint64_t node : {1, 2, 3}) CHECK(cluster.Failure(node).ok());
}

}  // namespace
}  // namespace vlog::testing::old_disk_test

// Disks that are full under a log of each kind: nothing is swapped for it, who appends is told, and
// a trim makes room.
#include <catch2/catch.hpp>

#include "scenario/operator_world.h"

namespace vlog::testing::full_disk_test {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

constexpr size_t kRecordBytes = 300'000;
// Nodes, and how many of them have a full disk.
constexpr std::pair<uint64_t, uint64_t> kScenes[] = {{1, 1}, {3, 3}, {3, 2}};

struct Scene : OperatorWorld {
  Scene(uint64_t seed, uint64_t count, const std::string& kind)
      : OperatorWorld(seed, count, MadeOf(kind, count)), count(count) {}

  static client::NewLog MadeOf(const std::string& kind, uint64_t count) {
    client::NewLog made;
    made.kind = kind;
    for (uint64_t node = 1; node <= count; ++node) made.placement.nodes.emplace_back(node);
    return made;
  }
  StatusOr<Lsn> AppendLarge() { return user.Run(appender->Append(std::string(kRecordBytes, 'x'))); }
  // From now on the disks of the first nodes hold no more than they do.
  void FillDisks(uint64_t full) {
    for (uint64_t node = 1; node <= full; ++node) {
      nodes.image(node).SetCapacity(nodes.image(node).used());
    }
  }
  SegmentIndex Last() {
    auto chain = user.Run(log->ReadChain());
    INFO(chain.status().ToString());
    REQUIRE(chain.ok());
    return (*chain)->last().index;
  }

  const uint64_t count;
};

TEST_CASE("Full disks: who appends is told, nothing is swapped, and a trim makes room") {
  const std::pair<std::string, uint64_t> kinds[] = {
      {"sequencer", 7}, {"raft", 7}, {"paxos", 7}, {"paxos", 27}, {"paxos", 47}};
  for (const auto& [kind, seed] : kinds) {
    for (auto [count, full_disks] : kScenes) {
      CAPTURE(kind, seed, count, full_disks);
      Scene scene(seed + count, count, kind);
      SegmentIndex segment = scene.Last();
      for (int i = 0; i < 30; ++i) REQUIRE(scene.AppendLarge().ok());
      scene.FillDisks(full_disks);
      StatusOr<Lsn> full = Lsn();
      uint64_t appended = 30;
      while (full.ok() && appended < 100) {
        full = scene.AppendLarge();
        appended += full.ok();
      }
      INFO(full.status().ToString());
      CHECK((absl::IsUnknown(full.status()) || absl::IsResourceExhausted(full.status())));
      CHECK(Message(full.status()).find("the disk is full") != std::string::npos);
      server::NodeStatus status = scene.nodes.node(1)->status();
      CHECK(status.journal.full.find("free space") != std::string::npos);
      CHECK(status.journal.disk_free.has_value());
      scene.nodes.RunFor(minutes(3));
      CHECK(scene.Last() == segment);
      StatusOr<Lsn> tail = scene.user.Run(scene.log->CheckTail());
      REQUIRE(tail.ok());
      CHECK(*tail >= Lsn(appended));
      StatusOr<Lsn> trimmed = scene.user.Run(scene.log->Trim(Lsn(appended - 1)));
      INFO(trimmed.status().ToString());
      REQUIRE(trimmed.ok());
      scene.nodes.RunFor(seconds(10));
      // The disks are as small as before.
      StatusOr<Lsn> after = scene.AppendLarge();
      INFO(after.status().ToString());
      CHECK(after.ok());
      for (uint64_t node = 1; node <= full_disks; ++node) {
        scene.nodes.image(node).SetCapacity(UINT64_MAX);
      }
      scene.nodes.RunFor(seconds(3));
      CHECK(scene.nodes.node(1)->status().journal.full == "");
    }
  }
}

// Their batches are more than a node takes of one connection, and wait until there is room.
TEST_CASE("Full disks: a program that appends with many handles can trim as well") {
  for (const std::string kind : {"sequencer", "raft", "paxos", "ledger", "isr", "striped"}) {
    CAPTURE(kind);
    Scene scene(31, 3, kind);
    for (int i = 0; i < 30; ++i) REQUIRE(scene.AppendLarge().ok());
    scene.FillDisks(3);
    std::vector<std::unique_ptr<virtuallog::Appender>> appenders;
    size_t answered = 0;
    for (int handle = 0; handle < 24; ++handle) {
      appenders.push_back(scene.log->NewAppender());
      for (int i = 0; i < 8; ++i) {
        appenders.back()->Append(std::string(kRecordBytes, 'y'),
                                 [&answered](const StatusOr<Lsn>&) { ++answered; });
      }
    }
    scene.nodes.RunFor(seconds(2));
    StatusOr<Lsn> trimmed = scene.user.Run(scene.log->Trim(Lsn(29)));
    INFO(trimmed.status().ToString());
    CHECK(trimmed.ok());
    for (uint64_t node = 1; node <= 3; ++node) scene.nodes.image(node).SetCapacity(UINT64_MAX);
    scene.nodes.RunFor(seconds(60));
    CHECK(answered == 24 * 8);
  }
}

TEST_CASE("Full disks: one of three stops nobody, whichever it is") {
  for (const std::string kind : {"sequencer", "raft", "paxos", "ledger", "isr", "striped"}) {
    for (uint64_t full : {1, 2, 3}) {
      CAPTURE(kind, full);
      Scene scene(7 + full, 3, kind);
      for (int i = 0; i < 30; ++i) REQUIRE(scene.AppendLarge().ok());
      scene.nodes.image(full).SetCapacity(scene.nodes.image(full).used());
      for (int i = 0; i < 30; ++i) {
        StatusOr<Lsn> appended = scene.AppendLarge();
        INFO(appended.status().ToString());
        REQUIRE(appended.ok());
      }
      CHECK(scene.nodes.node(full)->status().journal.full != "");
    }
  }
}

}  // namespace
}  // namespace vlog::testing::full_disk_test

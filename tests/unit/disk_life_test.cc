// Which process speaks for a disk, and which runs on an old copy of it: the rules by themselves.
#include <catch2/catch.hpp>

#include "rpc/message.h"
#include "rpc/peer_disks.h"

namespace vlog::rpc::disk_life_test {
namespace {

constexpr Duration kLively = std::chrono::milliseconds(1500);

// A disk with its lives, as a node keeps them. A copy of it is a copy of this.
struct Disk {
  // A process starts on it.
  Identity Start() {
    if (past.begin == 0) past.begin = written;
    Identity self;
    self.node = NodeId(3);
    self.disk = DiskId(33);
    self.incarnation = Incarnation(++boots);
    self.instance = ++next_instance;
    self.past = past;
    return self;
  }
  // The process that was started last serves, and writes so much.
  void Serve(const Identity& self, uint64_t bytes) {
    past.lives.push_back({self.incarnation, self.instance, past.begin});
    past.begin = 0;
    written += bytes;
  }

  static inline uint64_t next_instance = 100;  // no two processes have the same
  DiskPast past;
  uint64_t boots = 0;
  uint64_t written = 1000;
};

// One that hears of other nodes.
struct Peer {
  Peer() { disks.Remember({}, nullptr); }
  Refusal Meet(const Identity& self) {
    Status admitted = disks.Admit(self, now);
    if (admitted.ok()) presence = disks.Enter(self, kLively, now);
    return RefusalOf(admitted);
  }
  Refusal Hear(const Identity& self, uint64_t reached) {
    Refusal refused = Meet(self);
    return refused != Refusal::kNone ? refused : RefusalOf(disks.Serves(*presence, reached));
  }
  void Lose() { presence = nullptr; }

  PeerDisks disks;
  Instant now = Instant(std::chrono::hours(1));
  std::shared_ptr<Presence> presence;
};

TEST_CASE("Disk lives: a node that starts again goes on, also after starts that never served") {
  Disk disk;
  Peer peer;
  for (int life = 0; life < 200; ++life) {
    CAPTURE(life);
    Identity self = disk.Start();
    REQUIRE(peer.Meet(self) == Refusal::kNone);
    if (life % 3 == 0) {
      disk.Serve(self, 10);
      REQUIRE(peer.Hear(self, disk.written) == Refusal::kNone);
    }
    peer.Lose();
  }
}

TEST_CASE("Disk lives: a copy from before the last life is refused however often it starts") {
  Disk disk;
  Peer peer;
  Identity first = disk.Start();
  disk.Serve(first, 10);
  Disk copy = disk;
  Identity second = disk.Start();
  disk.Serve(second, 0);
  REQUIRE(peer.Hear(second, 1) == Refusal::kNone);
  peer.Lose();
  for (int start = 0; start < 100; ++start) CHECK(peer.Meet(copy.Start()) == Refusal::kOldDisk);
  CHECK(peer.Meet(disk.Start()) == Refusal::kNone);
}

TEST_CASE("Disk lives: a copy made in the last life is refused, unless nothing was written since") {
  Disk disk;
  Peer peer;
  Identity self = disk.Start();
  disk.Serve(self, 10);
  Disk early = disk;
  disk.written += 8;
  REQUIRE(peer.Hear(self, disk.written) == Refusal::kNone);
  Disk late = disk;
  peer.Lose();
  for (int start = 0; start < 5; ++start) {
    CHECK(peer.Meet(early.Start()) == Refusal::kOldDisk);
    early.written += 100;  // what such a process writes makes it no better
  }
  CHECK(peer.Meet(late.Start()) == Refusal::kNone);
}

TEST_CASE("Disk lives: a copy that served while its judge was away is refused by what it forgot") {
  Disk disk;
  Peer peer;
  Identity self = disk.Start();
  disk.Serve(self, 10);
  Disk copy = disk;
  disk.written += 50;
  REQUIRE(peer.Hear(self, disk.written) == Refusal::kNone);
  peer.Lose();
  for (int life = 0; life < 3; ++life) copy.Serve(copy.Start(), 1000);
  CHECK(peer.Meet(copy.Start()) == Refusal::kOldDisk);
  CHECK(peer.Meet(disk.Start()) == Refusal::kNone);
}

TEST_CASE("Disk lives: a process that only starts is no life that others must know") {
  Disk disk;
  Peer peer;
  Identity self = disk.Start();
  disk.Serve(self, 10);
  REQUIRE(peer.Hear(self, disk.written) == Refusal::kNone);
  peer.Lose();
  Disk copy = disk;
  for (int start = 0; start < 5; ++start) {
    CHECK(peer.Meet(copy.Start()) == Refusal::kNone);
    peer.Lose();
  }
  // The original comes back with a lower boot number than the copy had.
  CHECK(peer.Meet(disk.Start()) == Refusal::kNone);
}

TEST_CASE("Disk lives: where a disk cannot say more, boot numbers decide") {
  Peer peer;
  Disk disk;
  Identity old_version = disk.Start();
  old_version.past = DiskPast();
  REQUIRE(peer.Meet(old_version) == Refusal::kNone);
  peer.Lose();
  Identity again = old_version;
  again.instance = 1;
  CHECK(peer.Meet(again) == Refusal::kOldCopy);
  Identity upgraded = disk.Start();
  CHECK(peer.Meet(upgraded) == Refusal::kNone);
  disk.Serve(upgraded, 10);
  REQUIRE(peer.Hear(upgraded, disk.written) == Refusal::kNone);
  peer.Lose();
  Identity downgraded = disk.Start();
  downgraded.past = DiskPast();
  CHECK(peer.Meet(downgraded) == Refusal::kNone);
  peer.Lose();
  CHECK(peer.Meet(disk.Start()) == Refusal::kNone);
  peer.Lose();
  // The list begins behind the life that is known.
  Identity many = disk.Start();
  many.past.forgotten = Incarnation(many.incarnation.value() - 1);
  many.past.lives.clear();
  CHECK(peer.Meet(many) == Refusal::kNone);
  many.past.begin = 5;
  many.instance = 2;
  peer.Lose();
  CHECK(peer.Meet(many) == Refusal::kOldDisk);
}

TEST_CASE("Peer disks: of two processes on copies of a disk the one that is heard stays") {
  Disk disk;
  Peer peer;
  Identity original = disk.Start();
  disk.Serve(original, 10);
  REQUIRE(peer.Hear(original, disk.written) == Refusal::kNone);
  Disk copy = disk;
  std::shared_ptr<Presence> first = peer.presence;
  for (int i = 0; i < 10; ++i) {
    CHECK(peer.Meet(copy.Start()) == Refusal::kOtherProcess);
    peer.now = peer.now + kLively / 2;
    first->last_heard = peer.now;
  }
  CHECK(peer.Meet(original) == Refusal::kNone);  // another connection of the same process
  peer.Lose();
  CHECK(PeerDisks::Check(*first).ok());
  // It falls silent: the next process takes its place, and nothing that still comes is believed.
  peer.now = peer.now + kLively;
  Identity next = copy.Start();
  CHECK(peer.Meet(next) == Refusal::kNone);
  CHECK(RefusalOf(PeerDisks::Check(*first)) == Refusal::kOtherProcess);
  CHECK(RefusalOf(peer.disks.Serves(*first, 1'000'000)) == Refusal::kOtherProcess);
  CHECK(peer.Meet(original) == Refusal::kOtherProcess);
  peer.Lose();
  first = nullptr;
  CHECK(peer.Meet(original) == Refusal::kNone);
}

TEST_CASE("Peer disks: a process that was killed is followed at once when its connection ends") {
  Disk disk;
  Peer peer;
  Identity self = disk.Start();
  disk.Serve(self, 10);
  REQUIRE(peer.Hear(self, disk.written) == Refusal::kNone);
  Identity next = disk.Start();
  CHECK(peer.Meet(next) == Refusal::kOtherProcess);
  peer.Lose();
  CHECK(peer.Meet(next) == Refusal::kNone);
}

TEST_CASE("Peer disks: what changes is told, and the progress of a life is in no hurry") {
  Disk disk;
  PeerDisks disks;
  std::vector<bool> told;
  disks.Remember({}, [&told](bool soon) { told.push_back(soon); });
  Identity self = disk.Start();
  Instant now(std::chrono::hours(1));
  REQUIRE(disks.Admit(self, now).ok());
  std::shared_ptr<Presence> presence = disks.Enter(self, kLively, now);
  CHECK(told.empty());
  REQUIRE(disks.Serves(*presence, 7).ok());
  REQUIRE(disks.Serves(*presence, 9).ok());
  REQUIRE(disks.Serves(*presence, 8).ok());  // late, over another connection
  CHECK(told == std::vector<bool>{true, false});
  KnownLife expected{self.incarnation, self.instance, true, 9, kNewestProtocol};
  CHECK(disks.known().at({self.node, self.disk}) == expected);
}

}  // namespace
}  // namespace vlog::rpc::disk_life_test

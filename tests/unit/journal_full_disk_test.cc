// The journal on a full disk: who is refused, who is not, and how room comes back.
#include <catch2/catch.hpp>

#include "unit/journal_node.h"

namespace vlog::storage::journal_full_disk_test {
namespace {

TEST_CASE("Journal: a full disk refuses data, takes control entries, and recovers") {
  Node node(5);
  REQUIRE(node.Start().ok());
  StreamId stream = node.StreamFor("s");
  uint64_t next = 0;
  for (int i = 0; i < 10; ++i) REQUIRE(node.AppendNow(stream, next++, 1).ok());
  node.image.SetCapacity(node.image.used());
  Status full;
  for (int i = 0; i < 300 && full.ok(); ++i) {
    full = node.AppendNow(stream, next, 1);
    if (full.ok()) ++next;
  }
  CHECK(absl::IsResourceExhausted(full));
  CHECK(Message(full).find("disk is full") != std::string::npos);
  CHECK(node.ReadAndCheck(stream, 0, next).empty());
  CHECK(node.TrimNow(stream, next / 2).ok());
  CHECK(absl::IsResourceExhausted(node.AppendNow(stream, next, 1)) ==
        (node.journal->streams().Find("s")->state->end() == next));
  next = node.journal->streams().Find("s")->state->end();
  node.image.SetCapacity(UINT64_MAX);
  CHECK(node.AppendNow(stream, next, 1).ok());
  ++next;
  node.Crash();
  REQUIRE(node.Start().ok());
  CHECK(node.journal->streams().Find("s")->state->end() == next);
  CHECK(node.ReadAndCheck(stream, next / 2, next).empty());
}

// Fills the disk with data, then with what nodes write by themselves, until neither is taken.
uint64_t FillUp(Node& node, StreamId stream, uint64_t capacity) {
  node.image.SetCapacity(capacity);
  uint64_t next = 0;
  while (node.AppendNow(stream, next, 1).ok()) ++next;
  Status refused;
  for (int i = 0; i < 5000 && refused.ok(); ++i) {
    refused = node.TrimNow(stream, 0, EntryClass::kControl);
  }
  REQUIRE(absl::IsResourceExhausted(refused));
  return next;
}

TEST_CASE("Journal: blocks that a full disk cannot prepare leave no hole, and it opens again") {
  JournalOptions options = Node::SmallOptions();
  options.segment_bytes = 4 << 20;
  Node node(GENERATE(1, 2), options);
  REQUIRE(node.Start().ok());
  StreamId stream = node.StreamFor("s");
  uint64_t next = FillUp(node, stream, GENERATE(1'500'000, 2'100'000));
  CHECK(node.image.holes() == 0);
  node.KillProcess();
  REQUIRE(node.Start().ok());
  CHECK(node.ReadAndCheck(stream, 0, next).empty());
}

TEST_CASE("Journal: a trim gets through on a full disk where all else is refused, and makes room") {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    // Of large segments only the first blocks are there when the disk becomes full.
    bool large = seed % 3 == 0;
    JournalOptions options = Node::SmallOptions();
    if (large) options.segment_bytes = 1 << 20;
    Node node(seed, options);
    REQUIRE(node.Start().ok());
    StreamId stream = node.StreamFor("s");
    uint64_t next = FillUp(node, stream, (large ? 600'000 : 70'000) + 1'777 * seed);
    CHECK(absl::IsResourceExhausted(node.journal->full()));
    if (seed % 2 == 0) {
      node.KillProcess();
      REQUIRE(node.Start().ok());
    }
    REQUIRE(node.TrimNow(stream, next).ok());
    // The disk is as small as before.
    Status taken = absl::UnknownError("nothing was tried");
    for (int i = 0; i < 50 && !taken.ok(); ++i) {
      node.world.RunUntil([] { return false; }, node.world.now() + std::chrono::milliseconds(100));
      taken = node.AppendNow(stream, next, 1);
    }
    INFO(Message(taken));
    CHECK(taken.ok());
    CHECK(node.journal->full().ok());
    CHECK(node.ReadAndCheck(stream, next, next + 1).empty());
  }
}

TEST_CASE("Journal: a stream that a full disk refuses to make takes nothing along") {
  Node node(3);
  REQUIRE(node.Start().ok());
  StreamId stream = node.StreamFor("s");
  FillUp(node, stream, 80'000);
  std::optional<Status> created;
  StreamId late = node.journal->CreateStream("counting", "late",
                                             [&](const Status& status) { created = status; });
  Status trimmed = node.TrimNow(late, 5);
  REQUIRE(created.has_value());
  CHECK(absl::IsResourceExhausted(*created));
  CHECK(absl::IsResourceExhausted(trimmed));
}

TEST_CASE("Journal: an entry that counts refused data of its stream is refused with it") {
  Node node(3);
  REQUIRE(node.Start().ok());
  const StreamId stream = node.StreamFor("s");
  const StreamId other = node.StreamFor("other");
  const uint64_t next = FillUp(node, stream, 80'000);
  std::vector<std::string> refused;
  auto note = [&refused](const std::string& name) {
    return [&refused, name](const Status& status) {
      if (!status.ok()) refused.push_back(name);
    };
  };
  auto count = [&](StreamId of, const std::string& name) {
    Entry entry;
    entry.stream = of;
    entry.type = kTrimType;
    entry.counts_data = true;
    node.journal->Append(std::move(entry), EntryClass::kRelief, note(name));
  };
  count(stream, "before");
  node.Append(stream, next, 1, note("data"));
  count(other, "beside");
  count(stream, "after");
  REQUIRE(node.TrimNow(stream, 0).ok());
  CHECK(refused == std::vector<std::string>{"data", "after"});
}

TEST_CASE("Journal: it notices by itself that a full disk has room again") {
  Node node(4);
  REQUIRE(node.Start().ok());
  FillUp(node, node.StreamFor("s"), 80'000);
  CHECK_FALSE(node.journal->full().ok());
  node.image.SetCapacity(UINT64_MAX);
  node.world.RunUntil([&] { return node.journal->full().ok(); },
                      node.world.now() + std::chrono::minutes(1));
  CHECK(node.journal->full().ok());
}

TEST_CASE("Journal: what a full disk refused is not there after a restart, wherever it stands") {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    // Larger groups than a new segment has blocks: for some of them a segment is passed over.
    JournalOptions options = Node::SmallOptions();
    options.segment_bytes = 1 << 20;
    options.max_group_bytes = 512 << 10;
    Node node(seed, options);
    REQUIRE(node.Start().ok());
    StreamId stream = node.StreamFor("s");
    node.image.SetCapacity(1'500'000 + 50'000 * seed);
    uint64_t next = 0;
    for (bool full = false; !full;) {
      size_t waiting = 700;
      uint64_t acked = next;
      for (uint64_t i = 0; i < 700; ++i) {
        node.Append(stream, next + i, 1, [&](const Status& status) {
          --waiting;
          acked += status.ok();
          full = full || !status.ok();
        });
      }
      node.world.RunUntil([&] { return waiting == 0; }, node.world.now() + std::chrono::minutes(1));
      REQUIRE(waiting == 0);
      next = acked;
    }
    REQUIRE(node.TrimNow(stream, 1).ok());
    if (seed % 2 == 0) {
      node.Stop();
    } else {
      node.KillProcess();
    }
    Status started = node.Start();
    INFO(Message(started));
    REQUIRE(started.ok());
    CHECK(node.journal->damage().empty());
    CHECK(node.journal->streams().Find("s")->state->end() == next);
    CHECK(node.ReadAndCheck(stream, 1, next).empty());
  }
}

TEST_CASE("Journal: segments that an earlier life had ready are used") {
  Node node(7);
  REQUIRE(node.Start().ok());
  StreamId stream = node.StreamFor("s");
  uint64_t next = 0;
  while (node.journal->segment_count() < 4) REQUIRE(node.AppendNow(stream, next++, 1).ok());
  // As if it were killed when it had entered the fourth and written nothing there.
  SegmentFiles files(*node.env, "journal", 16 * 1024);
  auto made = testing::RunTask(node.world, *node.env, files.Make(5));
  REQUIRE((made.has_value() && made->ok()));
  node.KillProcess();
  REQUIRE(node.Start().ok());
  while (node.journal->segment_count() < 8) REQUIRE(node.AppendNow(stream, next++, 1).ok());
  node.Crash();
  REQUIRE(node.Start().ok());
  CHECK(node.ReadAndCheck(stream, 0, next).empty());
}

TEST_CASE("Journal: a segment that a listing left out is not written over") {
  Node node(6);
  REQUIRE(node.Start().ok());
  SegmentFiles files(*node.env, "journal", 16 * 1024);
  auto made = testing::RunTask(node.world, *node.env, files.Make(1));
  REQUIRE(made.has_value());
  CHECK(absl::IsInternal(*made));
}

}  // namespace
}  // namespace vlog::storage::journal_full_disk_test

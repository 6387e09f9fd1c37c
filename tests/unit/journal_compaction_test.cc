// Compaction of the journal. The invariant: every live entry reads back at every moment, and once
// compaction has caught up, the disk holds at most twice the live frames plus a constant.
#include <algorithm>
#include <catch2/catch.hpp>

#include "storage/compaction_core.h"
#include "storage/journal_view.h"
#include "unit/journal_node.h"

namespace vlog::storage::journal_compaction_test {
namespace {

using std::chrono::seconds;

constexpr uint64_t kFile = uint64_t{16} * 1024;

// Stream 0 is quiet: it gets one entry in each round. The others get many.
class Logs : public Node {
 public:
  explicit Logs(uint64_t seed) : Node(seed) {
    REQUIRE(Start().ok());
    for (const char* key : {"quiet", "busy", "other"}) logs.push_back({StreamFor(key)});
  }

  void Write(size_t log, int entries) {
    for (int i = 0; i < entries; ++i) REQUIRE(AppendNow(logs[log].id, logs[log].end++, 1).ok());
  }
  void Fill(int rounds) {
    for (int round = 0; round < rounds; ++round) {
      Write(0, 1);
      Write(1, 20);
    }
  }
  void Trim(size_t log, uint64_t to) {
    REQUIRE(TrimNow(logs[log].id, to).ok());
    logs[log].trim = to;
  }
  void RunFor(Duration time) {
    world.RunUntil([] { return false; }, world.now() + time);
  }
  void CheckAll() {
    for (const Log& log : logs) REQUIRE(ReadAndCheck(log.id, log.trim, log.end).empty());
  }
  uint64_t LiveBytes() const {
    uint64_t bytes = 0;
    for (const Log& log : logs) {
      for (uint64_t i = log.trim; i < log.end; ++i) {
        bytes += kFrameHeaderBytes + 8 + PayloadFor(log.id.value(), i, 1).size();
      }
    }
    return bytes;
  }
  void CheckSpace() {
    RunFor(seconds(5));
    CHECK(image.used() <= 2 * LiveBytes() + 8 * kFile);
  }
  std::vector<std::string> Files(const std::string& suffix) const {
    std::vector<std::string> names = image.names();
    std::erase_if(names, [&suffix](const std::string& name) { return !name.ends_with(suffix); });
    return names;
  }
  std::unique_ptr<JournalView> View() {
    auto opened = RunTask(world, *env, JournalView::Open(*env, "journal", NewCountingState));
    REQUIRE(opened->ok());
    return **std::move(opened);
  }

  struct Log {
    StreamId id;
    uint64_t trim = 0;
    uint64_t end = 0;
  };
  std::vector<Log> logs;
};

TEST_CASE("Compaction: a run is chosen only when more than the tolerated space is wasted") {
  using Run = std::vector<uint64_t>;
  CHECK(ChooseRun({}, 0, 5000).empty());
  CHECK(ChooseRun({{1, 10000, 100}, {2, 10000, 9000}}, 10000, 5000).empty());
  CHECK(ChooseRun({{1, 10000, 6000}, {2, 10000, 6000}}, 0, 5000).empty());
  CHECK(ChooseRun({{1, 10000, 100}, {2, 10000, 50}, {3, 10000, 9000}}, 10000, 5000) == Run{1, 2});
  // A small pack joins its neighbor; a large one is not copied again for a few bytes.
  CHECK(ChooseRun({{1, 180, 100}, {5, 10000, 50}}, 0, 5000) == Run{1, 5});
  CHECK(ChooseRun({{1, 3100, 3000}, {5, 10000, 50}}, 0, 5000) == Run{5});
  CHECK(ChooseRun({{1, 10000, 3000}, {2, 10000, 2900}}, 0, 5000) == Run{2});
}

TEST_CASE("Compaction: a quiet log does not pin the space of a trimmed one") {
  Logs node(1);
  node.Fill(60);
  REQUIRE(node.image.used() > 35 * kFile);
  node.Trim(1, node.logs[1].end);
  node.CheckSpace();
  CHECK(node.journal->segment_count() < 12);
  node.CheckAll();
  auto damage = RunTask(node.world, *node.env, node.View()->Verify());
  CHECK((*damage)->empty());

  node.Trim(0, node.logs[0].end);
  node.RunFor(seconds(5));
  CHECK(node.Files(".pack").empty());
}

TEST_CASE("Compaction: a log that is trimmed from its head is never copied") {
  Logs node(2);
  for (int round = 0; round < 40; ++round) {
    node.Write(1, 20);
    node.Trim(1, node.logs[1].end - std::min<uint64_t>(node.logs[1].end, 150));
    node.RunFor(seconds(2));
    REQUIRE(node.Files(".pack").empty());
  }
}

TEST_CASE("Compaction: no crash and no concurrent read misses a live entry") {
  size_t interrupted = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    Logs node(seed);
    for (int life = 0; life < 8; ++life) {
      node.Fill(8);
      node.Write(2, static_cast<int>(node.world.RandomBelow(30)));
      node.RunFor(seconds(2));
      node.Trim(1, node.logs[1].end);
      const Logs::Log& other = node.logs[2];
      node.Trim(2, other.trim + node.world.RandomBelow(other.end - other.trim + 1) / 2);
      if (node.world.Chance(0.5)) {
        for (int pass = 0; pass < 4; ++pass) node.CheckAll();
        continue;
      }
      const char* awaited = node.world.Chance(0.5) ? ".pack.new" : ".idx.new";
      node.world.RunUntil([&] { return !node.Files(awaited).empty(); },
                          node.world.now() + seconds(2));
      for (uint64_t step = node.world.RandomBelow(80); step > 0; --step) node.world.Step();
      interrupted += node.Files(".pack.new").size();
      node.world.Chance(0.5) ? node.Crash() : node.KillProcess();
      REQUIRE(node.Start().ok());
      REQUIRE(node.journal->damage().empty());
      node.CheckAll();
    }
    node.Write(0, 1);
    node.CheckSpace();
    node.CheckAll();
  }
  CHECK(interrupted > 10);
}

TEST_CASE("Compaction: a reader in another process follows entries into packs") {
  Logs node(3);
  node.Fill(30);
  node.RunFor(seconds(1));
  std::unique_ptr<JournalView> view = node.View();
  const Logs::Log quiet = node.logs[0];
  REQUIRE(RunTask(node.world, *node.env, view->Read(quiet.id, 0, 1, 1))->ok());
  node.Fill(30);
  node.Trim(1, node.logs[1].end);
  node.CheckSpace();
  for (uint64_t i = 0; i < quiet.end; ++i) {
    auto read = RunTask(node.world, *node.env, view->Read(quiet.id, i, quiet.end, 1));
    REQUIRE(read->ok());
    REQUIRE((*read)->entries.size() == 1);
    CHECK((*read)->entries[0].payload.view() == PayloadFor(quiet.id.value(), i, 1));
  }
  // It must not replay a pack, which lacks the trims.
  CHECK(absl::IsUnavailable(*RunTask(node.world, *node.env, view->Refresh())));
}

TEST_CASE("Compaction: it makes room on a disk without a free byte") {
  Logs node(4);
  node.Fill(40);
  node.RunFor(seconds(2));
  node.image.SetCapacity(node.image.used());
  Logs::Log& busy = node.logs[1];
  while (node.AppendNow(busy.id, busy.end, 1).ok()) ++busy.end;
  node.image.SetCapacity(node.image.used());
  node.Trim(1, busy.end / 2);
  node.RunFor(seconds(10));
  node.Write(1, 200);
  CHECK(node.Files("reserve").size() == 1);
  node.CheckAll();
}

TEST_CASE("Compaction: a corrupt record stays a reported loss, and its neighbors stay") {
  bool in_header = GENERATE(false, true);
  Logs node(5);
  node.Fill(40);
  const Logs::Log quiet = node.logs[0];
  for (const std::string& name : node.Files(".seg")) {
    size_t at = node.image.contents(name).find(PayloadFor(quiet.id.value(), 7, 1));
    if (at != std::string::npos) node.image.FlipBit(name, in_header ? at - 10 : at + 1);
  }
  node.Trim(1, node.logs[1].end);
  node.RunFor(seconds(10));
  CHECK(node.journal->segment_count() < 12);
  using Ranges = std::vector<std::pair<uint64_t, uint64_t>>;
  CHECK(node.ReadAndCheck(quiet.id, 0, quiet.end) == Ranges{{7, 8}});
  auto damage = RunTask(node.world, *node.env, node.View()->Verify());
  CHECK((*damage)->size() == 1);
}

TEST_CASE("Compaction: a pack survives the loss of its index, and is never replayed") {
  Logs node(6);
  node.Fill(40);
  node.Trim(1, node.logs[1].end);
  node.Stop();  // A process that ends right after its trim compacts too.
  REQUIRE_FALSE(node.Files(".pack").empty());
  for (const std::string& name : node.Files(".idx")) {
    if (name.find("checkpoint") == std::string::npos) node.image.FlipBit(name, 9);
  }
  REQUIRE(node.Start().ok());
  node.CheckAll();
  node.Crash();
  for (const char* name : {"journal/checkpoint-1.idx", "journal/checkpoint-2.idx"}) {
    node.image.FlipBit(name, 9);
  }
  CHECK(absl::IsDataLoss(node.Start()));
}

TEST_CASE("Compaction: an index of journal format 2 is read, and has no byte counts") {
  SegmentIndex index(3);
  index.Add(StreamId(1), 0, 5, 0, 100);
  index.Add(StreamId(1), 5, 9, 40000, 70);
  CHECK(index.BytesFrom(StreamId(1), 4) == 170);
  CHECK(index.BytesFrom(StreamId(1), 5) == 70);
  std::string encoded;
  index.EncodeTo(&encoded);
  CHECK(SegmentIndex::Decode(encoded)->BytesFrom(StreamId(1), 0) == 170);
  StatusOr<SegmentIndex> old = SegmentIndex::Decode(encoded.substr(0, encoded.size() - 16));
  REQUIRE(old.ok());
  CHECK_FALSE(old->sized());
  CHECK(old->Seek(StreamId(1), 6) == 40000);
}

}  // namespace
}  // namespace vlog::storage::journal_compaction_test

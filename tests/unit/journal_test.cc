// The journal in the simulated world: crashes at any step, torn writes, rot, failed syncs.
#include "storage/journal.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <map>

#include "base/crc32c.h"
#include "env/sim/sim_env.h"
#include "sim/world/run_task.h"
#include "storage/journal_view.h"
#include "unit/journal_node.h"

namespace vlog::storage::journal_test {
namespace {

// What the test knows about one stream: everything below `acked` was acknowledged.
struct Known {
  uint64_t next = 0;
  uint64_t acked = 0;
  uint64_t trim = 0;
};

TEST_CASE("Journal: a read goes on when segments are recycled while it looks for its place") {
  // Eight segments of one stream, then a few entries of another; the indexes are not in memory.
  for (uint64_t steps = 0; steps < 80; ++steps) {
    CAPTURE(steps);
    Node node(7);
    REQUIRE(node.Start().ok());
    StreamId old = node.StreamFor("old");
    for (uint64_t i = 0; i < 260; ++i) REQUIRE(node.AppendNow(old, i, 1).ok());
    StreamId wanted = node.StreamFor("wanted");
    for (uint64_t i = 0; i < 50; ++i) REQUIRE(node.AppendNow(wanted, i, 1).ok());
    node.Stop();
    REQUIRE(node.Start().ok());
    REQUIRE(node.journal->segment_count() > 8);
    CHECK(node.TrimNow(old, 260).ok());
    for (uint64_t i = 0; i < steps; ++i) node.world.Step();
    CHECK(node.ReadAndCheck(wanted, 0, 50).empty());
    node.world.RunUntil([&] { return node.journal->segment_count() < 8; },
                        node.world.now() + std::chrono::seconds(1));
    CHECK(node.journal->segment_count() < 8);
  }
}

TEST_CASE("Journal: what was acknowledged survives any crash and reads back") {
  uint64_t crashes = 0;
  uint64_t entries = 0;
  for (uint64_t seed = 1; seed <= 150; ++seed) {
    CAPTURE(seed);
    Node node(seed);
    std::map<std::string, Known> known;
    for (int life = 0; life < 6; ++life) {
      CAPTURE(life);
      Status started = node.Start();
      INFO(started.ToString());
      REQUIRE(started.ok());
      REQUIRE(node.journal->damage().empty());
      for (auto& [key, stream] : known) {
        CAPTURE(key);
        Stream* found = node.journal->streams().Find(key);
        uint64_t end = found == nullptr ? 0 : found->state->end();
        REQUIRE(end >= stream.acked);
        REQUIRE(end <= stream.next);
        stream.next = stream.acked = end;
        if (found != nullptr) {
          REQUIRE(found->state->trim() == stream.trim);
          REQUIRE(node.ReadAndCheck(found->id, stream.trim, end).empty());
        }
      }
      int work = static_cast<int>(node.world.RandomBelow(60));
      for (int i = 0; i < work; ++i) {
        std::string key = "s" + std::to_string(node.world.RandomBelow(3));
        Known& stream = known[key];
        StreamId id = node.StreamFor(key);
        if (node.world.Chance(0.1) && stream.acked > stream.trim) {
          uint64_t to = stream.trim + node.world.RandomBelow(stream.acked - stream.trim + 1);
          REQUIRE(node.TrimNow(id, to).ok());
          stream.trim = std::max(stream.trim, to);
          continue;
        }
        // A burst of pipelined entries; sometimes the crash comes in the middle.
        uint64_t burst = 1 + node.world.RandomBelow(5);
        for (uint64_t k = 0; k < burst; ++k) {
          uint32_t count = 1 + static_cast<uint32_t>(node.world.RandomBelow(4));
          uint64_t end = stream.next + count;
          node.Append(id, stream.next, count, [&stream, &entries, end](const Status& status) {
            CHECK(status.ok());
            CHECK(stream.acked < end);
            stream.acked = end;
            ++entries;
          });
          stream.next = end;
        }
        uint64_t steps = node.world.RandomBelow(200);
        for (uint64_t s = 0; s < steps; ++s) node.world.Step();
        if (i % 7 == 6) {
          node.world.RunUntil([&] { return stream.acked == stream.next; },
                              node.world.now() + std::chrono::seconds(10));
          REQUIRE(stream.acked == stream.next);
        }
        // A stream whose creation is on its way is not found yet: wait for it.
        node.world.RunUntil([&] { return node.journal->streams().Find(key) != nullptr; },
                            node.world.now() + std::chrono::seconds(10));
      }
      if (node.world.Chance(0.3)) {
        node.Stop();
      } else {
        uint64_t steps = node.world.RandomBelow(300);
        for (uint64_t s = 0; s < steps; ++s) node.world.Step();
        node.Crash();
        ++crashes;
      }
    }
  }
  WARN(crashes << " crashes, " << entries << " acknowledged entries");
  CHECK(crashes > 300);
  CHECK(entries > 10000);
}

TEST_CASE("Journal: a busy one keeps several files for reuse, and an idle one only one") {
  Node node(7);
  REQUIRE(node.Start().ok());
  auto spares = [&node] {
    std::vector<std::string> names = node.image.names();
    return std::count_if(names.begin(), names.end(),
                         [](const std::string& name) { return name.starts_with("journal/spare"); });
  };
  StreamId stream = node.StreamFor("s");
  for (uint64_t i = 0; i < 300; ++i) REQUIRE(node.AppendNow(stream, i, 1).ok());
  REQUIRE(node.TrimNow(stream, 300).ok());
  Instant trimmed = node.world.now();
  node.world.RunUntil([&] { return spares() == 4; }, trimmed + std::chrono::seconds(1));
  REQUIRE(spares() == 4);
  uint64_t end = 300;
  for (; end < 400; ++end) REQUIRE(node.AppendNow(stream, end, 1).ok());
  REQUIRE(node.TrimNow(stream, end).ok());
  node.world.RunUntil([&] { return spares() == 4; }, trimmed + std::chrono::seconds(2));
  CHECK(spares() == 4);
  node.world.RunUntil([] { return false; }, trimmed + std::chrono::seconds(30));
  CHECK(spares() == 1);
  REQUIRE(node.AppendNow(stream, end++, 1).ok());
  node.Crash();
  REQUIRE(node.Start().ok());
  CHECK(node.ReadAndCheck(stream, 400, end).empty());
}

TEST_CASE("Journal: segments are recycled and the disk space returns") {
  Node node(7);
  REQUIRE(node.Start().ok());
  StreamId stream = node.StreamFor("s");
  uint64_t next = 0;
  size_t most_segments = 0;
  for (int round = 0; round < 30; ++round) {
    for (int i = 0; i < 20; ++i) {
      REQUIRE(node.AppendNow(stream, next, 1).ok());
      ++next;
    }
    REQUIRE(node.TrimNow(stream, next - 5).ok());
    node.world.RunUntil([] { return false; }, node.world.now() + std::chrono::milliseconds(100));
    most_segments = std::max(most_segments, node.journal->segment_count());
  }
  CHECK(most_segments <= 5);
  CHECK(node.ReadAndCheck(stream, next - 5, next).empty());
  node.Crash();
  REQUIRE(node.Start().ok());
  CHECK(node.ReadAndCheck(stream, next - 5, next).empty());
}

TEST_CASE("Journal: rot below the synced mark is a declared gap and nothing is given out twice") {
  int reported = 0;
  int read_as_lost = 0;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    JournalOptions options = Node::SmallOptions();
    options.checkpoint_bytes = seed % 3 == 0 ? 3 * 1024 : 1 << 20;  // damage below one as well
    Node node(seed, options);
    REQUIRE(node.Start().ok());
    StreamId stream = node.StreamFor("s");
    uint64_t next = 0;
    for (int i = 0; i < 12; ++i) {
      REQUIRE(node.AppendNow(stream, next, 2).ok());
      next += 2;
    }
    // Let the idle mark come, then crash, so that the next start has to look at the bytes.
    node.world.RunUntil([] { return false; }, node.world.now() + std::chrono::milliseconds(200));
    node.Crash();
    std::string segment;
    for (const std::string& name : node.image.names()) {
      if (name.ends_with(".seg") && segment.empty()) segment = name;
    }
    std::string bytes = node.image.contents(segment);
    uint64_t used = bytes.find_last_not_of('\0');
    node.image.FlipBit(segment, node.world.RandomBelow(used - 200));
    Status started = node.Start();
    INFO(started.ToString());
    REQUIRE(started.ok());
    bool damaged = !node.journal->damage().empty();
    reported += damaged;
    Stream* found = node.journal->streams().Find("s");
    if (found == nullptr) {
      CHECK(node.journal->streams().lost_bound().value_or(0) >= next);
      continue;
    }
    CHECK(found->state->end() >= next);
    CHECK(static_cast<CountingState&>(*found->state).damaged() == damaged);
    auto lost = node.ReadAndCheck(found->id, 0, found->state->end());
    uint64_t positions = 0;
    for (auto [begin, end] : lost) positions += end - begin;
    CHECK(positions <= 4);
    read_as_lost += positions > 0;
    // And it stays that way.
    node.Crash();
    REQUIRE(node.Start().ok());
    found = node.journal->streams().Find("s");
    REQUIRE(found != nullptr);
    CHECK(found->state->end() >= next);
    CHECK(node.ReadAndCheck(found->id, 0, found->state->end()) == lost);
  }
  // The bit may also fall on padding, or on a group header whose entries stay readable.
  CHECK(reported >= 30);
  CHECK(read_as_lost >= 20);
}

TEST_CASE("Journal: a corrupt length in another stream's frame hides no entry") {
  const int seed = GENERATE(range(1, 13));
  CAPTURE(seed);
  Node node(seed, JournalOptions());
  REQUIRE(node.Start().ok());
  const StreamId bad = node.StreamFor("bad");
  const StreamId good = node.StreamFor("good");
  for (uint64_t i = 0; i < 40; ++i) {
    REQUIRE(node.AppendNow(bad, i, 1).ok());
    REQUIRE(node.AppendNow(good, i, 1).ok());
  }
  int corrupted = 0;
  for (const std::string& name : node.image.names()) {
    const std::string bytes = name.ends_with(".seg") ? node.image.contents(name) : "";
    for (size_t at = 0; at + kFrameHeaderBytes <= bytes.size(); at += 8) {
      const std::string_view rest = std::string_view(bytes).substr(at);
      if (!MayBeFrame(rest) || ClaimedStream(rest) != bad) continue;
      node.image.FlipBit(name, at + 8 + seed % 2);
      ++corrupted;
    }
  }
  CHECK(corrupted >= 40);
  CHECK(node.ReadAndCheck(good, 0, 40).empty());
  CHECK_FALSE(node.ReadAndCheck(bad, 0, 40).empty());
}

TEST_CASE("Journal: a failed sync is final and nothing behind it is acknowledged") {
  Node node(3);
  REQUIRE(node.Start().ok());
  StreamId stream = node.StreamFor("s");
  REQUIRE(node.AppendNow(stream, 0, 1).ok());
  node.image.FailNextSync();
  Status failed = node.AppendNow(stream, 1, 1);
  CHECK(absl::IsUnknown(failed));
  Status after = node.AppendNow(stream, 2, 1);
  CHECK(absl::IsInternal(after));
  CHECK(Message(after).find("stopped after an error") != std::string::npos);
  node.Crash();
  REQUIRE(node.Start().ok());
  CHECK(node.journal->streams().Find("s")->state->end() >= 1);
}

TEST_CASE("Journal: a reader beside the writer sees what is durable, across segments") {
  Node node(11);
  REQUIRE(node.Start().ok());
  StreamId stream = node.StreamFor("s");
  REQUIRE(node.AppendNow(stream, 0, 1).ok());
  node.world.RunUntil([] { return false; }, node.world.now() + std::chrono::milliseconds(100));
  auto opened =
      RunTask(node.world, *node.env, JournalView::Open(*node.env, "journal", NewCountingState));
  REQUIRE(opened.has_value());
  INFO(opened->status().ToString());
  REQUIRE(opened->ok());
  std::unique_ptr<JournalView> view = **std::move(opened);
  uint64_t next = 1;
  for (int round = 0; round < 40; ++round) {
    for (int i = 0; i < 5; ++i) REQUIRE(node.AppendNow(stream, next++, 1).ok());
    if (round % 2 == 0) {
      node.world.RunUntil([] { return false; }, node.world.now() + std::chrono::milliseconds(50));
    }
    auto refreshed = RunTask(node.world, *node.env, view->Refresh());
    REQUIRE(refreshed->ok());
    uint64_t end = view->streams().Find("s")->state->end();
    CHECK(end <= next);
    CHECK(end + 1 >= next);
    if (round % 2 == 0) CHECK(end == next);
    auto read = RunTask(node.world, *node.env, view->Read(stream, end - 1, end, 100));
    REQUIRE(read->ok());
    CHECK((*read)->entries.size() == 1);
  }
  CHECK(node.journal->segment_count() > 4);
  auto damage = RunTask(node.world, *node.env, view->Verify());
  REQUIRE(damage->ok());
  CHECK((*damage)->empty());
  view.reset();
}

// A reader in another process, on the disk of `node`, whatever has become of its writer.
class Beside {
 public:
  explicit Beside(Node& node) : node_(node), env_(node.world, node.image, "reader") {}
  ~Beside() {
    env_.Crash();
    view_.reset();
  }

  void Open() {
    auto opened = RunTask(node_.world, env_, JournalView::Open(env_, "journal", NewCountingState));
    REQUIRE(opened.has_value());
    INFO(opened->status().ToString());
    REQUIRE(opened->ok());
    view_ = **std::move(opened);
  }
  Status Refresh() { return *RunTask(node_.world, env_, view_->Refresh()); }
  uint64_t End() const {
    Stream* stream = view_->streams().Find("s");
    return stream == nullptr ? 0 : stream->state->end();
  }
  // Looks now and then until it shows `end` positions.
  void AwaitEnd(uint64_t end) {
    for (int look = 0; look < 20 && End() < end; ++look) {
      REQUIRE(Refresh().ok());
      REQUIRE(
          RunTask(node_.world, env_, env_.scheduler().Sleep(std::chrono::milliseconds(10)))->ok());
    }
    CHECK(End() == end);
  }
  std::vector<Damage> Verify() {
    auto damage = RunTask(node_.world, env_, view_->Verify());
    REQUIRE(damage->ok());
    return **damage;
  }

 private:
  Node& node_;
  SimEnv env_;
  std::unique_ptr<JournalView> view_;
};

TEST_CASE("Journal: a reader sees what a killed writer acknowledged last, and it stays") {
  for (bool power_cut : {false, true}) {
    Node node(21);
    REQUIRE(node.Start().ok());
    StreamId stream = node.StreamFor("s");
    for (uint64_t i = 0; i < 5; ++i) REQUIRE(node.AppendNow(stream, i, 1).ok());
    Beside follower(node);
    follower.Open();
    REQUIRE(node.AppendNow(stream, 5, 1).ok());
    node.KillProcess();
    Beside late(node);
    late.Open();
    CHECK(late.End() == 6);
    follower.AwaitEnd(6);
    if (power_cut) node.image.Crash();
    REQUIRE(node.Start().ok());
    CHECK(node.journal->streams().Find("s")->state->end() == 6);
  }
}

TEST_CASE("Journal: a follower sees the last entries of a writer that stopped at once") {
  Node node(22);
  REQUIRE(node.Start().ok());
  StreamId stream = node.StreamFor("s");
  REQUIRE(node.AppendNow(stream, 0, 1).ok());
  Beside follower(node);
  follower.Open();
  REQUIRE(node.AppendNow(stream, 1, 1).ok());
  node.Stop();
  follower.AwaitEnd(2);
}

TEST_CASE("Journal: a full disk hides no entry from a reader, beside its writer or after it") {
  for (uint64_t room = 0; room < 24'000; room += 500) {
    CAPTURE(room);
    Node node(23);
    REQUIRE(node.Start().ok());
    StreamId stream = node.StreamFor("s");
    uint64_t next = 0;
    for (int i = 0; i < 5; ++i) REQUIRE(node.AppendNow(stream, next++, 1).ok());
    Beside follower(node);
    follower.Open();
    node.image.SetCapacity(node.image.used() + room);
    while (node.AppendNow(stream, next, 1).ok()) ++next;
    follower.AwaitEnd(next);
    Beside late(node);
    late.Open();
    CHECK(late.End() == next);
    node.Stop();
    follower.AwaitEnd(next);
    Beside last(node);
    last.Open();
    CHECK(last.End() == next);
  }
}

TEST_CASE("Journal: what a failed sync covered is not shown, for it may vanish") {
  Node node(24);
  REQUIRE(node.Start().ok());
  StreamId stream = node.StreamFor("s");
  REQUIRE(node.AppendNow(stream, 0, 1).ok());
  node.image.FailNextSync();
  CHECK(absl::IsUnknown(node.AppendNow(stream, 1, 1)));
  Beside reader(node);
  reader.Open();
  CHECK(reader.End() == 1);
  node.Crash();
  REQUIRE(node.Start().ok());
  CHECK(node.journal->streams().Find("s")->state->end() == 1);
}

TEST_CASE("Journal: no rotten file beside the segments hides anything, and verify names it") {
  size_t damaged = 0;
  for (size_t which = 0; which <= damaged; ++which) {
    Node node(25);
    uint64_t next = 0;
    for (int life = 0; life < 3; ++life) {
      REQUIRE(node.Start().ok());
      StreamId stream = node.StreamFor("s");
      for (int i = 0; i < 30; ++i) REQUIRE(node.AppendNow(stream, next++, 1).ok());
      node.Stop();
    }
    std::vector<std::string> files;
    for (const std::string& name : node.image.names()) {
      if (name.ends_with(".idx")) files.push_back(name);
    }
    REQUIRE(files.size() >= 4);
    damaged = files.size();
    // Each of them alone, then all at once.
    std::vector<std::string> expected;
    for (size_t i = 0; i < files.size(); ++i) {
      if (which != i && which != files.size()) continue;
      node.image.FlipBit(files[i], 20);
      expected.push_back(files[i]);
    }
    Beside reader(node);
    reader.Open();
    CHECK(reader.End() == next);
    std::vector<std::string> named;
    for (const Damage& damage : reader.Verify()) named.push_back("journal/" + damage.file);
    std::sort(named.begin(), named.end());
    CHECK(named == expected);
    REQUIRE(node.Start().ok());
    CHECK(node.ReadAndCheck(node.StreamFor("s"), 0, next).empty());
    // What the next life needs it makes again.
    REQUIRE(node.AppendNow(node.StreamFor("s"), next++, 1).ok());
    node.Stop();
    REQUIRE(node.Start().ok());
    REQUIRE(node.AppendNow(node.StreamFor("s"), next++, 1).ok());
    node.Stop();
    Beside after(node);
    after.Open();
    CHECK(after.Verify().empty());
  }
}

TEST_CASE("Journal: either checkpoint may rot when older segments are recycled") {
  for (const char* rotten : {"journal/checkpoint-1.idx", "journal/checkpoint-2.idx"}) {
    for (int more = 0; more < 40; more += 5) {
      CAPTURE(rotten, more);
      Node node(29);
      REQUIRE(node.Start().ok());
      StreamId stream = node.StreamFor("s");
      uint64_t next = 0;
      for (int i = 0; i < 200; ++i) REQUIRE(node.AppendNow(stream, next++, 1).ok());
      REQUIRE(node.TrimNow(stream, next - 1).ok());
      node.world.RunUntil([] { return false; }, node.world.now() + std::chrono::seconds(1));
      REQUIRE(node.journal->segment_count() < 6);
      for (int i = 0; i < more; ++i) REQUIRE(node.AppendNow(stream, next++, 1).ok());
      REQUIRE(node.TrimNow(stream, next - 1).ok());
      node.Crash();
      node.image.FlipBit(rotten, 30);
      Status started = node.Start();
      INFO(started.ToString());
      REQUIRE(started.ok());
      CHECK(node.journal->damage().empty());
      CHECK(node.ReadAndCheck(stream, next - 1, next).empty());
    }
  }
}

TEST_CASE("Journal: lives that are all killed early leave a checkpoint all the same") {
  Node node(28);
  uint64_t next = 0;
  for (int life = 0; life < 30; ++life) {
    REQUIRE(node.Start().ok());
    for (int i = 0; i < 3; ++i) REQUIRE(node.AppendNow(node.StreamFor("s"), next++, 1).ok());
    node.world.RunUntil([] { return false; }, node.world.now() + std::chrono::milliseconds(100));
    node.Crash();
  }
  CHECK_FALSE(node.image.contents("journal/checkpoint-1.idx").empty());
}

TEST_CASE("Journal: a checkpoint costs a part of what was written since, however many streams") {
  JournalOptions options = Node::SmallOptions();
  options.segment_bytes = 64 * 1024;
  Node node(27, options);
  REQUIRE(node.Start().ok());
  uint64_t checkpoints = 0;
  std::string last;
  // Each stream lives for one entry and is never trimmed, like the loglets of a log that is swapped
  // again and again.
  for (uint64_t i = 0; i < 3000; ++i) {
    REQUIRE(node.AppendNow(node.StreamFor("s" + std::to_string(i)), 0, 1).ok());
    std::string now = node.image.contents("journal/checkpoint-1.idx") +
                      node.image.contents("journal/checkpoint-2.idx");
    if (now != last) checkpoints += now.size() / 2;
    last = now;
  }
  uint64_t journal = node.journal->stats().bytes;
  uint64_t indexes = 0;
  for (const std::string& name : node.image.names()) {
    bool is_index = name.ends_with(".idx") && name.find("checkpoint") == std::string::npos;
    if (is_index) indexes += node.image.contents(name).size();
  }
  CHECK(checkpoints < journal / 2);
  CHECK(indexes < journal / 4);
}

TEST_CASE("Journal: a follower whose segment was recycled is told to open the journal again") {
  Node node(26);
  REQUIRE(node.Start().ok());
  StreamId stream = node.StreamFor("s");
  REQUIRE(node.AppendNow(stream, 0, 1).ok());
  Beside follower(node);
  follower.Open();
  uint64_t next = 1;
  for (int round = 0; round < 10; ++round) {
    for (int i = 0; i < 20; ++i) REQUIRE(node.AppendNow(stream, next++, 1).ok());
    REQUIRE(node.TrimNow(stream, next - 1).ok());
  }
  node.world.RunUntil([] { return false; }, node.world.now() + std::chrono::seconds(1));
  CHECK(absl::IsUnavailable(follower.Refresh()));
  follower.Open();
  CHECK(follower.End() == next);
}

TEST_CASE("Journal: the lost last block of an idle journal is a gap, whose positions stay used") {
  Node node(GENERATE(1, 2), JournalOptions());
  REQUIRE(node.Start().ok());
  const StreamId stream = node.StreamFor("a");
  for (uint64_t at = 0; at < 20; ++at) REQUIRE(node.AppendNow(stream, at, 1).ok());
  const uint64_t end = node.journal->durable_end().offset;
  // A node's probes of its disk do not make the journal busy.
  for (int i = 0; i < 6; ++i) {
    node.journal->Probe();
    RunTask(node.world, *node.env, node.env->scheduler().Sleep(std::chrono::milliseconds(500)));
  }
  node.Crash();
  for (const std::string& name : node.image.names()) {
    if (name.ends_with("1.seg"))
      node.image.Overwrite(name, (end - 1) / 4096 * 4096, std::string(8192, '\0'));
  }
  REQUIRE(node.Start().ok());
  CHECK(node.journal->streams().Find(stream)->state->end() == 20);
  CHECK(node.ReadAndCheck(stream, 0, 20).back().second == 20);
}

TEST_CASE("Journal: an idle journal writes one checkpoint, and large ones only rarely") {
  Node node(2, JournalOptions());
  REQUIRE(node.Start().ok());
  for (int i = 0; i < 20'000; ++i) node.StreamFor(std::to_string(i) + std::string(40, 'k'));
  const StreamId stream = node.StreamFor("a");
  const auto written_in_a_minute = [&](bool appends) {
    const uint64_t before = node.image.bytes_written();
    for (uint64_t at = 0; at < 20; ++at) {
      if (appends) REQUIRE(node.AppendNow(stream, at, 1).ok());
      RunTask(node.world, *node.env, node.env->scheduler().Sleep(std::chrono::seconds(3)));
    }
    return node.image.bytes_written() - before;
  };
  written_in_a_minute(false);
  CHECK(written_in_a_minute(false) == 0);
  const uint64_t sparse = written_in_a_minute(true);
  CHECK(sparse > 2 << 20);
  CHECK(sparse < 6 << 20);
}

}  // namespace
}  // namespace vlog::storage::journal_test

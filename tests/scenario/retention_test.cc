// Retention is never early, and a seek by time never skips.
#include "consume/catalog.h"
#include "scenario/archive_world.h"
#include "smr/record.h"

namespace vlog::testing::retention_test {
namespace {

using Catch::Contains;

uint64_t TrimPointOf(ArchiveWorld& world) {
  return world.Retry([&] { return world.log->TrimPoint(); })->value();
}

TEST_CASE("Marks: a month of them is short, and no interval exceeds a sixteenth of its age") {
  virtuallog::Marks marks;
  constexpr int64_t kMonth = int64_t{30} * 86'400'000;
  for (int64_t at = 0; at <= kMonth; at += 10'000) {
    marks.Add({at, Lsn(at + 1)});
    if (at % 600'000 == 0) marks.Thin(1000);
  }
  CHECK(marks.all.size() < 400);
  for (size_t i = 1; i < marks.all.size(); ++i) {
    REQUIRE(marks.all[i].at - marks.all[i - 1].at <=
            std::max<int64_t>(10'000, (kMonth - marks.all[i].at) / 16));
  }
  marks.Add({5, Lsn(2 * kMonth)});
  CHECK(marks.last().at == kMonth);
  CHECK(marks.Before(0) == Lsn());
  CHECK(marks.Before(1) == Lsn(1));
}

TEST_CASE("Retention: by time it is never early and a little late, also when keepers die") {
  ArchiveWorld world(1);
  REQUIRE(world.user.Run(world.log->SetRetention({seconds(64)})).ok());
  std::vector<Instant> appended;
  for (int second = 0; second < 200; ++second) {
    appended.push_back(world.nodes.world.now());
    world.Append(1);
    if (second % 50 == 0) world.Swap("raft");
    if (second == 90) world.nodes.Crash(world.Kept().keeper.value());
    world.nodes.RunFor(seconds(1));
    uint64_t first = TrimPointOf(world);
    Instant now = world.nodes.world.now();
    if (first > 0) REQUIRE(now - appended[first - 1] >= seconds(64));
    REQUIRE(now - appended[first] <= seconds(64 + 15));
  }
  world.nodes.RunFor(seconds(70));
  CHECK(TrimPointOf(world) == 200);
}

TEST_CASE("Retention: by size it keeps the limit and at most an eighth more") {
  ArchiveWorld world(2);
  world.Append(300, 1000);
  REQUIRE(world.user.Run(world.log->SetRetention({.keep_bytes = 100'000})).ok());
  for (int round = 0; round < 10; ++round) {
    world.nodes.RunFor(seconds(3));
    uint64_t kept = 0;
    for (const auto& [lsn, record] : world.Written(TrimPointOf(world))) kept += record.size();
    CHECK((kept >= 100'000 && kept <= 112'500));
    world.Append(round % 2 == 0 ? 20 : 300, round % 2 == 0 ? 3000 : 30);
  }
}

TEST_CASE("Retention: it stops at a consumer's cursor, and refuses the cursor's own log") {
  ArchiveWorld world(3);
  world.Append(10);
  consume::ConsumerOptions options;
  options.name = "mail";
  auto state = world.user.Run(consume::OpenOrCreate(*world.user.cluster, world.log, options));
  REQUIRE(world.user.Run(consume::Seek(*world.user.cluster, {"a", "mail"}, Lsn(4))).ok());
  REQUIRE(world.user.Run(world.log->SetRetention({seconds(1)})).ok());
  world.nodes.RunFor(seconds(20));
  CHECK(TrimPointOf(world) == 4);
  CHECK(absl::IsInvalidArgument(world.user.Run(state.value()->SetRetention({seconds(1)}))));
  REQUIRE(world.user.Run(consume::Seek(*world.user.cluster, {"a", "mail"}, Lsn(9))).ok());
  world.nodes.RunFor(seconds(10));
  CHECK(TrimPointOf(world) == 9);
}

TEST_CASE("Retention: it never cuts a state machine's log, also one that becomes that later") {
  ArchiveWorld world(4);
  REQUIRE(world.user.Run(world.log->SetRetention({seconds(5)})).ok());
  std::string record = smr::EncodeRecord(smr::RecordKind::kTick, WallTime(), "");
  REQUIRE(world.user.Run(world.appender->Append(record)).ok());
  world.nodes.RunFor(minutes(1));
  CHECK(TrimPointOf(world) == 0);
  CHECK_THAT(world.Kept().fault.error, Contains("state machine"));
  CHECK(absl::IsInvalidArgument(world.user.Run(world.log->SetRetention({hours(5)}))));
  REQUIRE(world.user.Run(world.log->SetRetention({})).ok());
  world.nodes.RunFor(seconds(2));
  CHECK(world.Kept() == virtuallog::Keeping());
}

TEST_CASE("Retention: a keeper whose clock jumps neither expires nor marks by it") {
  for (Duration error : {hours(1000), hours(-1000)}) {
    ArchiveWorld world(5);
    REQUIRE(world.user.Run(world.log->SetRetention({minutes(10)})).ok());
    world.Append(3);
    world.nodes.RunFor(seconds(20));
    world.nodes.SetWallClockError(world.Kept().keeper.value(), error);
    world.nodes.RunFor(minutes(4));
    world.Append(3);
    world.nodes.RunFor(minutes(4));
    CHECK(TrimPointOf(world) == 0);
    world.nodes.RunFor(minutes(3));
    CHECK(TrimPointOf(world) == 3);
    world.nodes.RunFor(minutes(4));
    CHECK(TrimPointOf(world) == 6);
  }
}

TEST_CASE("Seek: it never skips a record, and is as close as the marks or the segments allow") {
  for (bool marked : {false, true}) {
    ArchiveWorld world(6);
    if (marked) REQUIRE(world.user.Run(world.log->SetRetention({hours(1)})).ok());
    std::vector<WallTime> before;
    for (int second = 0; second < 120; ++second) {
      if (second % 40 == 0) world.Swap("paxos");
      world.nodes.RunFor(seconds(1));
      before.push_back(world.Now());
      world.Append(1);
    }
    for (uint64_t lsn = 0; lsn < 120; ++lsn) {
      CAPTURE(marked, lsn);
      uint64_t at = world.user.Run(world.log->LsnAt(before[lsn])).value().value();
      CHECK((marked ? at <= lsn && at + 11 >= lsn : at == lsn / 40 * 40));
    }
  }
}

}  // namespace
}  // namespace vlog::testing::retention_test

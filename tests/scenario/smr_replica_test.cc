// Replicas in processes of their own, on one log whose loglets are swapped and lost under them.
#include <catch2/catch.hpp>

#include "embedded/open_replica.h"
#include "env/real/temp_directory.h"
#include "scenario/replica_world.h"

namespace vlog::testing::smr_replica_test {
namespace {

using smr::Replica;
using std::chrono::milliseconds;
using std::chrono::seconds;

// The list of all commands; its result is how many came before.
class Journal final : public smr::SmallMachine {
 public:
  std::string Apply(const smr::Entry& entry) override {
    entries.emplace_back(entry.command);
    return std::to_string(entries.size() - 1);
  }
  std::string Save() const override { return std::to_string(entries.size()); }
  Status Restore(std::string_view) override { return absl::UnimplementedError("not here"); }
  WallTime wakes() const override { return {wakes_at}; }
  void Tick(const smr::Entry& entry) override {
    ticks.push_back(entry.time.unix_millis);
    wakes_at = INT64_MAX;
  }

  std::vector<std::string> entries;
  int64_t wakes_at = INT64_MAX;
  std::vector<int64_t> ticks;
};

Task<Status> CloseLog(virtuallog::SharedLog* log) {
  co_await log->Close();
  co_return absl::OkStatus();
}

using Replicas = ReplicaWorld<Journal>;

TEST_CASE("Replicas: all see the same commands in the same order, and each is told its result") {
  Replicas r;
  auto a = r.Start("a");
  auto b = r.Start("b");
  CHECK(*r.Propose("a", *a, "one") == "0");
  CHECK(*r.Propose("b", *b, "two") == "1");
  CHECK(*r.Propose("a", *a, "three") == "2");
  REQUIRE(r.Sync("b", *b).ok());
  CHECK(b->machine.entries == std::vector<std::string>{"one", "two", "three"});
  CHECK(a->machine.entries == b->machine.entries);
  // Who comes later has caught up when he starts.
  auto c = r.Start("c");
  CHECK(c->machine.entries == a->machine.entries);
}

TEST_CASE("Replicas: answers come in the order of the calls while the loglets are swapped") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    Replicas r(seed);
    auto a = r.Start("a");
    auto b = r.Start("b");
    auto answers = std::make_shared<std::vector<StatusOr<std::string>>>();
    constexpr int kCommands = 300;
    for (int i = 0; i < kCommands; ++i) {
      Replicas::ProposeSoon(i % 3 == 0 ? *b : *a, "c" + std::to_string(i), answers);
      if (i % 60 == 30) r.w.Swap("c");
    }
    REQUIRE(r.w.Until([&] { return answers->size() == kCommands; }));
    REQUIRE(r.Sync("a", *a).ok());
    REQUIRE(r.Sync("b", *b).ok());
    CHECK(a->machine.entries.size() == kCommands);
    CHECK(a->machine.entries == b->machine.entries);
    for (const StatusOr<std::string>& answer : *answers) CHECK(answer.ok());
  }
}

TEST_CASE("Replicas: a fresh read holds all that anybody was told, by one check for many") {
  Replicas r;
  auto a = r.Start("a");
  auto b = r.Start("b");
  for (int i = 0; i < 50; ++i) {
    REQUIRE(r.Propose("a", *a, "x").ok());
    auto size = [&b] { return b->machine.entries.size(); };
    StatusOr<size_t> seen = r.w.Run("b", b->replica->Read(size));
    REQUIRE(seen.ok());
    CHECK(*seen == static_cast<size_t>(i) + 1);
  }
  // A check that is young enough serves without another one.
  CHECK(r.w.Run("b", b->replica->SyncWithin(seconds(60))).ok());
}

TEST_CASE("Replicas: what waits when a replica goes ends as unknown, and its log closes") {
  Replicas r;
  auto a = r.Start("a");
  auto answers = std::make_shared<std::vector<StatusOr<std::string>>>();
  for (int i = 0; i < 5; ++i) Replicas::ProposeSoon(*a, "x", answers);
  a->replica.reset();
  REQUIRE(r.w.Until([&] { return answers->size() == 5; }));
  for (const StatusOr<std::string>& answer : *answers) {
    CHECK(absl::IsUnknown(answer.status()));
  }
  // Nothing touches the machine any more.
  size_t before = a->machine.entries.size();
  auto b = r.Start("b");
  REQUIRE(r.Propose("b", *b, "y").ok());
  r.w.Pass(seconds(1));
  CHECK(a->machine.entries.size() == before);
}

TEST_CASE("Replicas: an answer may let go of the replica that gives it") {
  Replicas r;
  auto a = r.Start("a");
  bool told = false;
  a->replica->Propose("x", [&](StatusOr<std::string> answer) {
    CHECK(answer.ok());
    a->replica.reset();
    told = true;
  });
  auto answers = std::make_shared<std::vector<StatusOr<std::string>>>();
  Replicas::ProposeSoon(*a, "y", answers);
  REQUIRE(r.w.Until([&] { return told && answers->size() == 1; }));
  CHECK(absl::IsUnknown(answers->front().status()));
  CHECK(a->machine.entries == std::vector<std::string>{"x"});
  r.w.Pass(seconds(1));
}

TEST_CASE("Replicas: a command that is refused is applied nowhere") {
  Replicas r;
  auto a = r.Start("a");
  std::string large(smr::kMaxLargeCommandBytes + 1, 'x');
  CHECK(absl::IsInvalidArgument(r.Propose("a", *a, large).status()));
  large.resize(smr::kMaxCommandBytes);
  CHECK(r.Propose("a", *a, large).ok());
  auto b = r.Start("b");
  CHECK(b->machine.entries.size() == 1);
}

TEST_CASE("Replicas: a machine is told the time without any command, once") {
  Replicas r;
  auto a = r.Start("a");
  auto b = r.Start("b");
  int64_t now = r.w.Env("a").WallNow().unix_millis;
  a->machine.wakes_at = b->machine.wakes_at = now + 500;
  REQUIRE(r.Propose("a", *a, "set").ok());
  REQUIRE(r.Sync("b", *b).ok());
  REQUIRE(r.w.Until([&] { return !a->machine.ticks.empty() && !b->machine.ticks.empty(); }));
  CHECK(a->machine.ticks == b->machine.ticks);
  CHECK(a->machine.ticks.front() >= now + 500);
  CHECK(a->machine.entries.size() == 1);
}

TEST_CASE("Replicas: records of others are void, and a trimmed log is told") {
  Replicas r;
  auto a = r.Start("a");
  r.w.Append("c", "hello");
  REQUIRE(r.Propose("a", *a, "x").ok());
  CHECK(a->replica->status().foreign_records == 1);
  CHECK(a->machine.entries == std::vector<std::string>{"x"});
  REQUIRE(r.w.Run("c", r.w.Log("c").ForceTrim(Lsn(1))).ok());
  Journal late;
  Status started = r.w.Run("d", Replica::Start(r.w.Log("d"), late)).status();
  CHECK(absl::IsOutOfRange(started));
  CHECK(Message(started).find("trimmed") != std::string::npos);
  CHECK(r.Propose("a", *a, "y").ok());  // who has applied it goes on
}

TEST_CASE("Replicas: a log that closes ends its replicas and all that waits for them") {
  Replicas r;
  auto a = r.Start("a");
  a->machine.wakes_at = 1;  // a fresh read would write the time
  auto answers = std::make_shared<std::vector<StatusOr<std::string>>>();
  Replicas::ProposeSoon(*a, "x", answers);
  auto proposed = StartTask(r.w.Env("a"), a->replica->Propose("y"));
  auto synced = StartTask(r.w.Env("a"), a->replica->Sync());
  auto closed = StartTask(r.w.Env("a"), CloseLog(&r.w.Log("a")));
  // The fake register answers a watch only when its time is over.
  REQUIRE(r.w.Until([&] { return closed->has_value(); }, seconds(90)));
  REQUIRE(r.w.Until([&] { return synced->has_value() && proposed->has_value(); }));
  REQUIRE(answers->size() == 1);
  // What was on its way may be in the log; what came too late is not.
  CHECK((answers->front().ok() || absl::IsUnknown(answers->front().status())));
  const Status& late = (**proposed).status();
  CHECK((late.ok() || absl::IsUnknown(late) || absl::IsFailedPrecondition(late)));
  CHECK(absl::IsFailedPrecondition(r.Propose("a", *a, "z").status()));
  CHECK(absl::IsCancelled(r.Sync("a", *a)));
  a->replica.reset();
}

TEST_CASE("Replicas: of a log that has ended the state is still read, and lets go") {
  Replicas r;
  auto a = r.Start("a");
  REQUIRE(r.Propose("a", *a, "x").ok());
  REQUIRE(r.w.Run("c", r.w.Log("c").SealLog("enough")).ok());
  CHECK(absl::IsFailedPrecondition(r.Propose("a", *a, "y").status()));
  CHECK(r.Sync("a", *a).ok());
  CHECK(r.Start("b")->machine.entries == std::vector<std::string>{"x"});
}

TEST_CASE("Replicas: a machine that waits for a time from the start is told it") {
  Replicas r;
  Member<Journal> member;
  member.machine.wakes_at = r.w.Env("a").WallNow().unix_millis + 100;
  auto started = r.w.Run("a", Replica::Start(r.w.Log("a"), member.machine));
  REQUIRE(started.ok());
  CHECK(r.w.Until([&] { return !member.machine.ticks.empty(); }));
}

// Each command takes longer than a turn of the loop has.
class Slow final : public smr::SmallMachine {
 public:
  std::string Apply(const smr::Entry& entry) override {
    uint64_t sum = entry.command.size();
    for (uint64_t i = 0; i < 100'000; ++i) sum = sum * 31 + i;
    return std::to_string(applied++) + (sum == 7 ? "!" : "");
  }
  std::string Save() const override { return std::to_string(applied); }
  Status Restore(std::string_view) override { return absl::UnimplementedError("not here"); }
  uint64_t applied = 0;
};

TEST_CASE("Replicas: a slow machine is given its commands a few at a time, each once, in order") {
  env::TempDirectory folder;
  Slow machine;
  auto replica = embedded::OpenReplica(folder.path(), machine);
  REQUIRE(replica.ok());
  std::vector<std::future<StatusOr<std::string>>> answers;
  for (int i = 0; i < 500; ++i) answers.push_back((*replica)->ProposeAsync("x"));
  for (size_t i = 0; i < answers.size(); ++i) CHECK(*answers[i].get() == std::to_string(i));
  CHECK(*(*replica)->Read([&machine] { return machine.applied; }) == 500);
  CHECK((*replica)->status().position == Lsn(501));
  replica->reset();
  Slow again;
  auto reopened = embedded::OpenReplica(folder.path(), again);
  REQUIRE(reopened.ok());
  CHECK(again.applied == 500);
}

TEST_CASE("Replicas: commands that are few but slow make a snapshot due") {
  bool by_time = GENERATE(false, true);
  env::TempDirectory folder;
  Slow machine;
  smr::ReplicaOptions options;
  options.image_every_time = by_time ? Duration(1) : std::chrono::hours(1);
  auto replica = embedded::OpenReplica(folder.path(), machine, {}, options);
  REQUIRE(replica.ok());
  REQUIRE((*replica)->Propose("x").ok());
  replica->reset();
  // It cannot load one.
  Slow again;
  CHECK(absl::IsUnimplemented(embedded::OpenReplica(folder.path(), again).status()) == by_time);
}

TEST_CASE("Replicas: one that dies in between leaves each of its commands applied once or never") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    Replicas r(seed);
    auto a = r.Start("a");
    auto b = r.Start("b");
    auto answers = std::make_shared<std::vector<StatusOr<std::string>>>();
    for (int i = 0; i < 40; ++i) Replicas::ProposeSoon(*a, "a" + std::to_string(i), answers);
    r.w.Until([&] { return answers->size() >= seed; });
    size_t told = answers->size();
    r.Kill("a", std::move(a));
    REQUIRE(r.Propose("b", *b, "after").ok());
    REQUIRE(r.Sync("b", *b).ok());
    const std::vector<std::string>& all = b->machine.entries;
    REQUIRE(all.size() >= told + 1);
    for (size_t i = 0; i + 1 < all.size(); ++i) CHECK(all[i] == "a" + std::to_string(i));
  }
}

TEST_CASE("Replicas: a check is as old as the machine was suspended since") {
  Replicas r;
  auto a = r.Start("a");
  REQUIRE(r.Sync("a", *a).ok());
  r.w.PauseNodes(seconds(60));
  auto within_a_minute = [&] {
    return r.w.Run("a", a->replica->SyncWithin(seconds(60), r.w.world.now() + seconds(1)));
  };
  CHECK(within_a_minute().ok());
  r.w.Env("a").Suspend(std::chrono::hours(1));
  CHECK(absl::IsDeadlineExceeded(within_a_minute()));
}

TEST_CASE("Replicas: the log's clock goes on while the machine is suspended") {
  Replicas r;
  auto a = r.Start("a");
  REQUIRE(r.Propose("a", *a, "x").ok());
  WallTime before = a->replica->status().time;
  r.w.Env("a").Suspend(seconds(1000));
  REQUIRE(r.Propose("a", *a, "y").ok());
  CHECK((a->replica->status().time.unix_millis - before.unix_millis) / 1000 == 1000);
}

TEST_CASE("Replicas: one that is closed has told all its answers") {
  Replicas r;
  auto a = r.Start("a");
  auto answers = std::make_shared<std::vector<StatusOr<std::string>>>();
  for (int i = 0; i < 5; ++i) Replicas::ProposeSoon(*a, "x", answers);
  REQUIRE(r.w.Run("a", a->replica->Close()).ok());
  REQUIRE(answers->size() == 5);
  CHECK(answers->back().value_or("") == "4");
  CHECK(absl::IsFailedPrecondition(r.Propose("a", *a, "y").status()));
}

}  // namespace
}  // namespace vlog::testing::smr_replica_test

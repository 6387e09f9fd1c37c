// Replicas whose machine has a store of its own, which fails, is left behind and comes back.
#include <catch2/catch.hpp>

#include "env/sim/sim_blocking_file.h"
#include "scenario/race_world.h"
#include "sim/workloads/stored_map.h"
#include "smr/image_records.h"
#include "smr/place.h"
#include "smr/replica.h"

namespace vlog::testing::smr_stored_test {
namespace {

using smr::Replica;
using std::chrono::milliseconds;
using std::chrono::seconds;

smr::ReplicaOptions Small() {
  smr::ReplicaOptions options;
  options.image_every_bytes = 20'000;
  options.image_grace = milliseconds(1500);
  return options;
}

// A disk that outlives the processes which have their map on it, one at a time.
struct Holder {
  explicit Holder(RaceWorld& w, std::string name) : w(w), name(std::move(name)), disk(w.world) {}

  Status Start() {
    map = std::make_unique<StoredMap>(std::make_unique<env::SimBlockingFile>(disk, "map"));
    auto started = w.Run(name, Replica::Start(w.Log(name), *map, Small()));
    VLOG_RETURN_IF_ERROR(started);
    replica = *std::move(started);
    return absl::OkStatus();
  }
  void Kill() {
    w.Env(name).Crash();
    replica.reset();
    map.reset();
    w.Crash(name);
    disk.Crash();
  }
  StatusOr<std::string> Propose(std::string command) {
    Instant deadline = w.Env(name).scheduler().Now() + seconds(20);
    return w.Run(name, replica->Propose(std::move(command), deadline));
  }
  void Fill(int commands) {
    for (int i = 0; i < commands; ++i) {
      std::string key = "k" + std::to_string(i % 50);
      REQUIRE(Propose(key + " " + std::to_string(next++) + std::string(900, '.')).ok());
    }
  }
  StoredMap::Values Values() {
    auto read = [this] { return map->values(); };
    auto values = w.Run(name, replica->Read(read));
    REQUIRE(values.ok());
    return *std::move(values);
  }

  RaceWorld& w;
  std::string name;
  env::SimDiskImage disk;
  std::unique_ptr<StoredMap> map;
  std::unique_ptr<Replica> replica;
  int next = 0;
};

TEST_CASE("Stored replicas: one that died goes on where its store stands, and all are equal") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    RaceWorld w(seed);
    Holder a(w, "a");
    Holder b(w, "b");
    REQUIRE(a.Start().ok());
    REQUIRE(b.Start().ok());
    for (int round = 0; round < 4; ++round) {
      a.Fill(10);
      b.Kill();
      a.Fill(5);
      if (round == 2) w.Swap("c");
      REQUIRE(b.Start().ok());
      b.Fill(3);
    }
    CHECK(a.Values() == b.Values());
    CHECK(a.Values().size() == 10);
  }
}

TEST_CASE("Stored replicas: who was away behind a trim loads an image, also if he dies in it") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    RaceWorld w(seed);
    Holder a(w, "a");
    Holder b(w, "b");
    REQUIRE(a.Start().ok());
    REQUIRE(b.Start().ok());
    b.Fill(20);
    b.Kill();
    for (int round = 0; round < 4; ++round) {
      a.Fill(60);
      w.Pass(seconds(4));
    }
    REQUIRE(w.Run("a", a.replica->MakeImage()).ok());
    // It dies somewhere in its start.
    b.map = std::make_unique<StoredMap>(std::make_unique<env::SimBlockingFile>(b.disk, "map"));
    auto starting = StartTask(w.Env("b"), Replica::Start(w.Log("b"), *b.map, Small()));
    w.Pass(milliseconds(3 * seed));
    starting.reset();
    b.Kill();
    REQUIRE(b.Start().ok());
    CHECK(a.Values() == b.Values());
  }
}

TEST_CASE("Stored replicas: while a store fails nothing is promised, and afterwards all is there") {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    RaceWorld w(seed);
    Holder a(w, "a");
    Holder b(w, "b");
    REQUIRE(a.Start().ok());
    REQUIRE(b.Start().ok());
    a.Fill(5);
    b.disk.SetCapacity(b.disk.used() + 100);
    auto waits = StartTask(w.Env("b"), b.replica->Propose("x 1"));
    REQUIRE(w.Until([&] { return !b.replica->status().stopped.ok(); }));
    CHECK_FALSE(waits->has_value());
    smr::ReplicaStats failing = b.replica->status().stats;
    CHECK(failing.commits >= 1);
    CHECK(failing.failed_commits == 1);
    CHECK(failing.waiting_commands == 1);
    CHECK(absl::IsUnavailable(b.Propose("y 1").status()));
    CHECK_FALSE(w.Run("b", b.replica->Sync()).ok());
    a.Fill(5);
    w.Pass(seconds(10));
    CHECK(b.replica->status().stats.behind >= seconds(9));
    b.disk.SetCapacity(UINT64_MAX);
    REQUIRE(w.Until([&] { return waits->has_value(); }, seconds(90)));
    CHECK((**waits).ok());
    CHECK(b.Propose("y 2").ok());
    w.Pass(seconds(1));
    CHECK(b.replica->status().stats.behind < seconds(1));
    CHECK(a.Values() == b.Values());
    CHECK(a.Values().at("x") == "1");
  }
}

TEST_CASE("Stored replicas: a process that stops while its store takes no image comes to its end") {
  RaceWorld w(1);
  Holder a(w, "a");
  Holder b(w, "b");
  REQUIRE(a.Start().ok());
  REQUIRE(b.Start().ok());
  b.Fill(3);
  w.world.Pause(w.Life("b"), w.world.now() + seconds(40));
  for (int round = 0; round < 4; ++round) {
    a.Fill(60);
    w.Pass(seconds(4));
  }
  REQUIRE(w.Run("a", a.replica->MakeImage()).ok());
  b.disk.SetCapacity(b.disk.used() + 100);
  REQUIRE(w.Until([&] { return !b.replica->status().stopped.ok(); }, seconds(90)));
  w.Pass(milliseconds(300));
  w.Env("b").scheduler().Stop();
  // Steps, not time, which does not pass for who tries again at once.
  for (int step = 0; step < 10'000 && w.world.Step(); ++step) {
  }
  CHECK(absl::IsCancelled(b.replica->status().stopped));
}

TEST_CASE("Stored replicas: a store rescues a log that was trimmed to its tail") {
  RaceWorld w(1);
  Holder a(w, "a");
  REQUIRE(a.Start().ok());
  a.Fill(3);
  a.replica.reset();
  Lsn tail = w.Run("a", w.Log("a").CheckTail()).value();
  REQUIRE(w.Run("a", w.Log("a").ForceTrim(tail)).ok());
  REQUIRE(a.Start().ok());
  w.Pass(seconds(20));
  Holder b(w, "b");
  REQUIRE(b.Start().ok());
  CHECK(b.replica->status().stats.images_loaded == 1);
}

TEST_CASE("Stored replicas: a store of another log is refused") {
  RaceWorld w(1);
  Holder a(w, "a");
  REQUIRE(a.Start().ok());
  a.Fill(3);
  RaceWorld other(2);
  Holder b(other, "b");
  REQUIRE(b.Start().ok());
  b.Fill(2);
  auto refused = [&](const std::string& why) {
    b.replica.reset();
    StoredMap stolen(std::make_unique<env::SimBlockingFile>(a.disk, "map"));
    Status started = other.Run("b", Replica::Start(other.Log("b"), stolen, Small())).status();
    INFO(started.ToString());
    CHECK(absl::IsFailedPrecondition(started));
    CHECK(Message(started).find(why) != std::string::npos);
    REQUIRE(b.Start().ok());
  };
  refused("the log ends at 3");
  b.Fill(5);
  refused("another log");
}

// Reads no more of an image than it needs.
class Frugal final : public smr::StoredMachine {
 public:
  std::string Apply(const smr::Entry&) override { return ""; }
  std::unique_ptr<smr::Image> Freeze() override { return nullptr; }
  Status Load(smr::Image& image) override { return image.Next().status(); }
  StatusOr<smr::Rows> Open() override { return smr::Rows(); }
  Status Commit(const smr::Rows& changed) override {
    for (const auto& [name, value] : changed) rows[name] = value;
    return absl::OkStatus();
  }
  Status Persist() override { return absl::OkStatus(); }

  smr::Rows rows;
};

TEST_CASE("Stored replicas: an image that is not what its end says never counts as loaded") {
  RaceWorld w(1);
  auto append = [&w](smr::RecordKind kind, const std::string& body) {
    return w.Append("writer", smr::EncodeRecord(kind, WallTime{1}, body));
  };
  smr::ReplicaId writer(7);
  Lsn claim = append(smr::RecordKind::kClaim, smr::EncodeClaim({writer, 1000, true}));
  smr::Place place;
  place.position = claim + 1;
  std::string bytes = smr::EncodePlace(place) + "a state";
  append(smr::RecordKind::kChunk, smr::EncodeChunk({claim, 0, bytes}));
  smr::ImageSum sum;
  sum.Add(bytes + "and more");
  append(smr::RecordKind::kEnd, smr::EncodeEnd({claim, 1, sum}));
  append(smr::RecordKind::kGood, smr::EncodeWord({claim, writer}));
  Frugal machine;
  Status started = w.Run("a", Replica::Start(w.Log("a"), machine)).status();
  INFO(started.ToString());
  CHECK(absl::IsDataLoss(started));
  CHECK_FALSE(machine.rows.at("loading").empty());
}

TEST_CASE("Stored replicas: a start ends with the reason if the store takes nothing") {
  RaceWorld w(1);
  Holder a(w, "a");
  Holder b(w, "b");
  REQUIRE(a.Start().ok());
  a.Fill(5);
  b.disk.SetCapacity(500);
  CHECK_THAT(Message(b.Start()), Catch::Contains("the state machine's store"));
  b.disk.SetCapacity(UINT64_MAX);
  REQUIRE(b.Start().ok());
  CHECK(a.Values() == b.Values());
}

// Its tenth command and those behind it are never committed.
class Failing final : public smr::StoredMachine {
 public:
  std::string Apply(const smr::Entry&) override { return std::to_string(++applied); }
  std::unique_ptr<smr::Image> Freeze() override { return nullptr; }
  Status Load(smr::Image&) override { return absl::OkStatus(); }
  StatusOr<smr::Rows> Open() override { return smr::Rows(); }
  Status Commit(const smr::Rows&) override {
    return applied < 10 ? absl::OkStatus() : absl::InternalError("broken");
  }
  Status Persist() override { return absl::OkStatus(); }

  int applied = 0;
};

TEST_CASE("Stored replicas: no read sees what a commit has failed to take") {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    RaceWorld w(seed);
    Failing machine;
    auto replica = w.Run("a", Replica::Start(w.Log("a"), machine));
    REQUIRE(replica.ok());
    int most = 0;
    auto read = [&] { return most = std::max(most, machine.applied); };
    while ((*replica)->status().stopped.ok()) {
      StartTask(w.Env("a"), (*replica)->Read(read));
      (*replica)->Propose("x", [](const StatusOr<std::string>&) {});
      w.Pass(std::chrono::microseconds(300));
    }
    w.Pass(milliseconds(100));
    CHECK(most < 10);
    CHECK_FALSE(w.Run("a", (*replica)->SyncWithin(seconds(60))).ok());
  }
}

}  // namespace
}  // namespace vlog::testing::smr_stored_test

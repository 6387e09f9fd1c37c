// Machines whose Apply, Save or Restore outlasts the replicas' timeouts.
#include <catch2/catch.hpp>
#include <list>

#include "scenario/race_world.h"
#include "smr/applier.h"
#include "smr/repairs.h"

namespace vlog::testing::smr_slow_test {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::seconds;

struct Times {
  Duration apply{0};
  Duration save{0};
  Duration restore{0};
  Duration commit{0};
};

struct Counter final : smr::SmallMachine {
  std::string Apply(const smr::Entry& /*entry*/) override {
    env->Spend(times.apply);
    return std::to_string(++total);
  }
  std::string Save() const override {
    ++saves;
    env->Spend(times.save);
    return std::to_string(total);
  }
  Status Restore(std::string_view saved) override {
    ++restores;
    env->Spend(times.restore);
    total = std::stoi(std::string(saved));
    return absl::OkStatus();
  }

  env::SimEnv* env = nullptr;
  Times times;
  int total = 0;
  mutable int saves = 0;
  int restores = 0;
};

// The same on a worker, as a machine in C or Python.
struct OnWorker final : smr::StoredMachine {
  std::string Apply(const smr::Entry& entry) override { return counter.Apply(entry); }
  std::unique_ptr<smr::Image> Freeze() override { return counter.Freeze(); }
  Status Load(smr::Image& image) override { return counter.Load(image); }
  StatusOr<smr::Rows> Open() override { return rows; }
  Status Commit(const smr::Rows& changed) override {
    counter.env->Spend(counter.times.commit);
    for (const auto& [key, row] : changed) rows[key] = row;
    return absl::OkStatus();
  }
  Status Persist() override { return absl::OkStatus(); }
  [[nodiscard]] bool has_durable_store() const override { return false; }

  Counter counter;
  smr::Rows rows;
};

struct Process {
  [[nodiscard]] smr::Replica& replica() const { return *started->value().value(); }

  std::string name;
  OnWorker stored;
  Counter& counter = stored.counter;
  Outcome<StatusOr<std::unique_ptr<smr::Replica>>> started;
};

struct World {
  explicit World(bool on_worker) : on_worker(on_worker) {
    options.image_every_bytes = 20'000;
    options.image_grace = milliseconds(500);
  }

  void Launch(Process& p) {
    p.counter.env = &w.Env(p.name);
    smr::Machine& machine = on_worker ? static_cast<smr::Machine&>(p.stored) : p.counter;
    p.started = StartTask(w.Env(p.name), smr::Replica::Start(w.Log(p.name), machine, options));
  }
  Process& Begin(Times times) {
    Process& p = processes.emplace_back();
    p.name = absl::StrCat("p", processes.size());
    p.counter.times = times;
    Launch(p);
    return p;
  }
  Process& Await(Process& p) {
    REQUIRE(w.Until([&] { return p.started->has_value(); }, hours(1)));
    return p;
  }
  Process& Start(Times times = {}) { return Await(Begin(times)); }
  void Kill(Process& p) {
    w.Env(p.name).Crash();
    p.started->reset();
    w.Crash(p.name);
  }
  Status Propose(Process& p, size_t bytes) {
    return w.Run(p.name, p.replica().Propose(std::string(bytes, '.'))).status();
  }
  // One command a second, and a snapshot after every few.
  void Load(Process& p, int commands, size_t bytes = 10'000) {
    for (int i = 0; i < commands; ++i) {
      REQUIRE(Propose(p, bytes).ok());
      w.Pass(seconds(1));
    }
  }
  Outcome<Status> Snapshot(Process& p) { return StartTask(w.Env(p.name), p.replica().MakeImage()); }
  bool Succeeds(const Outcome<Status>& call) {
    return w.Until([&] { return call->has_value(); }, seconds(900)) && call->value().ok();
  }
  smr::ReplicaStatus Inspect() {
    return w.Run("operator", smr::InspectLog(w.Log("operator"))).value().status;
  }
  void FillLog(Process& p) {
    for (int i = 0; i < 80 && Propose(p, 1'000'000).ok();) ++i;
  }
  Lsn TrimPoint() { return w.Run("operator", w.Log("operator").TrimPoint()).value(); }

  const bool on_worker;
  RaceWorld w;
  smr::ReplicaOptions options;
  std::list<Process> processes;
};

TEST_CASE("Slow machines: each replica saves once, however long that takes") {
  World r(GENERATE(false, true));
  CAPTURE(r.on_worker);
  for (int time : {150, 45, 60}) r.Start({.save = seconds(time)});
  Outcome<Status> made = r.Snapshot(r.processes.front());
  r.w.Pass(seconds(1));
  for (Process& p : r.processes) p.replica().Propose(std::string(30'000, '.'), [](const auto&) {});
  REQUIRE(r.Succeeds(made));
  for (Process& p : r.processes) CHECK(p.counter.saves == 1);
}

TEST_CASE("Slow machines: a live claimant keeps its claim, and a dead one loses it") {
  World r(/*on_worker=*/true);
  Process& slow = r.Start({.save = seconds(200)});
  Process& other = r.Start({.save = seconds(3)});
  r.Snapshot(slow);
  r.w.Pass(seconds(1));
  r.Load(other, 120);
  CHECK(other.counter.saves == 1);
  const smr::ReplicaStatus status = r.Inspect();
  CHECK(status.snapshot_attempts == 1);
  REQUIRE(status.busy.size() == 1);
  CHECK(status.busy[0].saving);
  r.Kill(slow);
  REQUIRE(r.w.Until([&] { return other.counter.saves == 2; }, seconds(60)));
  CHECK(r.Inspect().snapshot_attempts == 2);
  r.w.Pass(seconds(10));
  CHECK(r.Inspect().image.has_value());
  CHECK(r.Inspect().snapshot_attempts == 0);
}

TEST_CASE("Slow machines: a claimant loses its claim once the log has reached half its limit") {
  World r(/*on_worker=*/true);
  Process& hung = r.Start({.save = hours(10)});
  Process& other = r.Start();
  r.Snapshot(hung);
  r.w.Pass(seconds(1));
  r.Load(other, 32, 1'000'000);
  CHECK_FALSE(other.replica().status().image.has_value());
  r.Load(other, 2, 1'000'000);
  r.w.Pass(seconds(5));
  CHECK(other.replica().status().image.has_value());
  CHECK(r.Propose(other, 1).ok());
}

TEST_CASE("Slow machines: a claim that was made above the limit is lost too") {
  World r(/*on_worker=*/true);
  Process& dead = r.Start({.save = hours(10)});
  Process& hung = r.Start();
  Process& other = r.Start();
  r.Snapshot(dead);
  r.w.Pass(seconds(1));
  r.Kill(dead);
  r.FillLog(other);
  hung.counter.times.save = hours(10);
  r.Snapshot(hung);
  r.w.Pass(seconds(100));
  CHECK(r.Propose(other, 1).ok());
}

TEST_CASE("Slow machines: equally slow replicas save once above the limit") {
  World r(/*on_worker=*/true);
  for (int time : {150, 100, 120}) r.Start({.save = seconds(time)});
  for (int i = 0; i < 25; ++i) {
    for (Process& p : r.processes)
      p.replica().Propose(std::string(1'000'000, '.'), [](const auto&) {});
  }
  smr::Replica& fastest = std::next(r.processes.begin())->replica();
  REQUIRE(r.w.Until([&] { return fastest.status().image.has_value(); }, seconds(200)));
  for (Process& p : r.processes) CHECK(p.counter.saves == 1);
}

TEST_CASE("Slow machines: a slow restore does not prolong a dead claim at the limit") {
  World r(/*on_worker=*/true);
  Process& dead = r.Start();
  r.Load(dead, 6);
  r.w.Pass(seconds(5));
  dead.counter.times.save = seconds(10);
  r.Snapshot(dead);
  r.w.Pass(seconds(1));
  r.Kill(dead);
  Process& next = r.Start({.restore = seconds(100)});
  r.FillLog(next);
  r.w.Pass(seconds(10));
  CHECK(r.Propose(next, 1).ok());
}

TEST_CASE("Slow machines: slow commits are few, and end when the commands do") {
  World r(/*on_worker=*/true);
  r.options.image_every_bytes = 1 << 26;
  Process& slow = r.Start({.apply = milliseconds(1), .commit = seconds(3)});
  for (int i = 0; i < 3000; ++i) slow.replica().Propose("+", [](const auto&) {});
  r.w.Pass(seconds(100));
  CHECK(slow.counter.total == 3000);
  const Lsn end = r.Inspect().position;
  r.w.Pass(seconds(100));
  CHECK(r.Inspect().position == end);
}

TEST_CASE("Slow machines: a close that times out ends the hold") {
  World r(/*on_worker=*/false);
  Process& first = r.Start();
  Process& slow = r.Start({.apply = seconds(2)});
  r.Load(first, 10);
  REQUIRE(r.Inspect().busy.size() == 1);
  r.w.Run(slow.name, slow.replica().Close(r.w.world.now() + seconds(1))).IgnoreError();
  r.Kill(slow);
  CHECK(r.Inspect().busy.empty());
}

TEST_CASE("Slow machines: a skip waits for a survivor that has a backlog") {
  World r(GENERATE(false, true));
  CAPTURE(r.on_worker);
  Process& slow = r.Start({.apply = seconds(2)});
  REQUIRE(r.Propose(slow, 1).ok());
  for (int i = 0; i < 60; ++i) slow.replica().Propose("+", [](const auto&) {});
  r.w.Pass(seconds(3));
  auto asked = StartTask(r.w.Env("operator"),
                         smr::AwaitSurvivor(r.w.Log("operator"), Lsn(1), /*alone=*/false));
  REQUIRE(r.w.Until([&] { return asked->has_value(); }, seconds(300)));
  CHECK(asked->value().value());
}

TEST_CASE("Slow machines: a restore outlasts many snapshots and the replicas that knew of it") {
  World r(GENERATE(false, true));
  CAPTURE(r.on_worker);
  Process& first = r.Start();
  r.Load(first, 10);
  Process& slow = r.Begin({.save = seconds(5), .restore = seconds(100)});
  r.Load(first, 20);
  Process& second = r.Start();
  r.w.Run(first.name, first.replica().Close()).IgnoreError();
  r.Load(second, 60);
  const smr::ReplicaStatus status = r.Inspect();
  REQUIRE(status.busy.size() == 1);
  CHECK(status.busy[0].loading);
  CHECK(status.busy[0].holds == status.safe_trim);
  r.Await(slow);
  REQUIRE(r.Propose(slow, 1).ok());
  CHECK(slow.counter.total == 91);
  CHECK(slow.counter.restores == 1);
  CHECK(slow.counter.saves == 0);
  r.w.Pass(seconds(20));
  CHECK(r.Inspect().busy.empty());
  CHECK(r.TrimPoint() > status.safe_trim);
}

TEST_CASE("Slow machines: a store remembers the holds across a restart") {
  World r(/*on_worker=*/true);
  Process& first = r.Start();
  r.Load(first, 10);
  r.Begin({.restore = hours(1)});
  r.Load(first, 20);
  const Lsn safe = first.replica().status().safe_trim;
  r.Kill(first);
  r.Launch(first);
  CHECK(r.Await(first).replica().status().safe_trim == safe);
}

TEST_CASE("Slow machines: the log wins at its limit, and the repeated restore is shown") {
  World r(GENERATE(false, true));
  CAPTURE(r.on_worker);
  Process& first = r.Start();
  r.Load(first, 10);
  Process& slow = r.Begin({.restore = seconds(100)});
  r.Load(first, 60, 1'000'000);
  const Lsn needed = r.Inspect().busy.at(0).holds.value();
  CHECK(r.TrimPoint() <= needed);
  r.Load(first, 15, 1'000'000);
  CHECK(r.TrimPoint() > needed);
  REQUIRE(r.w.Until([&] { return slow.counter.restores == 2; }, seconds(60)));
  r.w.Pass(seconds(2));
  CHECK(r.Inspect().busy.at(0).loads == 2);
}

TEST_CASE("Slow machines: the hold of a killed replica expires") {
  World r(/*on_worker=*/true);
  Process& first = r.Start();
  r.Load(first, 10);
  Process& slow = r.Begin({.restore = hours(1)});
  r.Load(first, 10);
  const Lsn needed = r.Inspect().busy.at(0).holds.value();
  r.Kill(slow);
  r.Load(first, 45);
  CHECK(r.TrimPoint() > needed);
  CHECK(r.Inspect().busy.empty());
}

TEST_CASE("Slow machines: one that applies slowly keeps its records, and claims nothing twice") {
  World r(GENERATE(false, true));
  CAPTURE(r.on_worker);
  Process& first = r.Start();
  Process& slow = r.Start({.apply = seconds(3)});
  r.Load(first, 60);
  r.w.Pass(seconds(3));
  const int saves = first.counter.saves;
  REQUIRE(r.w.Until([&] { return slow.counter.total == 60; }, seconds(200)));
  CHECK(slow.counter.restores == 0);
  CHECK(first.counter.saves == saves);
}

TEST_CASE("Slow machines: results and the end of a replica do not wait for its backlog") {
  World r(GENERATE(false, true));
  CAPTURE(r.on_worker);
  Process& slow = r.Start({.apply = milliseconds(100)});
  int answered = 0;
  for (int i = 0; i < 1000; ++i)
    slow.replica().Propose("+", [&answered](const auto& result) { answered += result.ok(); });
  slow.replica().StopAt(r.w.world.now() + seconds(3));
  r.w.Pass(seconds(10));
  CHECK(answered >= 25);
  CHECK(slow.counter.total <= 30);
}

TEST_CASE("Slow machines: a closing replica claims no snapshot that it cannot finish") {
  World r(/*on_worker=*/true);
  Process& slow = r.Start({.save = seconds(45)});
  REQUIRE(r.Succeeds(r.Snapshot(slow)));
  REQUIRE(r.Propose(slow, 30'000).ok());
  REQUIRE(r.w.Run(slow.name, slow.replica().Close()).ok());
  CHECK(slow.counter.saves == 1);
}

TEST_CASE("Slow machines: a heartbeat is a no-op for the snapshot protocol") {
  const std::string body = smr::EncodeHeartbeat(
      {.replica = smr::ReplicaId(7), .time = {1000}, .needs = Lsn(), .saving = true});
  CHECK_FALSE(smr::ClaimsCore().Take(Lsn(), smr::RecordKind::kHere, body).has_value());
  Counter counter;
  smr::Applier applier(counter);
  REQUIRE(applier.Apply(smr::EncodeRecord(smr::RecordKind::kHere, WallTime(), body)).ok());
  smr::Place expected;
  expected.position = Lsn(1);
  CHECK(smr::EncodePlace(applier.place()) == smr::EncodePlace(expected));
  CHECK(applier.place().heartbeats.all().size() == 1);
}

}  // namespace
}  // namespace vlog::testing::smr_slow_test

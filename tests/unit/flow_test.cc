// The workflow state machine and the replay, without a log.
#include <catch2/catch.hpp>

#include "base/crc32c.h"
#include "flow/machine.h"
#include "flow/replay.h"
#include "sim/workloads/check_machine.h"

namespace vlog::flow::flow_test {
namespace {

using Catch::Contains;
using std::chrono::hours;
using std::chrono::seconds;
using Op = Call::Op;
using What = Answer::What;

Call Step(const std::string& name, uint32_t tries = 0) {
  return {Op::kStepWithUndo, name, "", tries, seconds(5)};
}
Call Done(const std::string& value = "") { return {Op::kStepDone, "", value}; }
Call WaitFor(const std::string& name, Duration time) { return {Op::kWait, name, "", 0, time}; }

// The run "r" and a worker with one slot. Every command of a worker is applied twice.
struct World {
  World() {
    Beat();
    REQUIRE(*Apply(StartRun{"r", "w", "input", 7, hours(1)}) == "new");
    Resume();
  }

  StatusOr<std::string> Apply(const Command& command) {
    Pass(Duration(0));
    std::string bytes = EncodeCommand(command);
    std::string result = machine.Apply({lsn += 1, now, bytes});
    REQUIRE(machine.CheckInvariants().ok());
    return DecodeResult(result);
  }
  void Pass(Duration time) {
    now.unix_millis += time / std::chrono::milliseconds(1);
    if (machine.wakes() <= now) machine.Tick({lsn += 1, now, ""});
  }
  void Beat() { REQUIRE(Apply(Heartbeat{1, "host", {"w"}, 1, hours(100)}).ok()); }
  void LoseWorker() {
    Pass(hours(100));
    Beat();
  }
  void Resume() {
    REQUIRE(run().status == RunStatus::kRunning);
    replay = Replay(run().epoch);
  }
  Answer Ask(const Call& call) {
    for (;;) {
      Replay::Decision decision = replay.Decide(call, machine.Find("r"), stopping);
      if (const Answer* answer = std::get_if<Answer>(&decision)) return *answer;
      for (int i = 0; i < 2; ++i) REQUIRE(Apply(std::get<Advance>(decision)).ok());
    }
  }
  // Returns the step's key.
  std::string Execute(const std::string& name) {
    Answer order = Ask(Step(name));
    REQUIRE(order.what == What::kExecute);
    REQUIRE(Ask(Done(name + " result")).text == name + " result");
    return order.text;
  }
  // The keys of the undos that follow this end of the function.
  std::vector<std::string> Undos(const Call& end) {
    std::vector<std::string> keys;
    for (Answer next = Ask(end); next.what == What::kUndo; next = Ask(Done())) {
      keys.push_back(next.text);
    }
    return keys;
  }
  [[nodiscard]] const RunState& run() const { return *machine.Find("r"); }

  Machine machine;
  Replay replay{0};
  Lsn lsn;
  WallTime now{1'000'000};
  bool stopping = false;
};
using Keys = std::vector<std::string>;

TEST_CASE("Workflow: a new owner replays the journal, and the old one is fenced") {
  World world;
  world.Execute("a");
  std::string key = world.Ask(Step("b")).text;
  Advance late = std::get<Advance>(world.replay.Decide(Done("old"), &world.run(), false));
  world.LoseWorker();
  CHECK(world.Ask(Done("old")).what == What::kUnwind);
  REQUIRE(world.Apply(late).ok());
  world.Resume();
  CHECK(world.Ask(Step("a")).text == "a result");
  CHECK(world.Execute("b") == key);
  CHECK(world.Undos({Op::kReturn, "", "all"}).empty());
  CHECK(world.run().status == RunStatus::kDone);
  CHECK(world.run().result == "all");
}

TEST_CASE("Workflow: a parked or retrying step keeps its key and its undo when the code changes") {
  World world;
  std::string key = world.Ask(Step("charge")).text;
  world.Ask({GENERATE(Op::kThrow, Op::kStepError), "", "it went wrong"});
  bool cancels = GENERATE(false, true);
  REQUIRE(world.Apply(cancels ? Command(CancelRun{"r"}) : Command(RetryRun{"r"})).ok());
  world.Resume();
  Call changed = GENERATE(Step("validate"), WaitFor("charge", hours(1)), Call{Op::kReturn},
                          Call{Op::kStep, "charge", "", 0, hours(1)});
  CHECK(world.Ask(changed).what == What::kUnwind);
  REQUIRE(world.run().status == RunStatus::kParked);
  CHECK_THAT(world.run().open.error, Contains("the code has changed") && Contains("'charge'"));
  REQUIRE(world.Apply(RetryRun{"r"}).ok());
  world.Resume();
  Answer again = world.Ask(Step("charge"));
  CHECK((cancels ? world.Undos({Op::kThrow}) : Keys{again.text}) == Keys{key});
}

TEST_CASE("Workflow: a run that an invalid call has parked can be compensated") {
  World world;
  Keys keys = {world.Execute("a")};
  world.Ask(Step(""));
  REQUIRE(world.run().status == RunStatus::kParked);
  REQUIRE(world.Apply(CancelRun{"r"}).ok());
  world.Resume();
  world.Ask(Step("a"));
  world.Ask(Step(""));
  CHECK(world.Undos({Op::kThrow}) == keys);
  CHECK(world.run().status == RunStatus::kCancelled);
}

TEST_CASE("Workflow: code may gain undos and calls at any moment of a compensation") {
  World world;
  Keys expected = {world.Execute("a"), world.Execute("b")};
  std::string added = world.Ask({Op::kStep, "c", "", 0, hours(1)}).text;
  world.Ask(Done());
  if (GENERATE(false, true)) REQUIRE(world.Apply(CancelRun{"r"}).ok());
  REQUIRE(world.Ask({Op::kFail}).text == expected.back());
  if (GENERATE(false, true)) {
    world.Ask(Done());
    expected.pop_back();
  }
  expected.push_back(added);
  bool adds_call = GENERATE(false, true);
  // Each owner runs one undo, so the next one replays those that ran out of order.
  for (; !expected.empty(); expected.pop_back()) {
    world.LoseWorker();
    world.Resume();
    for (const char* name : {"a", "b", "c"}) world.Ask(Step(name));
    if (adds_call) CHECK(world.Ask(Step("d")).what == What::kUnwind);
    REQUIRE(world.Ask({adds_call ? Op::kThrow : Op::kFail}).text == expected.back());
    world.Ask(Done());
  }
  CHECK(world.run().finished());
}

TEST_CASE("Workflow: an ID names one run until it has expired") {
  World world;
  std::string key = world.Execute("a");
  CHECK(*world.Apply(StartRun{"r", "w", "input", 7, hours(1)}) == "new");
  CHECK(world.Apply(StartRun{"r", "w", "other", 8, hours(1)})->empty());
  CHECK(absl::IsAlreadyExists(world.Apply(StartRun{"r", "x", "", 8, hours(1)}).status()));
  world.Ask({Op::kReturn});
  world.Pass(hours(1) - seconds(1));
  CHECK(absl::IsFailedPrecondition(world.Apply(SignalRun{"r", {"s", ""}, "1"}).status()));
  world.Pass(seconds(2));
  CHECK(absl::IsNotFound(world.Apply(SignalRun{"r", {"s", ""}, "1"}).status()));
  CHECK(*world.Apply(StartRun{"r", "w", "", 7, hours(1)}) == "new");
  world.Resume();
  CHECK(world.Execute("a") != key);
}

TEST_CASE("Workflow: a step backs off, and is undone after its last try") {
  World world;
  std::string first = world.Execute("a"), second;
  for (int backoff : {100, 200, 0}) {
    second = world.Ask(Step("b", 3)).text;
    Answer answer = world.Ask({Op::kStepError, "", "down"});
    CHECK(answer.what == (backoff == 0 ? What::kFailed : What::kUnwind));
    if (backoff == 0) break;
    world.Pass(std::chrono::milliseconds(backoff - 1));
    CHECK(world.run().status == RunStatus::kRetrying);
    world.Pass(std::chrono::milliseconds(1));
    world.Resume();
    world.Ask(Step("a"));
  }
  CHECK(world.Ask({Op::kFail, "", "why"}).text == second);
  CHECK(world.Ask(Done()).text == first);
  world.LoseWorker();
  world.Resume();
  world.Ask(Step("a"));
  CHECK(world.Ask(Step("b", 3)).text == "down");
  CHECK(world.Undos({Op::kFail, "", "other words"}) == Keys{first});
  CHECK(world.run().status == RunStatus::kFailed);
  CHECK(world.run().result == "why");
}

TEST_CASE("Workflow: a timeout ends the ownership, also on the last try") {
  World world;
  world.Ask(Step("a", 1));
  REQUIRE(world.Apply(world.replay.Expire(world.run())).ok());
  CHECK(world.Ask(Done("late")).what == What::kUnwind);
  world.Resume();
  CHECK(world.Ask(Step("a", 1)).text == "timed out after 5 s");
}

TEST_CASE("Workflow: the order of the log decides between a signal and the timeout") {
  World world;
  bool in_time = GENERATE(true, false);
  CHECK(world.Ask(WaitFor("s", seconds(10))).what == What::kUnwind);
  world.Pass(seconds(10) - std::chrono::milliseconds(in_time ? 1 : 0));
  for (int i = 0; i < 2; ++i) REQUIRE(world.Apply(SignalRun{"r", {"s", "yes"}, "1"}).ok());
  world.Pass(seconds(10));
  world.Resume();
  CHECK(world.Ask(WaitFor("s", seconds(10))).what == (in_time ? What::kValue : What::kNothing));
  CHECK(world.Ask(WaitFor("s", seconds(10))).what == (in_time ? What::kUnwind : What::kValue));
  CHECK(world.run().inbox.empty());
}

TEST_CASE("Workflow: a cancellation undoes a step only if it may have begun") {
  World world;
  Keys keys = {world.Ask(Step("a")).text};
  REQUIRE(world.Apply(CancelRun{"r"}).ok());
  SECTION("the step ends") { CHECK(world.Ask(Done("late")).text == "late"); }
  SECTION("the step fails") {
    world.Ask({Op::kStepError});
    world.Resume();
    CHECK(world.Ask(Step("a")).what == What::kUnwind);
  }
  SECTION("the worker dies") {
    world.LoseWorker();
    world.Resume();
    CHECK(world.Ask(Step("a")).what == What::kUnwind);
  }
  // The code has caught the unwinding.
  CHECK(world.Ask(Step("b")).what == What::kUnwind);
  CHECK(world.Undos({Op::kReturn, "", "ignored"}) == keys);
  CHECK(world.run().status == RunStatus::kCancelled);
}

TEST_CASE("Workflow: a cancellation after the last step still compensates") {
  World world;
  Keys keys = {world.Execute("a")};
  REQUIRE(world.Apply(CancelRun{"r"}).ok());
  CHECK(world.Undos({Op::kReturn, "", "too late"}) == keys);
  CHECK(world.run().status == RunStatus::kCancelled);
}

TEST_CASE("Workflow: an exception before a step that may have begun does not skip its undo") {
  World world;
  Keys keys = {world.Ask(Step("a")).text};
  REQUIRE(world.Apply(CancelRun{"r"}).ok());
  world.LoseWorker();
  world.Resume();
  CHECK(world.Undos({Op::kThrow, "", "out of memory"}).empty());
  REQUIRE(world.run().status == RunStatus::kParked);
  CHECK_THAT(world.run().open.error, Contains("its undo is unknown") && Contains("out of memory"));
  REQUIRE(world.Apply(RetryRun{"r"}).ok());
  world.Resume();
  world.Ask(Step("a"));
  CHECK(world.Undos({Op::kThrow}) == keys);
}

TEST_CASE("Workflow: code that differs from the journal parks the run and loses nothing") {
  World world;
  world.Execute("a");
  world.LoseWorker();
  world.Resume();
  std::vector<JournalEntry> journal = world.run().journal;
  Call changed = GENERATE(Step("b"), Call{Op::kStep, "a", "", 0, hours(1)}, Call{Op::kSleep},
                          WaitFor("a", hours(1)), Call{Op::kReturn}, Call{Op::kFail});
  CHECK(world.Ask(changed).what == What::kUnwind);
  CHECK(world.run().status == RunStatus::kParked);
  CHECK_THAT(world.run().open.error, Contains("at index 0 the journal has step 'a'"));
  CHECK(world.run().journal == journal);
  CHECK(*world.Apply(RetryRun{"r"}) == "retried");
  world.Resume();
  CHECK(world.Ask(Step("a")).text == "a result");
}

TEST_CASE("Workflow: a run that loses ten workers at one index is parked") {
  World world;
  for (uint32_t i = 1; i < kMostLosses; ++i) world.LoseWorker();
  world.Resume();
  world.Execute("a");
  for (uint32_t i = 1; i < kMostLosses; ++i) world.LoseWorker();
  REQUIRE(world.Apply(Leave{1}).ok());
  world.Beat();
  CHECK(world.run().status == RunStatus::kRunning);
  world.LoseWorker();
  CHECK(world.run().status == RunStatus::kParked);
  REQUIRE(world.Apply(CancelRun{"r", /*force=*/true}).ok());
  CHECK(world.run().status == RunStatus::kCancelled);
}

TEST_CASE("Workflow: a stopping worker begins no step") {
  World world;
  world.Ask(Step("a"));
  world.stopping = true;
  CHECK(world.Ask(Done("kept")).text == "kept");
  CHECK(world.Ask(Step("b")).what == What::kUnwind);
  CHECK(world.run().open.begun == Begun::kNo);
}

TEST_CASE("Workflow: a run at its limit is parked, and can still be compensated") {
  World world;
  for (size_t i = 0; i < kMaxRunEntries; ++i) world.Execute("a");
  CHECK(world.Ask(Step("a")).what == What::kUnwind);
  CHECK_THAT(world.run().open.error, Contains("at most 10000 journal entries"));
  REQUIRE(world.Apply(CancelRun{"r"}).ok());
  world.Resume();
  for (size_t i = 0; i <= kMaxRunEntries; ++i) world.Ask(Step("a"));
  CHECK(world.Undos({Op::kThrow}).size() == kMaxRunEntries);
}

TEST_CASE("Workflow: a full state refuses starts until runs have finished") {
  World world;
  size_t started = 0;
  auto start = [&] {
    std::string input(kMaxValueBytes, 'x');
    return world.Apply(StartRun{std::to_string(started), "x", input, 1, hours(1)}).status();
  };
  while (start().ok()) ++started;
  CHECK(started == 1022);
  CHECK(absl::IsResourceExhausted(start()));
  REQUIRE(world.Apply(CancelRun{"0"}).ok());
  CHECK(start().ok());
}

TEST_CASE("Workflow: timers follow a clock that is set back") {
  World world;
  world.Ask({.op = Op::kSleep, .time = seconds(10)});
  world.machine.Rebased(seconds(100));
  world.Pass(seconds(-91));
  CHECK(world.run().status == RunStatus::kSleeping);
  world.Pass(seconds(1));
  world.Resume();
  CHECK(world.Ask({Op::kSleep}).what == What::kNothing);
}

// A command that has an effect, of a worker that follows `machine`.
Command RandomCommand(uint64_t random, const Machine& machine) {
  auto take = [&random](uint64_t count) { return std::exchange(random, random / count) % count; };
  std::string id = std::to_string(take(6));
  const RunState* run = machine.Find(id);
  if (run == nullptr) return StartRun{id, "w", "input", random, seconds(1)};
  switch (take(16)) {
    case 0:
      return SignalRun{id, {"s", "value"}, std::to_string(take(9))};
    case 1:
      return CancelRun{id, take(2) == 0};
    case 2:
      return RetryRun{id};
    case 3:
    case 4:
      return Heartbeat{1 + take(3), "host", {"w"}, 2, seconds(take(100))};
    case 5:
      return Leave{1 + take(3)};
    default:
      return Advance{id,
                     run->epoch,
                     static_cast<uint32_t>(run->journal.size()),
                     static_cast<Advance::What>(take(9)),
                     {static_cast<EntryKind>(take(8)), "s", "value"},
                     seconds(take(3))};
  }
}

TEST_CASE("Workflow: the machine is deterministic across snapshots") {
  Machine model;
  uint64_t count = 0;
  auto command = [&](uint64_t random) {
    std::string bytes = EncodeCommand(RandomCommand(random, model));
    if (random % 97 == 0) bytes.pop_back();
    smr::Entry entry{Lsn(++count), {}, bytes};
    model.Apply(entry);
    REQUIRE(model.CheckInvariants().ok());
    return bytes;
  };
  auto make = [] { return std::make_unique<Machine>(); };
  CHECK(testing::CheckMachine(make, command, {.seed = GENERATE(1U, 2U, 3U)}).ok());
}

// Logs hold these bytes, so other ones need a new version of the rules.
TEST_CASE("Workflow: commands and snapshots keep their format") {
  World world;
  world.Execute("a");
  std::string commands;
  for (const Command& command :
       {Command(SignalRun{"r", {"s", "yes"}, "1"}), Command(CancelRun{"r"}), Command(RetryRun{"r"}),
        Command(StartRun{"q", "w", "input", 8, hours(1)}), Command(Leave{2}),
        Command(Heartbeat{3, "host", {"x"}, 1, hours(1)}),
        Command(Advance{"r", 9, 1, Advance::What::kWait, {.name = "s"}, hours(1)})}) {
    REQUIRE(world.Apply(command).ok());
    commands += EncodeCommand(command);
  }
  CHECK(Crc32c(commands) == 0xe10e83a0);
  CHECK(Crc32c(*world.machine.Freeze()->Next()) == 0xe18828d9);
}

TEST_CASE("Workflow: a snapshot shows the state at its start") {
  World world;
  std::unique_ptr<smr::Image> image = world.machine.Freeze();
  world.Execute("a");
  Machine loaded;
  REQUIRE(loaded.Load(*image).ok());
  CHECK(loaded.CheckInvariants().ok());
  CHECK(loaded.Find("r")->journal.empty());
  CHECK(loaded.FindWorker(1)->runs.size() == 1);
}

}  // namespace
}  // namespace vlog::flow::flow_test

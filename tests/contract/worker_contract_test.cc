// The contract of a worker (env/worker.h): a thread, its simulation, and what an Env without either
// gives.
#include "env/worker.h"

#include <atomic>
#include <catch2/catch.hpp>
#include <functional>
#include <thread>
#include <vector>

#include "sim/world/contract_world.h"

namespace vlog::testing::worker_contract_test {
namespace {

using env::Worker;
using NewWorker = std::function<std::unique_ptr<Worker>(env::Env&)>;

struct Fixture {
  ContractWorld& world;
  NewWorker new_worker;

  std::unique_ptr<Worker> New() { return new_worker(world.env()); }
  void Settle() {
    // As long as a call could take, and its end.
    auto waited = world.Run(world.env().scheduler().Sleep(std::chrono::milliseconds(20)));
    REQUIRE((waited.has_value() && waited->ok()));
  }
};

void CallsAndEndsKeepTheirOrder(Fixture& f) {
  std::unique_ptr<Worker> worker = f.New();
  constexpr size_t kCalls = 50;
  const std::thread::id here = std::this_thread::get_id();
  std::vector<size_t> ran;
  std::vector<size_t> told;
  for (size_t i = 0; i < kCalls; ++i) {
    worker->Start([&ran, i] { ran.push_back(i); },
                  [&, i] {
                    CHECK(std::this_thread::get_id() == here);
                    told.push_back(i);
                  });
    CHECK(told.empty());
  }
  REQUIRE(f.world.RunUntil([&] { return told.size() == kCalls; }));
  for (size_t i = 0; i < kCalls; ++i) {
    CHECK(ran[i] == i);
    CHECK(told[i] == i);
  }
}

void CoroutinesGetTheResult(Fixture& f) {
  std::unique_ptr<Worker> worker = f.New();
  auto text = f.world.Run(worker->Call<StatusOr<std::string>>([] { return "hello"; }));
  REQUIRE((text.has_value() && text->ok()));
  CHECK(**text == "hello");
  auto failed = f.world.Run(worker->Call<Status>([] { return absl::DataLossError("rotten"); }));
  REQUIRE(failed.has_value());
  CHECK(absl::IsDataLoss(*failed));
}

void NothingIsToldByAWorkerThatWent(Fixture& f) {
  for (int rounds : {0, 1, 3}) {  // before the first call begins, and later
    std::unique_ptr<Worker> worker = f.New();
    std::atomic<int> ran = 0;
    bool gone = false;
    for (int i = 0; i < 10; ++i) {
      worker->Start([&] { ++ran; }, [&] { CHECK_FALSE(gone); });
    }
    int turns = rounds;
    f.world.RunUntil([&] { return turns-- == 0; });
    worker.reset();
    gone = true;
    int then = ran;
    f.Settle();
    CHECK(ran == then);
  }
}

void WhoWaitsForAWorkerThatWentIsToldSo(Fixture& f) {
  std::unique_ptr<Worker> worker = f.New();
  auto first = StartTask(f.world.env(), worker->Call<Status>([] { return absl::OkStatus(); }));
  auto second = StartTask(f.world.env(), worker->Call<Status>([] { return absl::OkStatus(); }));
  int turns = 2;  // both have asked
  f.world.RunUntil([&] { return turns-- == 0; });
  worker.reset();
  REQUIRE(f.world.RunUntil([&] { return first->has_value() && second->has_value(); }));
  CHECK(((*second)->ok() || absl::IsCancelled(**second)));
}

void AWorkerMayGoInsideOfAnEnd(Fixture& f) {
  std::unique_ptr<Worker> worker = f.New();
  bool told = false;
  worker->Start([] {},
                [&] {
                  worker.reset();
                  told = true;
                });
  worker->Start([] {}, [] { FAIL("the worker is gone"); });
  REQUIRE(f.world.RunUntil([&] { return told; }));
  f.Settle();
}

// Whatever a call holds belongs to the executor: that is where it ends.
void CallsAreDestroyedOnTheExecutor(Fixture& f) {
  std::unique_ptr<Worker> worker = f.New();
  const std::thread::id here = std::this_thread::get_id();
  int destroyed = 0;
  for (int i = 0; i < 20; ++i) {
    std::shared_ptr<int> held(new int(i), [&](int* value) {
      CHECK(std::this_thread::get_id() == here);
      ++destroyed;
      delete value;
    });
    worker->Start([held] { ++*held; }, [held] {});
  }
  int turns = 5;
  f.world.RunUntil([&] { return turns-- == 0; });
  worker.reset();
  CHECK(destroyed == 20);
}

void ADeadProcessRunsNothing(Fixture& f) {
  std::unique_ptr<Worker> worker = f.New();
  auto ran = std::make_shared<std::atomic<int>>(0);
  for (int i = 0; i < 10; ++i) {
    worker->Start([ran] { ++*ran; }, [] {});
  }
  f.world.Kill([&] { worker.reset(); });
  int then = *ran;
  f.Settle();
  CHECK(*ran == then);
}

void ACallTakesWhatTheExecutorPuts(Fixture& f) {
  std::unique_ptr<Worker> worker = f.New();
  for (const Status& why : {absl::OkStatus(), absl::DataLossError("rotten")}) {
    std::shared_ptr<env::Feed> feed = worker->NewFeed();
    std::string all;
    std::string taken;
    Status end = absl::UnknownError("not yet");
    bool begun = false;
    bool over = false;
    auto take = [&] {
      for (bool more = true; more;) {
        StatusOr<std::string> piece = feed->Take();
        end = piece.status();
        more = piece.ok() && !piece->empty();
        if (more) taken += *piece;
      }
    };
    auto begin = [&] {
      if (!std::exchange(begun, true)) worker->Start(take, [&] { over = true; });
    };
    for (int i = 0; i < 100; ++i) {
      std::string piece(100'000, static_cast<char>('a' + i % 26));
      all += piece;
      feed->Put(std::move(piece));
      if (feed->full()) begin();
      while (feed->full()) f.Settle();
    }
    feed->End(why);
    begin();
    REQUIRE(f.world.RunUntil([&] { return over; }));
    CHECK(end == why);
    CHECK((all.starts_with(taken) && (taken.size() == all.size() || !why.ok())));
  }
}

const std::vector<std::pair<const char*, void (*)(Fixture&)>> kCases = {
    {"calls and ends keep their order", CallsAndEndsKeepTheirOrder},
    {"coroutines get the result", CoroutinesGetTheResult},
    {"nothing is told by a worker that went", NothingIsToldByAWorkerThatWent},
    {"who waits for a worker that went is told so", WhoWaitsForAWorkerThatWentIsToldSo},
    {"a worker may go inside of an end", AWorkerMayGoInsideOfAnEnd},
    {"calls are destroyed on the executor", CallsAreDestroyedOnTheExecutor},
    {"a dead process runs nothing", ADeadProcessRunsNothing},
    {"a call takes what the executor puts", ACallTakesWhatTheExecutorPuts},
};

void RunSuite(const std::function<std::unique_ptr<ContractWorld>()>& new_world,
              const NewWorker& new_worker) {
  for (const auto& [name, run] : kCases) {
    std::unique_ptr<ContractWorld> world = new_world();
    INFO(world->name() << ": " << name);
    Fixture fixture{*world, new_worker};
    run(fixture);
  }
}

std::unique_ptr<Worker> OfEnv(env::Env& env) { return env.NewWorker(); }
std::unique_ptr<Worker> WithoutThread(env::Env& env) { return env.Env::NewWorker(); }

TEST_CASE("Worker contract: a thread") { RunSuite(NewRealContractWorld, OfEnv); }

TEST_CASE("Worker contract: a simulated thread, and none") {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    CAPTURE(seed);
    auto new_world = [seed] { return NewSimContractWorld(seed); };
    RunSuite(new_world, OfEnv);
    RunSuite(new_world, WithoutThread);
  }
  RunSuite(NewRealContractWorld, WithoutThread);
}

TEST_CASE("Real workers: one that blocks keeps neither the executor nor another worker from work") {
  std::unique_ptr<ContractWorld> world = NewRealContractWorld();
  std::unique_ptr<Worker> first = world->env().NewWorker();
  std::unique_ptr<Worker> second = world->env().NewWorker();
  std::atomic<bool> go = false;
  bool ended = false;
  first->Start([&] { go.wait(false); }, [&] { ended = true; });
  world->env().scheduler().Post([&] {
    second->Start(
        [&] {
          go = true;
          go.notify_all();
        },
        [] {});
  });
  CHECK(world->RunUntil([&] { return ended; }));
}

TEST_CASE("Real workers: the call that runs is awaited") {
  std::unique_ptr<ContractWorld> world = NewRealContractWorld();
  std::unique_ptr<Worker> worker = world->env().NewWorker();
  std::atomic<bool> began = false;
  std::atomic<bool> over = false;
  worker->Start(
      [&] {
        began = true;
        began.notify_all();
        std::this_thread::sleep_for(std::chrono::milliseconds(50));
        over = true;
      },
      [] { FAIL("the worker is gone"); });
  began.wait(false);
  worker.reset();
  CHECK(over);
}

TEST_CASE("Real workers: a call that waits for more ends with its worker") {
  std::unique_ptr<ContractWorld> world = NewRealContractWorld();
  std::unique_ptr<Worker> worker = world->env().NewWorker();
  std::shared_ptr<env::Feed> feed = worker->NewFeed();
  std::atomic<bool> began = false;
  Status end;
  worker->Start(
      [&] {
        began = true;
        began.notify_all();
        end = feed->Take().status();
      },
      [] { FAIL("the worker is gone"); });
  began.wait(false);
  worker.reset();
  CHECK(absl::IsCancelled(end));
}

}  // namespace
}  // namespace vlog::testing::worker_contract_test

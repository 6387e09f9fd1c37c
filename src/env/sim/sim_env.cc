#include "env/sim/sim_env.h"

#include "env/worker.h"

namespace vlog::env {
namespace {

// How long a call on a worker takes at most, and until its end is told.
constexpr Duration kWorkerDelay = std::chrono::milliseconds(1);

}  // namespace

SimEnv::SimEnv(SimWorld& world, SimDiskImage& image, std::string name, SimFabric* fabric)
    : world_(world),
      name_(std::move(name)),
      random_(world.Stream("process " + name_)),
      life_(world.BeginLife()),
      scheduler_(world, life_),
      disk_(scheduler_, image) {
  image.BelongTo(name_);
  if (fabric == nullptr) own_fabric_ = std::make_unique<SimFabric>(world);
  SimFabric& used = fabric != nullptr ? *fabric : *own_fabric_;
  network_ =
      std::make_unique<SimNetwork>(used, scheduler_, name_, life_, [this] { return WallNow(); });
}

SimEnv::~SimEnv() {
  if (alive_) Crash();
}

void SimEnv::Crash() {
  alive_ = false;
  // First nothing can run any more, then what is suspended goes.
  world_.EndLife(life_);
  network_->Crash();
  scheduler_.Drop();
}

WallTime SimEnv::WallNow() {
  constexpr int64_t kStart = 1'700'000'000'000;
  Duration told = NowWithSleep().since_start() + wall_error_;
  auto elapsed = std::chrono::duration_cast<std::chrono::milliseconds>(told);
  return WallTime{kStart + elapsed.count()};
}

uint64_t SimEnv::RandomId() {
  uint64_t id = random_.Next();
  return id == 0 ? 1 : id;
}

void SimEnv::Spend(Duration time) {
  if (time <= Duration(0)) return;
  scheduler_.busy_until = scheduler_.Now() + time;
  if (!in_worker_) world_.Pause(life_, scheduler_.busy_until);
}

std::unique_ptr<Worker> SimEnv::NewWorker() {
  auto delay = [&random = random_] {
    return Duration(static_cast<int64_t>(random.Below(kWorkerDelay.count())));
  };
  return NewLoopWorker(scheduler_, delay, [this](async::Work& call) {
    const Instant began = scheduler_.busy_until = scheduler_.Now();
    in_worker_ = true;
    call();
    in_worker_ = false;
    return std::exchange(scheduler_.busy_until, began) - began;
  });
}

}  // namespace vlog::env

#include "env/sim/sim_env.h"

#include "env/worker.h"

namespace vlog::env {
namespace {

// How long a call on a worker takes at most, and until its end is told.
constexpr Duration kWorkerDelay = std::chrono::milliseconds(1);

}  // namespace

SimEnv::SimEnv(SimWorld& world, SimDiskImage& image, std::string name, SimFabric* fabric,
               bool user_code)
    : world_(world),
      name_(std::move(name)),
      random_(world.Stream("process " + name_)),
      life_(world.BeginLife()),
      user_code_(user_code),
      clocks_(std::make_shared<Clocks>()),
      scheduler_(world, life_,
                 user_code ? world.HostUserCode(life_) : SimWorld::Executor(&world, life_),
                 clocks_->monotonic),
      disk_(scheduler_, image) {
  image.BelongTo(name_);
  if (fabric == nullptr) own_fabric_ = std::make_unique<SimFabric>(world);
  JoinFabric(fabric != nullptr ? *fabric : *own_fabric_);
}

SimEnv::SimEnv(SimEnv& first, SimDiskImage& image, SimFabric& fabric)
    : world_(first.world_),
      name_(first.name_),
      random_(first.random_),
      life_(first.life_),
      user_code_(true),
      clocks_(first.clocks_),
      scheduler_(world_, life_, first.scheduler_.executor(), clocks_->monotonic),
      disk_(scheduler_, image) {
  JoinFabric(fabric);
}

void SimEnv::JoinFabric(SimFabric& fabric) {
  network_ = std::make_unique<SimNetwork>(fabric, scheduler_, name_, life_, clocks_->monotonic,
                                          [this] { return WallNow(); });
}

SimEnv::~SimEnv() {
  if (alive_) Crash();
}

void SimEnv::Crash() {
  alive_ = false;
  // First nothing can run any more, then what is suspended goes.
  world_.EndLife(life_);
  network_->Crash();
  if (!user_code_) scheduler_.Drop();
}

void SimEnv::SetClockRate(int percent) {
  SimClock& clock = clocks_->monotonic;
  const SimClock before = clock;
  if (percent == before.percent) return;
  clock = {percent, world_.now(), before.Read(world_.now())};
  world_.MoveTimers(life_, [&](Instant when) { return clock.When(before.Read(when)); });
  if (percent == 0) clocks_->corrected = clock.reading - clock.since;
}

WallTime SimEnv::WallNow() {
  constexpr int64_t kStart = 1'700'000'000'000;
  Duration told = NowWithSleep().since_start() + clocks_->wall_error - clocks_->corrected;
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
  if (!in_worker_) world_.Pause(life_, clocks_->monotonic.When(scheduler_.busy_until));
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

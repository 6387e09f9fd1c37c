// One life of a simulated process, as an Env.
#ifndef VLOG_ENV_SIM_SIM_ENV_H_
#define VLOG_ENV_SIM_SIM_ENV_H_

#include <memory>
#include <string>

#include "env/env.h"
#include "env/sim/sim_clock.h"
#include "env/sim/sim_disk.h"
#include "env/sim/sim_fabric.h"
#include "env/sim/sim_network.h"
#include "env/sim/sim_world.h"

namespace vlog::env {

// Begins when constructed. Crash() ends it: no coroutine of it ever runs again; then destroy, in
// this order, whatever was built on it and the SimEnv itself, and call Crash() of the disk image.
class SimEnv final : public Env {
 public:
  // `name` is its host on `fabric`, which outlives it; without one it is alone on a network of its
  // own.
  // With `user_code` it uses SimWorld::HostUserCode(), and nothing of it may ever be destroyed.
  SimEnv(SimWorld& world, SimDiskImage& image, std::string name, SimFabric* fabric = nullptr,
         bool user_code = false);
  // Another scheduler of the same process, which can stop by itself. REQUIRES: `first` has user
  // code, and these are its image and fabric.
  SimEnv(SimEnv& first, SimDiskImage& image, SimFabric& fabric);
  ~SimEnv() override;

  void Crash();
  LifeId life() const { return life_; }
  // How far this machine's wall clock is off. It may be set at any time: the clock jumps. Timers
  // and the monotonic clock do not notice.
  void SetWallClockError(Duration error) { clocks_->wall_error = error; }
  // All its clocks run fast by so many percent from now on, or slow if that is negative. With 0,
  // the wall clock also loses the error that a rate has caused.
  void SetClockRate(int percent);
  // The machine has been suspended for so long, just now: timers do not notice, the wall clock and
  // NowWithSleep() do.
  void Suspend(Duration time) { clocks_->slept += time; }
  // The code that is running takes so long. That holds up its worker, or else the whole process.
  void Spend(Duration time);
  bool alive() const { return alive_; }
  // For new connections of a host that has a certificate (SimFabric::SetCertificate).
  void SetTls(SimTls rules) { network_->SetTls(rules); }

  async::Scheduler& scheduler() override { return scheduler_; }
  Disk& disk() override { return disk_; }
  Network& network() override { return *network_; }
  WallTime WallNow() override;
  Instant NowWithSleep() override { return scheduler_.Now() + clocks_->slept; }
  uint64_t RandomId() override;
  std::unique_ptr<Worker> NewWorker() override;
  std::string ProcessName() override { return name_; }
  Inspector* inspector() override { return world_.inspector(); }
  void Warn(const std::string& line) override {
    if (see_warning_) see_warning_(line);
  }
  void SeeWarnings(std::function<void(const std::string&)> see) { see_warning_ = std::move(see); }

 private:
  std::function<void(const std::string&)> see_warning_;
  class SimScheduler final : public async::Scheduler {
   public:
    SimScheduler(SimWorld& world, LifeId life, boost::asio::any_io_executor executor,
                 const SimClock& clock)
        : Scheduler(std::move(executor)), world_(world), life_(life), clock_(clock) {}
    Instant Now() const override { return std::max(clock_.Read(world_.now()), busy_until); }
    void Post(async::Work work) override { world_.Post(life_, std::move(work)); }
    async::TimerId StartTimer(Instant when, async::Work work) override {
      return world_.StartTimer(life_, clock_.When(when), std::move(work));
    }
    void CancelTimer(async::TimerId timer) override { world_.CancelTimer(timer); }
    void Drop() { DropWaits(); }

    Instant busy_until;  // see Spend()

   private:
    SimWorld& world_;
    LifeId life_;
    const SimClock& clock_;
  };
  struct Clocks {
    SimClock monotonic;
    Duration wall_error{0};
    Duration corrected{0};  // what the wall clock was set back by, at the end of a rate
    Duration slept{0};
  };
  void JoinFabric(SimFabric& fabric);

  SimWorld& world_;
  std::string name_;
  RandomStream& random_;
  LifeId life_;
  bool alive_ = true;
  bool in_worker_ = false;
  const bool user_code_;
  const std::shared_ptr<Clocks> clocks_;
  SimScheduler scheduler_;
  SimDisk disk_;
  std::unique_ptr<SimFabric> own_fabric_;
  std::unique_ptr<SimNetwork> network_;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_SIM_SIM_ENV_H_

// Replicas of a state machine that propose, read, take snapshots and are upgraded.
#include <optional>
#include <vector>

#include "env/sim/sim_blocking_file.h"
#include "sim/workloads/replica_mistakes.h"
#include "sim/workloads/user_machine.h"

namespace vlog::testing {
namespace {

class ReplicaSim final : public Workload {
 public:
  ReplicaSim(WorkloadContext given, bool mistakes, std::optional<SimMachine> user)
      : Workload(std::move(given)),
        makes_mistakes_(mistakes),
        stores_(context().run.clients),
        processes_(context().run.clients) {
    if (user) user_.emplace(*std::move(user), context());
  }

  Task<Status> Begin(LabClient* driver) override {
    if (makes_mistakes_) mistakes_.emplace(*this, processes_, driver, context().seed % 4 < 2);
    if (!user_) StartTask(driver->env(), Operate(driver));
    co_return absl::OkStatus();
  }

  Task<Status> Run(uint32_t number, LabClient* client) override {
    if (phase_ == Phase::kAlone && number > 0) co_return absl::OkStatus();
    processes_[number] =
        client->Keep<ReplicaProcess>(*this, *client, judge_, NewProgram(number, client));
    ReplicaProcess& process = *processes_[number].lock();
    if (mistakes_) mistakes_->OnStart(number);
    Status runs = co_await process.Start();
    if (runs.ok() && phase_ == Phase::kWork) {
      process.Work();
    } else if (runs.ok()) {
      Status checked = co_await process.FinalCheck();
      Check(Annotate(checked, "the last command or read"));
      checked_.insert(number);
    }
    if (runs.ok()) runs = co_await Watch(client, &process);
    if (!mistakes_ || !mistakes_->Excuses(process, runs)) co_return runs;
    if (!process.machine().threw_at()) emptied_.insert(number);  // it asks for an empty store
    RestartClient(number);
    co_return absl::OkStatus();
  }

  void AfterStep() override {
    if (!judge_.violation().empty()) Fail(judge_.violation());
  }

  Task<Status> Finish(LabClient* driver) override {
    (void)co_await driver->env().scheduler().Sleep(kRecoveryTime);
    if (slow_until_ > Instant() || (stores_[0] != nullptr && !mistakes_))
      co_await AwaitSlowReplicas(driver);
    if (mistakes_) {
      settling_ = true;
      RestartClients();
      mistakes_->Calm();
      for (; !mistakes_->settled(); mistakes_->Turn()) (void)co_await Nap(driver, 20);
      co_await Enter(Phase::kAlone, driver);
      Status trimmed = co_await mistakes_->ForceTrim();
      VLOG_CO_RETURN_IF_ERROR(trimmed);
    }
    co_await Enter(Phase::kLast, driver);
    co_return absl::OkStatus();
  }

  std::string DescribeStall() const override {
    return phase_ == Phase::kWork ? "; the replicas do not agree after the repairs"
                                  : "; a replica does not start";
  }

 private:
  // After the work, new replicas start and prove that they serve: the first alone, or all.
  enum class Phase { kWork, kAlone, kLast };

  Task<void> Enter(Phase phase, LabClient* driver) {
    phase_ = phase;
    checked_.clear();
    RestartClients();
    const size_t count = phase == Phase::kAlone ? 1 : processes_.size();
    while (checked_.size() < count) (void)co_await Nap(driver, 50);
  }

  ReplicaProgram NewProgram(uint32_t number, LabClient* client) {
    auto filler = [](uint64_t random) { return std::string(40 + random % 300, '.'); };
    ReplicaProgram program{NewLifeName(client), nullptr, filler,
                           !context().scenario.Has<scenario::Clock>()};
    auto knows = oldest_ + static_cast<uint32_t>(world().RandomBelow(newest_ - oldest_ + 1));
    if (user_) {
      user_->Equip(&program, judge_);
    } else if (context().seed % 2 == 0) {
      program.machine = std::make_unique<MachineInMemory>(judge_, knows);
    } else {
      std::unique_ptr<env::SimDiskImage>& store = stores_[number];
      if (emptied_.erase(number) > 0 || store == nullptr)
        store = std::make_unique<env::SimDiskImage>(world());
      store->Crash();
      program.machine = std::make_unique<MachineWithStore>(
          judge_, knows, std::make_unique<env::SimBlockingFile>(*store, "map"));
    }
    if (mistakes_) program.machine->set_quirks(mistakes_->QuirksOf(number));
    const auto fails = [this, number] {
      const std::shared_ptr<ReplicaProcess> process = processes_[number].lock();
      return context().seed % 4 == 3 && !steady() && process && process->started() &&
             Happens("failed store", 0.002);
    };
    // A due timer replaces the tail check of a read, so some seeds have none.
    if (!user_ && !makes_mistakes_)
      program.machine->set_quirks(
          {.timers = context().seed % 3 != 1, .digest = context().seed % 5 < 2, .fails = fails});
    // Slow commands and saves leave few snapshots to restore, so every seed delays its restores.
    const auto delay = [this, client](JudgedMachine::Call call) {
      if (context().seed % 3 == 0 || call == JudgedMachine::Call::kRestore) Delay(client, call);
    };
    if (!user_ && !makes_mistakes_ && !steady()) program.machine->set_delay(delay);
    return program;
  }

  // From a millisecond to over a minute, which outlasts every timeout of a replica.
  void Delay(LabClient* client, JudgedMachine::Call call) {
    const bool slow =
        call == JudgedMachine::Call::kApply
            ? Happens("slow apply", 0.01)
            : Happens(call == JudgedMachine::Call::kSave ? "slow save" : "slow restore", 0.5);
    if (!slow) return;
    client->env().Spend(std::chrono::milliseconds(int64_t{1} << world().RandomBelow(17)));
    slow_until_ = std::max(slow_until_, client->env().scheduler().Now());
  }

  // They serve again without a restart.
  Task<void> AwaitSlowReplicas(LabClient* driver) {
    (void)co_await driver->env().scheduler().SleepUntil(slow_until_);
    for (const std::weak_ptr<ReplicaProcess>& each : processes_) {
      const std::weak_ptr<ReplicaProcess> life = each;
      if (life.expired() || !life.lock()->started()) continue;
      while (!life.expired() && !life.lock()->status().stopped.ok()) (void)co_await Nap(driver, 50);
      if (life.expired()) continue;
      auto checked = StartTask(life.lock()->env(), life.lock()->FinalCheck());
      while (!checked->has_value() && !life.expired()) (void)co_await Nap(driver, 50);
      Check(Annotate(checked->value_or(absl::OkStatus()), "a command or read after a slow call"));
    }
  }

  // Until the replica stops.
  Task<Status> Watch(LabClient* client, ReplicaProcess* process) {
    for (uint64_t loaded = 0;;) {
      const char* load = stores_[0] == nullptr ? "image loaded" : "image loaded into a store";
      for (; loaded < process->machine().loaded(); ++loaded) world().TellFault(load);
      smr::ReplicaStatus status = process->status();
      bool rebuilds = mistakes_ && absl::IsUnavailable(status.stopped);
      const bool reopens = absl::IsAborted(status.stopped) && process->replica().ended().ok();
      if (!status.stopped.ok() && !rebuilds && !reopens)
        co_return absl::InternalError("a replica has stopped: " + Message(status.stopped));
      if (mistakes_) {
        mistakes_->Observe(status);
      } else if (status.differs) {
        context().fail("replicas differ",
                       "two replicas have made different snapshots at the same LSN");
      }
      // An application may read its store at any time.
      if (process->machine().quirks().timers)
        judge_.SawTicks(status.position, process->machine().state().ticks_end);
      if (healing() && !settling_) process->Rest();
      const uint64_t millis = healing() ? 200 : 20;
      (void)co_await Nap(client, millis);
    }
  }

  Task<Status> Operate(LabClient* driver) {
    while (!healing()) {
      if (!steady() && world().Chance(0.2)) Upgrade();
      if (mistakes_) mistakes_->Turn();
      (void)co_await Nap(driver, 150);
    }
    co_return absl::OkStatus();
  }

  // The next release is rolled out, and once all know its rules they are put in force.
  void Upgrade() {
    std::shared_ptr<ReplicaProcess> running;
    for (uint32_t i = 0; i < processes_.size(); ++i) {
      std::shared_ptr<ReplicaProcess> process = processes_[i].lock();
      if (process == nullptr) continue;
      if (process->machine().knows() < newest_) return RestartClient(i);
      if (process->started()) running = process;
    }
    if (running == nullptr) return;
    if (running->status().version == newest_) {
      ++newest_;
      return;
    }
    oldest_ = newest_;  // an older program could not start any more
    world().TellFault("upgraded");
    running->Enable(newest_);
  }

  const bool makes_mistakes_;
  MachineJudge judge_;
  std::optional<UserMachines> user_;
  std::vector<std::unique_ptr<env::SimDiskImage>> stores_;  // null: states in memory
  std::set<uint32_t> emptied_;
  std::vector<std::weak_ptr<ReplicaProcess>> processes_;
  std::optional<ReplicaMistakes> mistakes_;
  // Versions of the rules that a program may know as its last.
  uint32_t oldest_ = 0;
  uint32_t newest_ = 0;
  Phase phase_ = Phase::kWork;
  bool settling_ = false;  // the replicas work until the mistakes are repaired
  std::set<uint32_t> checked_;
  Instant slow_until_;
};

}  // namespace

std::unique_ptr<Workload> NewReplicaWorkload(WorkloadContext context) {
  return std::make_unique<ReplicaSim>(std::move(context), /*mistakes=*/false, std::nullopt);
}

std::unique_ptr<Workload> NewMistakesWorkload(WorkloadContext context) {
  return std::make_unique<ReplicaSim>(std::move(context), /*mistakes=*/true, std::nullopt);
}

std::unique_ptr<Workload> NewMachineWorkload(WorkloadContext context, SimMachine machine) {
  return std::make_unique<ReplicaSim>(std::move(context), /*mistakes=*/false, std::move(machine));
}

}  // namespace vlog::testing

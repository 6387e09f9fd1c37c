#include "testing/replica_sim.h"

#include <memory>

#include "harness/run_task.h"
#include "testing/cluster_faults.h"
#include "testing/replica_mistakes.h"
#include "testing/replica_process.h"

namespace vlog::testing {
namespace {

constexpr uint64_t kReplicaNodes = 3;
constexpr size_t kReplicas = 3;
constexpr Duration kReplicaLimit = std::chrono::minutes(5);
constexpr Duration kReplicaRecovery = std::chrono::seconds(10);
constexpr uint64_t kLongestSleepSeconds = 20;

class ReplicaSim {
 public:
  ReplicaSim(const SimScenario& scenario, uint64_t seed)
      : scenario_(scenario),
        nodes_(seed, kReplicaNodes),
        faults_(nodes_, scenario_, verdict_.faults) {
    if (scenario.mistakes) mistakes_.emplace(nodes_, processes_, verdict_, seed % 4 < 2);
    if (seed % 2 == 0) return;  // their states are in memory
    for (auto& store : stores_) store = std::make_unique<env::SimDiskImage>(world());
  }

  SimVerdict Run() {
    nodes_.StartAll();
    if (!nodes_.AwaitJoined()) verdict_.Fail("the nodes do not find together");
    for (size_t i = 0; i < kReplicas; ++i) Start(i);
    uint64_t steps = scenario_.steps_a_life * static_cast<uint64_t>(scenario_.lives);
    for (uint64_t step = 0; Fine(); ++step) {
      bool proven = counts_.swaps.all >= kLeastSwaps || step >= 3 * steps;
      if (step >= steps && proven) break;
      if (step % 1000 == 0) TurnKnobs();
      for (size_t i = 0; i < kReplicas; ++i) Advance(i);
      faults_.Watch();
      if (!world().Step()) verdict_.Fail("nothing moves any more");
    }
    if (Fine()) Heal();
    for (auto& process : processes_) process.reset();
    if (!faults_.violation().ok()) verdict_.Fail(Message(faults_.violation()));
    if (!judge_.violation().empty()) verdict_.Fail(judge_.violation());
    for (const auto& [fault, count] : nodes_.fabric.fault_counts()) {
      if (count > 0) verdict_.faults[fault] += count;
    }
    verdict_.trace_hash = world().trace_hash();
    verdict_.steps = world().steps();
    verdict_.acked = counts_.acked;
    verdict_.swaps_under_load = counts_.swaps.all;
    verdict_.swaps_by_kinds = counts_.swaps.by_kinds;
    return std::move(verdict_);
  }

 private:
  env::SimWorld& world() { return nodes_.world; }
  bool Fine() { return verdict_.ok && judge_.violation().empty() && faults_.violation().ok(); }

  void Start(size_t number) {
    Count(number);
    std::string host = "r" + std::to_string(number) + "." + std::to_string(generation_++);
    processes_[number].reset();
    ReplicaProgram program;
    program.knows = oldest_ + static_cast<uint32_t>(world().RandomBelow(newest_ - oldest_ + 1));
    program.checks_clock = !scenario_.clock_jumps;
    if (mistakes_) program.quirks = mistakes_->QuirksOf(number);
    if (stores_[number] != nullptr) {
      stores_[number]->Crash();
      program.store = stores_[number].get();
    }
    processes_[number] =
        std::make_unique<ReplicaProcess>(nodes_, host, kReplicaNodes, judge_, counts_, program);
    if (mistakes_) mistakes_->OnStart(number);
  }

  // False: the replica had no reason to end.
  bool Restart(size_t number, const Status& why) {
    if (!mistakes_ || !mistakes_->Excuses(*processes_[number], why)) return false;
    if (stores_[number] != nullptr && !processes_[number]->machine().threw_at()) {
      processes_[number].reset();  // it asks for an empty store
      stores_[number] = std::make_unique<env::SimDiskImage>(world());
    }
    Start(number);
    return true;
  }
  void Count(size_t number) {
    const auto& process = processes_[number];
    if (process == nullptr || process->machine().loaded() == 0) return;
    const char* what = stores_[number] == nullptr ? "image loaded" : "image loaded into a store";
    verdict_.faults[what] += process->machine().loaded();
  }

  // The next release is rolled out, and once all know its rules they are put in force.
  void Upgrade() {
    uint32_t in_force = 0;
    for (size_t i = 0; i < kReplicas; ++i) {
      if (processes_[i]->machine().knows() < newest_) return Start(i);
      if (processes_[i]->started()) in_force = std::max(in_force, processes_[i]->status().version);
    }
    if (in_force == newest_) {
      ++newest_;
      return;
    }
    for (const auto& process : processes_) {
      if (!process->started()) continue;
      oldest_ = newest_;  // an older program could not start any more
      ++verdict_.faults["upgraded"];
      return process->Enable(newest_);
    }
  }

  void Advance(size_t number) {
    ReplicaProcess& process = *processes_[number];
    bool before = process.started();
    StatusOr<bool> working = process.Advance();
    if (!working.ok()) {
      bool passes = absl::IsUnavailable(working.status()) || absl::IsUnknown(working.status()) ||
                    absl::IsDeadlineExceeded(working.status());
      if (passes) return Start(number);
      if (Restart(number, working.status())) return;
      verdict_.Fail("a replica cannot start: " + working.status().ToString());
      return;
    }
    if (*working && !before) process.Work(scenario_.kinds);
    if (!*working) return;
    smr::ReplicaStatus status = process.status();
    bool rebuilds = mistakes_ && absl::IsUnavailable(status.stopped);
    if (!status.stopped.ok() && !rebuilds && !Restart(number, status.stopped)) {
      verdict_.Fail("a replica stopped: " + status.stopped.ToString());
    }
    if (mistakes_) return mistakes_->Observe(status);
    if (status.differs) verdict_.Fail("equal states have different images");
  }

  void TurnKnobs() {
    faults_.Turn();
    size_t victim = world().RandomBelow(kReplicas);
    if (world().Chance(0.05)) {
      ++verdict_.faults["client crash"];
      Start(victim);
    } else if (world().Chance(0.05)) {
      ++verdict_.faults["client asleep"];
      Duration sleep = std::chrono::seconds(1 + world().RandomBelow(kLongestSleepSeconds));
      world().Pause(processes_[victim]->env->life(), world().now() + sleep);
    }
    if (world().Chance(0.2)) Upgrade();
    if (mistakes_) mistakes_->Turn();
    if (scenario_.clock_jumps && world().Chance(0.1)) {
      processes_[victim]->env->SetWallClockError(RandomClockError(world()));
      ++verdict_.faults["client clock jump"];
    }
  }

  void Settle() {
    mistakes_->Calm();
    Instant limit = world().now() + kReplicaLimit;
    for (uint64_t step = 0; Fine() && !mistakes_->settled(); ++step) {
      if (step % 100 == 0) mistakes_->Turn();
      for (size_t i = 0; i < kReplicas; ++i) Advance(i);
      if (!world().Step() || world().now() > limit) {
        verdict_.Fail("the replicas do not agree after the repairs");
      }
    }
    for (auto& process : processes_) process.reset();
    if (Fine() && StartIdle(0)) mistakes_->ForceTrim();
  }

  bool StartIdle(size_t number) {
    Start(number);
    ReplicaProcess& process = *processes_[number];
    auto started = [&] {
      StatusOr<bool> advanced = process.Advance();
      return !advanced.ok() || *advanced;
    };
    world().RunUntil(started, world().now() + kReplicaLimit);
    StatusOr<bool> advanced = process.Advance();
    if (advanced.ok() && *advanced) return true;
    verdict_.Fail("a replica does not start after healing: " + advanced.status().ToString());
    return false;
  }

  void Heal() {
    faults_.Heal();
    if (mistakes_) Settle();
    for (size_t i = 0; i < kReplicas; ++i) Count(i);
    for (auto& process : processes_) process.reset();
    if (!nodes_.AwaitJoined()) {
      verdict_.Fail("the nodes do not find together after healing");
      return;
    }
    nodes_.RunFor(kReplicaRecovery);
    for (size_t i = 0; i < kReplicas && Fine(); ++i) {
      if (!StartIdle(i)) return;
      ReplicaProcess& process = *processes_[i];
      std::optional<Status> checked =
          RunTask(world(), *process.env, process.FinalCheck(), kReplicaLimit);
      if (!checked || !checked->ok()) {
        verdict_.Fail("the final check fails: " +
                      (checked ? checked->ToString() : std::string("it does not end")));
      }
    }
  }

  SimScenario scenario_;
  SimVerdict verdict_;
  NodeWorld nodes_;
  ClusterFaults faults_;
  MachineJudge judge_;
  ReplicaCounts counts_;
  std::array<std::unique_ptr<env::SimDiskImage>, kReplicas> stores_;  // null: states in memory
  std::array<std::unique_ptr<ReplicaProcess>, kReplicas> processes_;
  std::optional<ReplicaMistakes> mistakes_;
  // Versions of the rules that a program may know as its last.
  uint32_t oldest_ = 0;
  uint32_t newest_ = 0;
  uint64_t generation_ = 0;
};

}  // namespace

// Its operations are no operations on the log: there is no history to keep.
SimVerdict RunReplicaSim(const SimScenario& scenario, uint64_t seed, bool keep_history) {
  (void)keep_history;
  return ReplicaSim(scenario, seed).Run();
}

}  // namespace vlog::testing

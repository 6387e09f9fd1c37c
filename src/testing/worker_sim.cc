#include "testing/worker_sim.h"

namespace vlog::testing {

WorkerSim::WorkerSim(const SimScenario& scenario, uint64_t seed)
    : scenario_(scenario), nodes_(seed, kNodeCount), faults_(nodes_, scenario_, verdict_.faults) {}

SimVerdict WorkerSim::Run() {
  nodes_.StartAll();
  if (!nodes_.AwaitJoined()) verdict_.Fail("the nodes do not form a cluster");
  Begin();
  Play();
  if (Fine()) {
    healing_ = true;
    faults_.Heal();
    if (!nodes_.AwaitJoined()) verdict_.Fail("the nodes do not form a cluster after healing");
    Finish();
  }
  End();
  Check(faults_.violation());
  Check(violation());
  verdict_.trace_hash = world().trace_hash();
  verdict_.steps = world().steps();
  return std::move(verdict_);
}

void WorkerSim::Play() {
  uint64_t steps = scenario_.steps_a_life * static_cast<uint64_t>(scenario_.lives);
  for (uint64_t step = 0; Fine(); ++step) {
    // Faults can prevent most swaps, and a run with too few of them proves nothing.
    bool proven = verdict_.swaps_under_load >= kLeastSwaps || step >= 3 * steps;
    if (step >= steps && proven) break;
    if (step % 1000 == 0) faults_.Turn();
    if (step % 250 == 0) Disturb();
    faults_.Watch();
    if (!world().Step()) verdict_.Fail("nothing moves any more");
    AfterStep();
  }
}

bool WorkerSim::Fine() const { return verdict_.ok && faults_.violation().ok() && violation().ok(); }

void WorkerSim::Check(const Status& status) {
  if (!status.ok()) verdict_.Fail(Message(status));
}

bool WorkerSim::Happens(const char* fault, double chance) {
  if (healing_ || !world().Chance(chance)) return false;
  ++verdict_.faults[fault];
  return true;
}

Task<Status> WorkerSim::Nap(LogProcess* process, uint64_t most_millis) {
  return process->env->scheduler().Sleep(
      std::chrono::milliseconds(1 + world().RandomBelow(most_millis)));
}

void WorkerSim::Pause(LogProcess* process, uint64_t most) {
  Duration sleep = kLease / 2 * static_cast<int64_t>(1 + world().RandomBelow(most));
  world().Pause(process->env->life(), world().now() + sleep);
}

}  // namespace vlog::testing

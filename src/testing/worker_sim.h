// The course of a simulation in which competing client processes work on a cluster of three nodes:
// faults for a number of steps, then healing and a final check.
#ifndef VLOG_TESTING_WORKER_SIM_H_
#define VLOG_TESTING_WORKER_SIM_H_

#include <chrono>
#include <cstdint>

#include "harness/node_world.h"
#include "testing/cluster_faults.h"
#include "testing/log_process.h"
#include "testing/sim.h"

namespace vlog::testing {

class WorkerSim {
 public:
  WorkerSim(const SimScenario& scenario, uint64_t seed);
  virtual ~WorkerSim() = default;

  SimVerdict Run();

 protected:
  static constexpr uint64_t kNodeCount = 3;
  static constexpr Duration kLease = std::chrono::milliseconds(600);

  // Starts the processes on the running cluster.
  virtual void Begin() = 0;
  // Called every few hundred steps, to kill or pause a process.
  virtual void Disturb() = 0;
  virtual void AfterStep() {}
  // The final check, on the healed cluster.
  virtual void Finish() = 0;
  // Destroys the processes, and adds their counts to the verdict.
  virtual void End() = 0;
  // The first invariant that the processes have broken.
  [[nodiscard]] virtual Status violation() const = 0;

  env::SimWorld& world() { return nodes_.world; }
  [[nodiscard]] bool Fine() const;
  void Check(const Status& status);
  // Whether a fault of this name happens now.
  bool Happens(const char* fault, double chance);
  Task<Status> Nap(LogProcess* process, uint64_t most_millis);
  // For 1 to `most` half leases.
  void Pause(LogProcess* process, uint64_t most);

  SimScenario scenario_;
  SimVerdict verdict_;
  NodeWorld nodes_;
  uint64_t generation_ = 0;  // for the host names of new processes
  bool healing_ = false;

 private:
  void Play();

  ClusterFaults faults_;
};

}  // namespace vlog::testing

#endif  // VLOG_TESTING_WORKER_SIM_H_

// A user's state machine in the simulator. Each replica is compared with a reference machine, which
// applies every entry once and never loads a snapshot. The entries go to the parent process, which
// replays them; see runner/machine_trials.h.
#ifndef VLOG_SIM_WORKLOADS_USER_MACHINE_H_
#define VLOG_SIM_WORKLOADS_USER_MACHINE_H_

#include <map>
#include <memory>
#include <string>

#include "sim/workloads/machine_driver.h"
#include "sim/workloads/replica_process.h"
#include "sim/workloads/workload.h"

namespace vlog::testing {

// Thread rule: the world's. The context outlives it, and it outlives its replicas.
class UserMachines {
 public:
  UserMachines(SimMachine user, const WorkloadContext& context);

  // Sets the machine, its commands and whether they use sessions.
  void Equip(ReplicaProgram* program, MachineJudge& judge);

 private:
  class Copy;
  using Place = std::pair<Lsn, bool>;  // a tick precedes the command of its entry

  const MachineDriver driver_;
  const std::unique_ptr<smr::Machine> reference_;
  std::map<Place, std::string> results_;  // of the reference
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_USER_MACHINE_H_

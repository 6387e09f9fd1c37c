// A user's state machine in the simulator. Each replica is compared with a reference machine, which
// applies every entry once and never loads a snapshot.
#ifndef VLOG_SIM_WORKLOADS_USER_MACHINE_H_
#define VLOG_SIM_WORKLOADS_USER_MACHINE_H_

#include <map>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "sim/workloads/replica_machines.h"
#include "sim/workloads/workload.h"

namespace vlog::testing {

// Thread rule: the world's. The context outlives it, and it outlives its replicas.
class UserMachines {
 public:
  UserMachines(SimMachine user, const WorkloadContext& context);

  std::unique_ptr<JudgedMachine> NewReplica(MachineJudge& judge);
  std::string NewCommand(uint64_t random) const;

 private:
  class Copy;
  using Place = std::pair<Lsn, bool>;  // a tick precedes the command of its entry

  std::unique_ptr<smr::Machine> Make() const;
  std::string Feed(smr::Machine& machine, const smr::Entry& entry, bool command) const;
  std::string BytesOf(std::unique_ptr<smr::Image> image) const;
  std::string SnapshotOf(smr::Machine& machine) const;
  void Load(smr::Machine& machine, std::string_view bytes) const;
  // Loads the present state into a new machine, and then the initial state over it.
  void CheckReload() const;
  // Fails the run if the user's code throws.
  void Guard(std::string_view what, absl::FunctionRef<void()> call) const;
  void Require(const Status& status) const;

  const SimMachine user_;
  const WorkloadContext& context_;
  const std::unique_ptr<smr::Machine> reference_;
  const std::string empty_;               // its snapshot before the first entry
  std::map<Place, std::string> results_;  // of the reference
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_USER_MACHINE_H_

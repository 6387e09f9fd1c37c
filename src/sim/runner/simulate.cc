#include "sim/runner/simulate.h"

#include <utility>

#include "env/real/shifted_clock.h"
#include "sim/runner/machine_trials.h"
#include "sim/runner/play.h"
#include "sim/runner/sim_main.h"
#include "sim/workloads/workload.h"
#include "sim/world/sim_store.h"

namespace vlog::testing {

int SimulateMachine(int argc, char** argv, SimMachine machine) {
  VLOG_CHECK(machine.make && (machine.command || machine.command_for),
             "a SimMachine needs `make`, and `command` or `command_for`");
  if (ServeMachineTrial(machine, env::StartDirectory())) return 0;
  LabKinds kinds = WithArchives({});
  kinds.machine = &machine;
  kinds.workloads[kMachineWorkload] = [&machine](WorkloadContext context) {
    return NewMachineWorkload(std::move(context), machine);
  };
  return SimMain(argc, argv, std::move(kinds));
}

LabKinds WithArchives(LabKinds kinds) {
  archive::Limits limits = SmallLimits();
  limits.file_bytes = 1 << 20;
  kinds.archiver = [limits](Bucket& bucket) { return DriverOf(bucket, limits); };
  return kinds;
}

}  // namespace vlog::testing

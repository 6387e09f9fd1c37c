// The command line of vlog-sim for your own state machine. Link VirtualLog::sim.
#ifndef VLOG_SIM_RUNNER_SIMULATE_H_
#define VLOG_SIM_RUNNER_SIMULATE_H_

#include "sim/workloads/sim_machine.h"

namespace vlog::testing {

struct LabKinds;

// The whole main() of a program in whose scenarios `run machine` starts replicas of `machine`.
// Returns the exit status. To replay the machine, it executes the program again with the same
// arguments, which must lead to the same call.
int SimulateMachine(int argc, char** argv, SimMachine machine);

// Adds archives, for SimMain() in sim_main.h.
LabKinds WithArchives(LabKinds kinds);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_SIMULATE_H_

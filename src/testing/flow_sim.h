// Workers of workflows in the client processes of a simulated cluster. They are killed and paused,
// their steps fail and hang, and runs are signalled and cancelled, while the log is swapped.
#ifndef VLOG_TESTING_FLOW_SIM_H_
#define VLOG_TESTING_FLOW_SIM_H_

#include "testing/sim.h"

namespace vlog::testing {

SimVerdict RunFlowSim(const SimScenario& scenario, uint64_t seed);

}  // namespace vlog::testing

#endif  // VLOG_TESTING_FLOW_SIM_H_

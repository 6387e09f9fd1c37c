// Makes the list of what happened in a simulated run.
#ifndef VLOG_SIM_RUNNER_RUN_EVENTS_H_
#define VLOG_SIM_RUNNER_RUN_EVENTS_H_

#include <vector>

#include "sim/runner/faults.h"
#include "sim/runner/leader.h"
#include "sim/runner/observations.h"
#include "sim/runner/operators.h"
#include "sim/trace/run_event.h"

namespace vlog::testing {

// The scenario's events, and the segments and elections of the watched log. The list covers the
// write stall that spans the end of the run, but not the healing. `won` says of each of `swaps`
// whether it counts.
std::vector<trace::RunEvent> ListEvents(const Observations& seen, const RoleFinder& roles,
                                        const std::vector<SwapRun>& swaps,
                                        const std::vector<bool>& won,
                                        const std::vector<Trouble>& troubles);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_RUN_EVENTS_H_

// Makes a scenario that fails small enough for a person to read. Pure: who calls runs the
// candidates.
#ifndef VLOG_SIM_RUNNER_SHRINK_H_
#define VLOG_SIM_RUNNER_SHRINK_H_

#include <functional>
#include <string>

#include "base/status.h"
#include "sim/runner/run_report.h"
#include "sim/scenario/scenario.h"

namespace vlog::testing {

// Whether taking things away tells anything: an expectation as `swaps >= 10` fails without events.
bool CanShrink(const std::string& rule);

// The same run with all that chance chose as plain lines: each time that an event of `every` or
// `sometimes` happened is an event of its own, and the only expectation left is the one that was
// not met.
scenario::Scenario WrittenOut(const scenario::Scenario& scenario, const RunReport& run);

// Whether a candidate still fails in the same way.
using StillFails = std::function<bool(const scenario::Scenario&)>;

// A scenario that fails and from which nothing can be taken: no event, no setting that is not the
// usual one; its times are as round as they can be. `ended`: when the failure showed.
// REQUIRES: `scenario` fails.
scenario::Scenario Shrink(scenario::Scenario scenario, Duration ended, const StillFails& fails);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_SHRINK_H_

// Shrinks a scenario by running its candidates. A change of a scenario changes the order of all
// that happens, so one seed says little: a candidate fails if it does with one of so many seeds
// that hardly any that can fail is overlooked.
#ifndef VLOG_SIM_RUNNER_SHRINK_RUN_H_
#define VLOG_SIM_RUNNER_SHRINK_RUN_H_

#include <cstdint>
#include <functional>

#include "sim/runner/run_report.h"
#include "sim/runner/seed_runs.h"
#include "sim/scenario/scenario.h"

namespace vlog::testing {

struct Shrunk {
  scenario::Scenario scenario;
  uint64_t seed = 0;    // with which it fails
  uint64_t failed = 0;  // of `seeds` that were tried in the end
  uint64_t seeds = 0;
  uint64_t runs = 0;  // in all
};

struct ShrinkOrder {
  const scenario::Scenario& scenario;
  uint64_t seed = 0;        // the run that failed
  const RunReport& report;  // its own
  double share = 0;         // of the seeds that failed so, more than 0
  Duration patience{0};     // the smallest that was found by then is the answer
  // Told of each smaller scenario, and how many runs there were.
  std::function<void(const scenario::Scenario&, uint64_t runs)> on_smaller;
};

Shrunk ShrinkByRunning(SeedRuns& runs, const ShrinkOrder& order);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_SHRINK_RUN_H_

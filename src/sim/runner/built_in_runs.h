// Runs built-in simulations over seeds, and prints one line for each.
#ifndef VLOG_SIM_RUNNER_BUILT_IN_RUNS_H_
#define VLOG_SIM_RUNNER_BUILT_IN_RUNS_H_

#include <string>

#include "sim/runner/lab_kinds.h"

namespace vlog::testing {

struct SimRun {
  std::string program;  // as it was called
  std::string name;     // of one simulation; "": all that the program can run
  uint64_t first = 1;
  uint64_t seeds = 0;
  double seconds = 0;  // at most so long; 0: no limit
  int jobs = 1;
  bool stop_at_failure = false;
  bool one_seed = false;  // prints its line even if it passes
  bool trace = false;     // and its history
  // Of each ordered pair of the scenario's kinds: once there were so many, no more seeds are run,
  // and fewer over all seeds are a failure. 0: one, and all seeds are run.
  uint64_t swaps_a_pair = 0;
};

// False if a seed fails, an expected fault fired in none, or swaps of a pair of kinds are missing.
// kInvalidArgument: the program cannot run the named simulation.
StatusOr<bool> RunBuiltIn(const SimRun& run, const LabKinds& kinds);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_BUILT_IN_RUNS_H_

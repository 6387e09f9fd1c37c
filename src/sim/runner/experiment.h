// Runs a scenario once, from a seed, on simulated nodes: nodes as vlogd runs them, clients in
// processes of their own, and what the scenario says happens to them.
//
//   find together | 0 s: load and events ... end | all is healed | everything must work | judge
//
// The history of all clients goes through the checker while it grows.
#ifndef VLOG_SIM_RUNNER_EXPERIMENT_H_
#define VLOG_SIM_RUNNER_EXPERIMENT_H_

#include "sim/runner/run_options.h"
#include "sim/runner/run_report.h"
#include "sim/scenario/scenario.h"

namespace vlog::testing {

// The same scenario, seed and program: the same run, and the same trace hash. Events that never
// happened are missing in the report and no failure here: another seed may bring them.
RunReport RunExperiment(const scenario::Scenario& scenario, uint64_t seed,
                        const RunOptions& options);

// The loglet types that its events swap to.
std::vector<std::string> KindsOfSwaps(const scenario::Scenario& scenario, const LabKinds& kinds);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_EXPERIMENT_H_

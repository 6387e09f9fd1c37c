// A run of the laboratory as a drawing needs it.
#ifndef VLOG_SIM_RUNNER_TRACE_H_
#define VLOG_SIM_RUNNER_TRACE_H_

#include <memory>
#include <string>
#include <vector>

#include "sim/runner/faults.h"
#include "sim/runner/observations.h"
#include "sim/runner/operators.h"
#include "sim/runner/run_options.h"
#include "sim/scenario/scenario.h"
#include "sim/trace/trace.h"

namespace vlog::testing {

struct TraceInput {
  const scenario::Scenario& scenario;
  const Observations& seen;
  const std::vector<SwapRun>& swaps;
  const std::vector<trace::RunEvent>& events;
  const std::vector<Trouble>& troubles;
  const trace::SeenFrames& frames;
  Duration end;      // of the run
  std::string rule;  // that was broken; "": none
  std::string why;
  std::vector<uint64_t> lines;  // of the history that show it
  const RunOptions& options;
  uint64_t nodes = 0;  // with those that were added
  std::string origin;
};

std::string MakeTrace(const TraceInput& input);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_TRACE_H_

// Whether a run went as its scenario expects. Pure.
#ifndef VLOG_SIM_RUNNER_JUDGE_H_
#define VLOG_SIM_RUNNER_JUDGE_H_

#include <string>

#include "sim/runner/run_report.h"
#include "sim/scenario/scenario.h"
#include "sim/trace/pause_finder.h"

namespace vlog::testing {

struct HappenedEvent {
  Duration at{0};
  scenario::Event event;
};

// What expectations are about. Times are since the start.
struct RunFacts {
  trace::PauseFinder pauses;  // its events are numbered as `events`
  Instant start;
  std::vector<HappenedEvent> events;  // by time
  uint64_t swaps = 0;                 // that were done
  std::string open_kind;              // of the last segment, at the end
  Duration end{0};
  std::vector<Acknowledgement> acks = {};
  Duration warmup{0};
  uint64_t failed = 0;    // appends
  uint64_t segments = 0;  // that the log has had
};

// The first expectation that was not met becomes the report's rule, unless it has one. A violation
// that was expected is none: the run fails without it.
void Judge(const scenario::Scenario& scenario, const RunFacts& facts, RunReport* report);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_JUDGE_H_

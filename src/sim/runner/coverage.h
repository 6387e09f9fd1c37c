// Which of the faults that an experiment can have came about. Pure.
#ifndef VLOG_SIM_RUNNER_COVERAGE_H_
#define VLOG_SIM_RUNNER_COVERAGE_H_

#include <map>
#include <string>
#include <vector>

#include "sim/runner/run_report.h"

namespace vlog::testing {

// By the names under which the simulated world counts them.
const std::vector<std::string>& AllFaults();

struct Coverage {
  std::string text;                // a table, the faults that never fired included
  std::vector<std::string> never;  // those
};
Coverage CoverageOf(const std::map<std::string, FaultCount>& faults);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_COVERAGE_H_

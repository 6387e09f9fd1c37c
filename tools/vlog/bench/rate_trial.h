// Finds the rate of a run for which none was given.
#ifndef VLOG_TOOLS_VLOG_BENCH_RATE_TRIAL_H_
#define VLOG_TOOLS_VLOG_BENCH_RATE_TRIAL_H_

#include <functional>

#include "virtuallog/shared_log.h"
#include "vlog/bench/result.h"

namespace vlog::cli::bench {

// A run of this length or more is worth the trials.
inline constexpr Duration kLeastTimeForTrials = std::chrono::seconds(10);

// Appends to `log` at setup.rate, and then at lower rates, until the machine sustains one with a
// margin or `stopped` says so. Returns that rate, or the lowest. `log` outlives the task.
Task<double> FindRate(virtuallog::SharedLog* log, Setup setup, std::function<bool()> stopped);

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_RATE_TRIAL_H_

// Carries out a `swap` line of a scenario, in the simulator and in the benchmark.
#ifndef VLOG_SIM_MEASURE_SWAP_EVENT_H_
#define VLOG_SIM_MEASURE_SWAP_EVENT_H_

#include <functional>
#include <string>

#include "sim/scenario/event.h"
#include "virtuallog/shared_log.h"

namespace vlog::measure {

struct SwapEvent {
  scenario::Swap swap;                            // to the first of its types
  std::string reason_prefix = {};                 // in the chain, before the event's text
  virtuallog::ReconfigureTimes* times = nullptr;  // as ReconfigureRequest's
  // Called before each attempt with the segment that it replaces. False ends the swap.
  std::function<bool(const virtuallog::Segment&)> attempt = {};
};

// If a failover or another swap comes first, its segment stands, and this swap replaces that one.
// Errors as SharedLog::Reconfigure().
Task<Status> RunSwap(virtuallog::SharedLog* log, SwapEvent event);

}  // namespace vlog::measure

#endif  // VLOG_SIM_MEASURE_SWAP_EVENT_H_

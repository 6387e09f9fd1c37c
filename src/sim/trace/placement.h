// What the place in a scenario's line asks of a log, in the simulator and on real nodes. Pure.
#ifndef VLOG_SIM_TRACE_PLACEMENT_H_
#define VLOG_SIM_TRACE_PLACEMENT_H_

#include <optional>
#include <string>

#include "loglets/placement.h"
#include "sim/scenario/event.h"

namespace vlog::trace {

loglets::Placement PlacementOf(const scenario::Place& place);

// The policy for a segment of `kind`, if the place changes the log's `policy`.
std::optional<loglets::Policy> PolicyOf(const scenario::Place& place, const std::string& kind,
                                        loglets::Policy policy);

}  // namespace vlog::trace

#endif  // VLOG_SIM_TRACE_PLACEMENT_H_

// How events stand in a line. What does not fit is left in the reader, which says so.
#ifndef VLOG_SIM_SCENARIO_EVENTS_H_
#define VLOG_SIM_SCENARIO_EVENTS_H_

#include <string>

#include "sim/scenario/event.h"
#include "sim/scenario/line_reader.h"

namespace vlog::scenario {

// `1.5s swap to raft, led by 2`
TimedEvent ReadTimedEvent(LineReader& in);
// `[, led by N] [, on N N N] [, 2/3]` and the other options of a Place, in any order.
Place ReadPlace(LineReader& in);
std::string Text(const Place& place);

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_EVENTS_H_

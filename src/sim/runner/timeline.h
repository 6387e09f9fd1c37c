// The faults and notes of a service's run. They go to the parent process as they happen, so that
// it can print them after a crash too.
#ifndef VLOG_SIM_RUNNER_TIMELINE_H_
#define VLOG_SIM_RUNNER_TIMELINE_H_

#include <string>
#include <string_view>

#include "base/time.h"

namespace vlog::testing {

std::string MomentText(Duration since_start);  // "1.250 s"
void AddFaultToTimeline(Duration since_start, const std::string& fault);
void AddNoteToTimeline(const std::string& line);
// The faults and the last notes, each after a line break. `sent`: env::ChildRuns::Ended::notes.
std::string TimelineText(std::string_view sent);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_TIMELINE_H_

// Names the entry that was being applied when vlog-kv crashes or runs out of memory.
#ifndef VLOG_TOOLS_VLOG_KV_CRASH_REPORT_H_
#define VLOG_TOOLS_VLOG_KV_CRASH_REPORT_H_

#include "base/step_watch.h"

namespace vlog::kv_program {

// Call it on the thread that applies entries. Null ends the reports.
void ReportCrashesOf(const StepWatch* applying);

}  // namespace vlog::kv_program

#endif  // VLOG_TOOLS_VLOG_KV_CRASH_REPORT_H_

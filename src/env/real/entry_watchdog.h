// One thread for the process that names the entry in which a state machine hangs.
#ifndef VLOG_ENV_REAL_ENTRY_WATCHDOG_H_
#define VLOG_ENV_REAL_ENTRY_WATCHDOG_H_

#include <memory>
#include <string>

#include "base/step_watch.h"

namespace vlog::env {

// Warns on standard error when one entry has run for ten seconds. With VLOG_SMR_TRACE=1 in the
// environment it also prints each entry before it is applied, which names one that crashes.
// Throws like std::thread.
std::unique_ptr<StepWatch> NewEntryWatchdog(std::string log);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_ENTRY_WATCHDOG_H_

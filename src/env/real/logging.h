// Where the log lines of the library go, for the whole process: outages, failovers, stopped
// replicas, and the lines of embedded nodes. By default, warnings and errors go to standard error.
#ifndef VLOG_ENV_REAL_LOGGING_H_
#define VLOG_ENV_REAL_LOGGING_H_

#include <functional>
#include <string_view>

#include "base/severity.h"

namespace vlog {

// Gets one line at a time, without a line feed, on a thread of its own. It may block and use the
// library. While it lags by more than 1 MiB, lines are dropped and then counted in a warning.
using LogCallback = std::function<void(Severity, std::string_view line)>;

// Null restores the default. The previous callback gets half a second for the queued lines, and
// does not run after this returns. A forked child keeps the callback.
void SetLogCallback(LogCallback callback);

namespace env {

// From any thread. The first returns false if there is no callback.
bool LogToCallback(Severity severity, std::string_view line);
void LogLine(Severity severity, std::string_view line);

}  // namespace env
}  // namespace vlog

#endif  // VLOG_ENV_REAL_LOGGING_H_

// How important a log line of the library is.
#ifndef VLOG_BASE_SEVERITY_H_
#define VLOG_BASE_SEVERITY_H_

namespace vlog {

enum class Severity { kDebug, kInfo, kWarning, kError };

}  // namespace vlog

#endif  // VLOG_BASE_SEVERITY_H_

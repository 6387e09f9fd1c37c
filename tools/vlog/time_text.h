// Durations and moments as people type them.
#ifndef VLOG_TOOLS_VLOG_TIME_TEXT_H_
#define VLOG_TOOLS_VLOG_TIME_TEXT_H_

#include <string>

#include "base/status.h"
#include "base/time.h"

namespace vlog::cli {

// "90d", "2h", "1h30min", "45s", or "forever" for virtuallog::kForever.
StatusOr<Duration> ParseSpan(const std::string& text);
std::string SpanText(Duration span);
// An RFC 3339 time, or a duration before now.
StatusOr<WallTime> ParseMoment(const std::string& text);

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_TIME_TEXT_H_

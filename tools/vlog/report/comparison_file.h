// The figures of simulated runs as a page: vlog-comparison/1 (docs/experiment/scenarios.md). Pure.
#ifndef VLOG_TOOLS_VLOG_REPORT_COMPARISON_FILE_H_
#define VLOG_TOOLS_VLOG_REPORT_COMPARISON_FILE_H_

#include <string>
#include <string_view>

#include "base/status.h"

namespace vlog::report {

// Whether a file says that it is one; it may still be broken.
bool IsComparison(std::string_view text);

// A page that needs no network. kInvalidArgument: what is wrong with the file.
StatusOr<std::string> ComparisonPage(std::string_view text);

}  // namespace vlog::report

#endif  // VLOG_TOOLS_VLOG_REPORT_COMPARISON_FILE_H_

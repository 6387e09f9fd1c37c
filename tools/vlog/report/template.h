// The pages as they are built in (tools/pages/report), with marks where the runs go.
#ifndef VLOG_TOOLS_VLOG_REPORT_TEMPLATE_H_
#define VLOG_TOOLS_VLOG_REPORT_TEMPLATE_H_

#include <string_view>

namespace vlog::report {

extern const std::string_view kReportTemplate;
extern const std::string_view kTraceTemplate;       // tools/pages/trace
extern const std::string_view kComparisonTemplate;  // tools/pages/comparison

}  // namespace vlog::report

#endif  // VLOG_TOOLS_VLOG_REPORT_TEMPLATE_H_

// A run as a page: one HTML file that needs no network (docs/experiment/report.md). Pure.
#ifndef VLOG_TOOLS_VLOG_REPORT_PAGE_H_
#define VLOG_TOOLS_VLOG_REPORT_PAGE_H_

#include <string>

#include "vlog/report/run_file.h"

namespace vlog::report {

// `older`: a run to compare with, or null.
std::string ReportPage(const RunFile& run, const RunFile* older);

// Puts JSON into an HTML script element, which no text in it can end.
std::string ForScript(std::string_view json);

}  // namespace vlog::report

#endif  // VLOG_TOOLS_VLOG_REPORT_PAGE_H_

// Files that are read and written as a whole.
#ifndef VLOG_TOOLS_VLOG_REPORT_WHOLE_FILE_H_
#define VLOG_TOOLS_VLOG_REPORT_WHOLE_FILE_H_

#include <string>
#include <string_view>

#include "base/status.h"

namespace vlog::report {

// kInvalidArgument: it cannot be read, or has more than 256 MiB; says why.
StatusOr<std::string> ReadWholeFile(const std::string& path);

// Whoever opens `path` finds what was there before, or all of `text`, also after a crash. A link is
// followed; into what is no regular file, as a pipe, the text is just written.
// kInvalidArgument: the folder does not exist, or `path` is one. kUnavailable: not written.
Status WriteWholeFile(const std::string& path, std::string_view text);

}  // namespace vlog::report

#endif  // VLOG_TOOLS_VLOG_REPORT_WHOLE_FILE_H_

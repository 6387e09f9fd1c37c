// Whole text files of a program's user, read and written at once.
#ifndef VLOG_ENV_REAL_TEXT_FILE_H_
#define VLOG_ENV_REAL_TEXT_FILE_H_

#include <string>
#include <string_view>

#include "base/status.h"

namespace vlog::env {

// Errors name the file and say why.
StatusOr<std::string> ReadTextFile(const std::string& path);
// A file that a user names, without its byte order mark. kInvalidArgument: it cannot be read, is
// UTF-16, or has more than `most_mib` MiB.
StatusOr<std::string> ReadUserFile(const std::string& path, size_t most_mib);
// Replaces what is there. "-": standard output.
Status WriteTextFile(const std::string& path, std::string_view text);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_TEXT_FILE_H_

// TOML files that have only texts, and no tables.
#ifndef VLOG_CONFIG_FLAT_FILE_H_
#define VLOG_CONFIG_FLAT_FILE_H_

#include <map>
#include <string>

#include "base/status.h"

namespace vlog::server {

// kInvalidArgument names the file and the line. It never repeats a value, which may be a secret.
StatusOr<std::map<std::string, std::string>> ParseFlatFile(const std::string& name,
                                                           const std::string& text);

}  // namespace vlog::server

#endif  // VLOG_CONFIG_FLAT_FILE_H_

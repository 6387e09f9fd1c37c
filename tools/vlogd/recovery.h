// vlogd --recover.
#ifndef VLOG_TOOLS_VLOGD_RECOVERY_H_
#define VLOG_TOOLS_VLOGD_RECOVERY_H_

#include <string>
#include <vector>

#include "keep/stores.h"
#include "program.h"

namespace vlog::vlogd {

// Writes a backup to `target` from the data directories of stopped nodes, and prints its ranges.
ExitCode RecoverDisks(const std::string& target, const std::vector<std::string>& directories,
                      const keep::Stores& stores);

}  // namespace vlog::vlogd

#endif  // VLOG_TOOLS_VLOGD_RECOVERY_H_

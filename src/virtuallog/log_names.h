// Which logs there are.
#ifndef VLOG_VIRTUALLOG_LOG_NAMES_H_
#define VLOG_VIRTUALLOG_LOG_NAMES_H_

#include <functional>
#include <string>
#include <vector>

#include "env/env.h"
#include "metastore/metastore.h"

namespace vlog::virtuallog {

// A metastore keeps a little of a log that was deleted, and lists it. Of `names` those that were
// not deleted, sorted; one whose register does not answer soon counts as being there. Env and
// metastore outlive the task.
Task<std::vector<std::string>> NotDeleted(env::Env& env, metastore::Metastore& metastore,
                                          std::vector<std::string> names);

// The names of all logs, or of the wanted ones, sorted. Errors as Metastore::List().
Task<StatusOr<std::vector<std::string>>> ListLogs(
    env::Env& env, metastore::Metastore& metastore,
    std::function<bool(const std::string&)> wanted = nullptr);

// Whether the value of a register is the chain of a deleted log.
bool IsDeleted(const std::string& value);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_LOG_NAMES_H_

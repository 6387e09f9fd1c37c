// The error of a conditional append that found the log's tail elsewhere. Pure.
#ifndef VLOG_VIRTUALLOG_CONFLICT_H_
#define VLOG_VIRTUALLOG_CONFLICT_H_

#include <optional>

#include "base/ids.h"
#include "base/status.h"

namespace vlog::virtuallog {

// kAborted. The records are not stored and never will be.
Status Conflict(Lsn expected, Lsn tail);
// The tail that a conflict names, which may have grown since. None for any other status.
std::optional<Lsn> TailOfConflict(const Status& status);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_CONFLICT_H_

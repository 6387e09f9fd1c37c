// The linearizable tail of a log, across swaps.
#ifndef VLOG_VIRTUALLOG_CHECK_TAIL_H_
#define VLOG_VIRTUALLOG_CHECK_TAIL_H_

#include "virtuallog/log_context.h"
#include "virtuallog/reconfigurer.h"

namespace vlog::virtuallog {

// See SharedLog::CheckTail(). Both arguments outlive the task.
Task<StatusOr<Lsn>> CheckTail(LogContext& context, Reconfigurer& reconfigurer);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_CHECK_TAIL_H_

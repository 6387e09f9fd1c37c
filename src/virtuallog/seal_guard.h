// Keeps a planned swap from beginning a seal that it cannot finish. With a write quorum of at most
// half the replicas, a segment takes appends on fewer replicas than its seal needs.
#ifndef VLOG_VIRTUALLOG_SEAL_GUARD_H_
#define VLOG_VIRTUALLOG_SEAL_GUARD_H_

#include "virtuallog/log_context.h"

namespace vlog::virtuallog {

// kUnavailable: too few replicas of `last` answer and have working disks. It sends nothing if a
// seal needs no more replicas than an append, and passes a type that answers no survey.
Task<Status> CheckSealCanFinish(LogContext* context, Segment last);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_SEAL_GUARD_H_

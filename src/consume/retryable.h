// Which errors consumers and leases wait out. Pure.
#ifndef VLOG_CONSUME_RETRYABLE_H_
#define VLOG_CONSUME_RETRYABLE_H_

#include "base/status.h"
#include "env/retry.h"

namespace vlog::consume {

// A restored log waits for an operator, who has to be told.
inline bool IsRetryable(const Status& error) {
  return env::IsRetryable(error) && !HasCause(error, kCauseAwaitsQuorum);
}

}  // namespace vlog::consume

#endif  // VLOG_CONSUME_RETRYABLE_H_

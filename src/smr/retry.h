// Which errors of the log a replica waits out, and at what pace.
#ifndef VLOG_SMR_RETRY_H_
#define VLOG_SMR_RETRY_H_

#include "base/status.h"
#include "base/time.h"

namespace vlog::smr {

// Between two attempts at what may pass.
inline constexpr Duration kRetry = std::chrono::milliseconds(10);
// Waits that nobody ends are looked at after this.
inline constexpr Duration kLook = std::chrono::milliseconds(200);
inline bool MayPass(const Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) || absl::IsUnknown(status);
}

}  // namespace vlog::smr

#endif  // VLOG_SMR_RETRY_H_

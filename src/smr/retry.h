// The pace at which a replica waits.
#ifndef VLOG_SMR_RETRY_H_
#define VLOG_SMR_RETRY_H_

#include "base/time.h"

namespace vlog::smr {

// Waits that nobody ends are looked at after this.
inline constexpr Duration kLook = std::chrono::milliseconds(200);
// A replica that has waited so long for a record had applied all others.
inline constexpr Duration kWaited = std::chrono::milliseconds(1);
// A call of the machine that takes this long is slow.
inline constexpr Duration kSlowCall = std::chrono::seconds(1);

}  // namespace vlog::smr

#endif  // VLOG_SMR_RETRY_H_

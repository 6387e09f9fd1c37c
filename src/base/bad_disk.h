// The one threshold of a bad disk.
#ifndef VLOG_BASE_BAD_DISK_H_
#define VLOG_BASE_BAD_DISK_H_

#include "base/time.h"

namespace vlog {

// A disk that needs this long for a write is not waited for if a quorum can do without it, and one
// that finishes none for at least this long hangs.
inline constexpr Duration kBadDisk = std::chrono::seconds(3);

}  // namespace vlog

#endif  // VLOG_BASE_BAD_DISK_H_

// Metastore::EndWaits() ends the reads of all handles that share a log's name. This mark tells a
// handle that is not closing to read again.
#ifndef VLOG_METASTORE_INTERRUPTED_H_
#define VLOG_METASTORE_INTERRUPTED_H_

#include <utility>

#include "base/payload.h"
#include "base/status.h"

namespace vlog::metastore {

inline constexpr char kInterruptedUrl[] = "vlog/interrupted";

inline Status Interrupted(Status why) { return WithPayload(std::move(why), kInterruptedUrl, "1"); }
inline bool IsInterrupted(const Status& status) {
  return PayloadOf(status, kInterruptedUrl).has_value();
}

}  // namespace vlog::metastore

#endif  // VLOG_METASTORE_INTERRUPTED_H_

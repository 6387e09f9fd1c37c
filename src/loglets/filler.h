// Writes records that are final already into a new loglet, which no chain names yet.
#ifndef VLOG_LOGLETS_FILLER_H_
#define VLOG_LOGLETS_FILLER_H_

#include <vector>

#include "loglets/loglet.h"

namespace vlog::loglets {

// Another filler may continue or repeat the work, so all must write the same batches. Results are
// durable on a write quorum. kUnavailable, kResourceExhausted; kAborted: the loglet was dropped.
//
// Thread rule: as Loglet, one call at a time. After an error it is not called again.
class Filler {
 public:
  virtual ~Filler() = default;
  // The first call. Returns the offset at which to continue.
  virtual Task<StatusOr<Offset>> Begin() = 0;
  // Consecutive batches. Offsets that were skipped read as lost.
  virtual Task<Status> Write(std::vector<StoredBatch> batches) = 0;
  // Seals the loglet at `end`.
  virtual Task<Status> Finish(Offset end) = 0;
};

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_FILLER_H_

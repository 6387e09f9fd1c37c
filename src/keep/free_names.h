// What a restore reads and writes under a name that has no log.
#ifndef VLOG_KEEP_FREE_NAMES_H_
#define VLOG_KEEP_FREE_NAMES_H_

#include <string>
#include "keep/context.h"

namespace vlog::keep {

struct FreeName {
  Version version;
  SegmentIndex next;  // above all segments that logs of this name have had
};
// kAlreadyExists: the name has a log.
Task<StatusOr<FreeName>> ReadFreeName(metastore::Metastore* metastore, std::string log);
// The same, but `next` also allows for logs that were purged.
Task<StatusOr<FreeName>> ReserveFreeName(metastore::Metastore* metastore, std::string log);

// Frees the copy of a failed restore as a deleted log, so that no other restore can still use it.
Task<void> DiscardCopy(Context* context, metastore::Metastore* metastore, std::string log,
                       virtuallog::Segment copy);

}  // namespace vlog::keep

#endif  // VLOG_KEEP_FREE_NAMES_H_

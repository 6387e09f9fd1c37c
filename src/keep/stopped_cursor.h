// The logs of a cluster are archived one by one, so a restored cursor may be ahead of the logs that
// its handler has written. A restore therefore adds virtuallog::StopRecordOf() to a cursor's log
// before that log exists, and no consumer can see it without that record.
#ifndef VLOG_KEEP_STOPPED_CURSOR_H_
#define VLOG_KEEP_STOPPED_CURSOR_H_

#include <memory>

#include "keep/archiver.h"

namespace vlog::keep {

// The records of a planned restore, and then that record. Null if they have no consumer's state.
// `table` outlives the result.
Task<StatusOr<std::unique_ptr<LogSource>>> StopCursor(TableRestore* table);

}  // namespace vlog::keep

#endif  // VLOG_KEEP_STOPPED_CURSOR_H_

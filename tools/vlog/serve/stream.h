// Sends records to one client, as JSON lines or as server-sent events.
#ifndef VLOG_TOOLS_VLOG_SERVE_STREAM_H_
#define VLOG_TOOLS_VLOG_SERVE_STREAM_H_

#include "vlog/serve/call.h"
#include "vlog/serve/handles.h"

namespace vlog::cli::serve {

struct Range {
  Lsn from;
  Lsn to;  // kMaxLsn: it follows the log, with events
  Lsn trim_point;
};

// Holds no more than one small piece, however slow the client is. Lines are cut off without their
// end if a record is out of reach for `timeout`. The call and the handle outlive the task.
Task<Status> StreamRecords(Call* call, Handle* handle, Range range, Duration timeout);

}  // namespace vlog::cli::serve

#endif  // VLOG_TOOLS_VLOG_SERVE_STREAM_H_

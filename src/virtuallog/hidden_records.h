// A seal must keep every record that an unreachable replica may have acknowledged, even if no other
// replica can store it. Such records are hidden until the nodes have repaired the segment.
//
//   | committed before the seal | hidden |  next segment
//   base                  known tail    end
//
// Invariant: no writer and no reader takes a hidden record for durable. Only the chain ends that
// state, and never a node's reply.
#ifndef VLOG_VIRTUALLOG_HIDDEN_RECORDS_H_
#define VLOG_VIRTUALLOG_HIDDEN_RECORDS_H_

#include <string>

#include "virtuallog/log_context.h"

namespace vlog::virtuallog {

// The pure HasCopies() for a segment of the newest known chain. True if the chain has dropped it.
bool HasCopies(const LogContext& context, SegmentIndex index);
// Waits a few seconds for the chain to show the sealed segment with its copies. False: it does not.
Task<bool> AwaitCopies(LogContext& context, SegmentIndex segment);

// The first position that may be hidden, or `tail` if there is none below it.
Task<StatusOr<Lsn>> FindFirstHidden(LogContext& context, Lsn tail);
// For a message: the repair that a reader at this position may wait for; "" if there is none.
std::string DescribeRepairAt(const LogContext& context, Lsn position);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_HIDDEN_RECORDS_H_

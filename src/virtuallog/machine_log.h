// Recognizes the log of a state machine by its records, without knowing the machine.
#ifndef VLOG_VIRTUALLOG_MACHINE_LOG_H_
#define VLOG_VIRTUALLOG_MACHINE_LOG_H_

#include <optional>

#include "virtuallog/shared_log.h"

namespace vlog::virtuallog {

struct FirstRecord {
  Lsn trim_point;
  std::optional<bool> foreign;  // none: nothing below `end` is there to be read
};
// The beginning of a log that has reached `end`. Errors as Reader::Next().
Task<StatusOr<FirstRecord>> ReadFirstRecord(SharedLog& log, Lsn end, Instant deadline);

// The trim point of a state machine's log. None: the log has no machine's record first or among its
// last 1,024 below `tail` (or about 4 MiB, if that is less).
Task<StatusOr<std::optional<Lsn>>> FindMachineStart(SharedLog& log, Lsn tail);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_MACHINE_LOG_H_

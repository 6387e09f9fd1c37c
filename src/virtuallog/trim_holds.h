// What stops a trim short of its LSN. Pure.
#ifndef VLOG_VIRTUALLOG_TRIM_HOLDS_H_
#define VLOG_VIRTUALLOG_TRIM_HOLDS_H_

#include <string>

#include "base/ids.h"
#include "base/status.h"

namespace vlog::virtuallog {

struct StateHold {
  enum class Owner { kNone, kStateMachine, kCursor };
  Owner owner = Owner::kNone;
  Lsn from;  // the first record that the owner needs; the tail if there is none
};

// The consumer that is furthest behind.
struct ConsumerHold {
  std::string consumer;
  Lsn cursor;
};

// The result of a trim to `to` that has reached `point` after an earlier attempt's answer was lost.
// Short of `to` it is unknown, because that attempt may go further once a consumer has moved on.
StatusOr<Lsn> AfterLostTrim(Lsn to, Lsn point);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_TRIM_HOLDS_H_

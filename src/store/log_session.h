// What all blocking handles of one log share on the loop.
#ifndef VLOG_STORE_LOG_SESSION_H_
#define VLOG_STORE_LOG_SESSION_H_

#include <atomic>
#include <memory>

#include "virtuallog/shared_log.h"

namespace vlog::blocking {

// Set on any thread when nobody waits for a call any more.
using CancelFlag = std::shared_ptr<std::atomic<bool>>;

// Thread rule: the loop's.
struct LogSession {
  // What lies at `from`, about `max_bytes` of it; waits for it until `wait` is over.
  Task<StatusOr<virtuallog::ReadItem>> Read(Lsn from, size_t max_bytes, Duration wait,
                                            CancelFlag cancel);

  virtuallog::SharedLog& log;
  const bool& closed;  // the store is
  std::unique_ptr<virtuallog::Appender> appender;
};

}  // namespace vlog::blocking

#endif  // VLOG_STORE_LOG_SESSION_H_

// What all blocking handles of one log share on the loop.
#ifndef VLOG_STORE_LOG_SESSION_H_
#define VLOG_STORE_LOG_SESSION_H_

#include <atomic>
#include <map>
#include <memory>

#include "virtuallog/log_store.h"

namespace vlog::blocking {

// Set on any thread when nobody waits for a call any more.
using CancelFlag = std::shared_ptr<std::atomic<bool>>;

// Thread rule: the loop's.
struct LogSession {
  // What lies at `from`, about `max_bytes` of it; waits for it until `wait` is over.
  Task<StatusOr<virtuallog::ReadItem>> Read(Lsn from, size_t max_bytes, Duration wait,
                                            CancelFlag cancel);

  // From any thread that has such a pointer already. Once the log is deleted, it and this session
  // live only as long as one exists.
  [[nodiscard]] virtuallog::HeldLog Hold() const { return use.lock(); }

  virtuallog::SharedLog& log;
  const bool& closed;  // the store is
  std::unique_ptr<virtuallog::Appender> appender;
  std::weak_ptr<virtuallog::SharedLog> use;
  // Where recent reads have ended, and when. A read from there belongs to the same reader.
  std::multimap<Lsn, Instant> read_ends = {};
};
// Holds the session's log.
using HeldSession = std::shared_ptr<LogSession>;

}  // namespace vlog::blocking

#endif  // VLOG_STORE_LOG_SESSION_H_

// Timeouts and sizes that a simulated run gives to the replication protocols in place of their
// defaults. No safety rule may depend on them.
#ifndef VLOG_BASE_PROTOCOL_LIMITS_H_
#define VLOG_BASE_PROTOCOL_LIMITS_H_

#include <cstddef>
#include <cstdint>

#include "base/time.h"

namespace vlog {

// A size of 0 keeps the protocol's default.
struct ProtocolLimits {
  uint32_t timeout_percent = 100;  // of the timeouts after which a leader counts as failed
  // Of the time for which a leader goes on without a quorum, in addition to that; at least 100.
  uint32_t resign_percent = 100;
  size_t window = 0;         // unanswered requests to one replica
  size_t request_bytes = 0;  // of records in one request; a larger batch goes alone
  size_t cache_bytes = 0;    // that a leader keeps in memory for replicas that lag

  [[nodiscard]] Duration Timeout(Duration usual) const { return usual * timeout_percent / 100; }
  // Heartbeats keep pace with shorter timeouts.
  [[nodiscard]] Duration Heartbeat(Duration usual) const {
    return timeout_percent < 100 ? Timeout(usual) : usual;
  }
  [[nodiscard]] Duration Resignation(Duration usual) const {
    return Timeout(usual) * resign_percent / 100;
  }
  [[nodiscard]] size_t Window(size_t usual) const { return window > 0 ? window : usual; }
  [[nodiscard]] size_t RequestBytes(size_t usual) const {
    return request_bytes > 0 ? request_bytes : usual;
  }
  [[nodiscard]] size_t WindowBytes(size_t usual) const {
    return request_bytes > 0 ? 4 * request_bytes : usual;
  }
  [[nodiscard]] size_t CacheBytes(size_t usual) const {
    return cache_bytes > 0 ? cache_bytes : usual;
  }
  friend bool operator==(const ProtocolLimits&, const ProtocolLimits&) = default;
};

}  // namespace vlog

#endif  // VLOG_BASE_PROTOCOL_LIMITS_H_

// Lets the thread of a consumer's handler ask before each record whether it may start.
#ifndef VLOG_CONSUME_HANDLER_GATE_H_
#define VLOG_CONSUME_HANDLER_GATE_H_

#include <atomic>
#include <cstddef>

#include "env/env.h"

namespace vlog::consume {

// Thread rule: any thread, while the Env exists.
struct HandlerGate {
  explicit HandlerGate(env::Env& env) : env(env) {}

  // Call it before each record of a delivery, or once for all of them. It restarts the handler's
  // timeout. False: the consumer is stopping or has no lease. Then call Ack(), which passes only as
  // many records as were started.
  bool StartRecord() {
    const Instant now = env.NowWithSleep();
    started_at = now;
    ++started;  // first, so that a concurrent Stop() either is seen or sees this
    if (refused || !open || stopped || now >= lease_until.load()) {
      refused = true;
      --started;
      return false;
    }
    return true;
  }
  // No more records start, and Next() reports the consumer's end.
  void Stop() { stopped = true; }

  // The rest is the consumer's. Times are those of Env::NowWithSleep().
  env::Env& env;
  std::atomic<Instant> lease_until;
  std::atomic<Instant> started_at;
  std::atomic<size_t> started = 0;
  std::atomic<bool> open = false;  // a delivery awaits its answer, and has not timed out
  std::atomic<bool> refused = false;
  std::atomic<bool> stopped = false;
};

}  // namespace vlog::consume

#endif  // VLOG_CONSUME_HANDLER_GATE_H_

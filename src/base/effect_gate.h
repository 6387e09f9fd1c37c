// What all attempts of one administrative call share, and what ends them.
#ifndef VLOG_BASE_EFFECT_GATE_H_
#define VLOG_BASE_EFFECT_GATE_H_

#include <atomic>
#include <cstdint>
#include <optional>

#include "base/condition.h"
#include "base/time.h"

namespace vlog {

// An attempt outlives the timeout of its call. It first reads what it is going to change, and then
// passes this gate, before each request that it sends. So it neither chooses a target nor takes a
// version after the caller has gone on.
//
// The methods are thread-safe. The fields belong to the thread of the attempts.
class EffectGate {
 public:
  // False: the call has ended, so nothing more may be sent.
  bool Pass() {
    uint8_t found = 0;
    return state_.compare_exchange_strong(found, kPassed) || found == kPassed;
  }
  // Ends the call. False: a change has begun.
  bool Close() { return (state_.fetch_or(kClosed) & kPassed) == 0; }
  [[nodiscard]] bool passed() const { return (state_ & kPassed) != 0; }
  [[nodiscard]] bool closed() const { return (state_ & kClosed) != 0; }

  Instant retry_until = Instant::Max();
  std::optional<uint64_t> creation_version;  // see OpenOptions::attempts
  // An attempt has changed the members. A later one must not undo another operator's command.
  bool changed_members = false;

 private:
  static constexpr uint8_t kPassed = 1;
  static constexpr uint8_t kClosed = 2;

  std::atomic<uint8_t> state_ = 0;
};

// kCancelled once the call has ended. A call without a gate ends only with its attempt.
inline Status PassGate(const SharedGate& gate) {
  if (gate == nullptr || gate->Pass()) return absl::OkStatus();
  return absl::CancelledError("the call has ended");
}

}  // namespace vlog

#endif  // VLOG_BASE_EFFECT_GATE_H_

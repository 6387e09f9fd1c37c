// Bounds bulk data in flight by time instead of by bytes. Pure.
//
// A sender may have as much in flight as has arrived within kTime and what the route itself takes.
// Other messages then wait behind it for about kTime on a link of any speed, and the window doubles
// with each round trip until the link is full.
#ifndef VLOG_BASE_TRANSIT_WINDOW_H_
#define VLOG_BASE_TRANSIT_WINDOW_H_

#include <chrono>
#include <cstddef>

#include "base/time.h"

namespace vlog {

class TransitWindow {
 public:
  using Seconds = std::chrono::duration<double>;
  static constexpr Duration kTime = std::chrono::milliseconds(400);
  static constexpr size_t kLeastRequests = 2;

  explicit TransitWindow(Instant now = Instant()) : arrived_at_(now) {}

  // `write_latency` is that of the receiver, if it stores the bytes before it acknowledges them.
  void Arrived(size_t bytes, Seconds round_trip, Duration write_latency, Instant now) {
    time_ = kTime + 2 * round_trip + write_latency;
    const double share = time_ / (time_ + (now - arrived_at_));
    arrived_ = static_cast<size_t>(static_cast<double>(arrived_ + bytes) * share);
    arrived_at_ = now;
  }
  [[nodiscard]] size_t bytes() const { return arrived_; }
  // Bytes per second, of late.
  [[nodiscard]] double rate() const { return static_cast<double>(arrived_ + 1) / time_.count(); }
  // Whether another request may follow those that are unanswered.
  [[nodiscard]] bool HasRoom(size_t requests, size_t bytes) const {
    return requests < kLeastRequests || bytes < arrived_;
  }

 private:
  Seconds time_ = kTime;
  size_t arrived_ = 0;
  Instant arrived_at_;
};

}  // namespace vlog

#endif  // VLOG_BASE_TRANSIT_WINDOW_H_

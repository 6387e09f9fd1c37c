// When a sender may add a request to those in flight. Pure.
//
// On a local network a small window is best, because what waits for it shares the next request.
// Over a long distance it would fill in a burst, and everything else would wait for a round trip.
// There the window grows, and the additional requests are spread over that round trip.
#ifndef VLOG_BASE_SEND_WINDOW_H_
#define VLOG_BASE_SEND_WINDOW_H_

#include <cstddef>

#include "base/round_trip.h"

namespace vlog {

// 0 on a local network.
inline Duration DistanceOf(RoundTrip trip) {
  const Duration excess = trip.Exchange(Duration(0)) / 2;
  return excess > Duration(0) ? excess + RoundTrip::kLocal : excess;
}

class SendWindow {
 public:
  static constexpr size_t kMostToReplica = 128;

  explicit SendWindow(size_t local = 0, size_t most = kMostToReplica)
      : local_(local), most_(std::max(local, most)) {}

  void Sent(Instant now) { sent_at_ = now; }
  // Instant::Max(): not before a reply.
  Instant OpensAt(size_t in_flight, Duration distance) const {
    if (in_flight < local_) return {};
    if (in_flight >= most_ || distance == Duration(0)) return Instant::Max();
    return sent_at_ + (distance + distance / 8) / static_cast<int64_t>(most_);
  }
  size_t most() const { return most_; }

 private:
  size_t local_;
  size_t most_;
  Instant sent_at_;
};

}  // namespace vlog

#endif  // VLOG_BASE_SEND_WINDOW_H_

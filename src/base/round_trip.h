// How timeouts follow the measured round-trip time between the nodes and clients of a cluster.
// Pure. None of them affects safety.
#ifndef VLOG_BASE_ROUND_TRIP_H_
#define VLOG_BASE_ROUND_TRIP_H_

#include <algorithm>

#include "base/time.h"

namespace vlog {

// A timeout is its value for a local network plus a number of round trips, which depends on what
// it waits for. An outer timeout has a later class than those inside it, so it stays the longer
// one. Heartbeats, polling intervals and deadlines that users set do not change.
class RoundTrip {
 public:
  // The values for a local network already allow for this much.
  static constexpr Duration kLocal = std::chrono::milliseconds(5);
  static constexpr Duration kLongest = std::chrono::seconds(1);

  RoundTrip() = default;
  explicit RoundTrip(Duration measured)
      : excess_(std::clamp(measured, kLocal, kLongest) - kLocal) {}

  // A request and its reply.
  Duration Exchange(Duration local) const { return local + 2 * excess_; }
  // A request whose handler makes requests itself, or one that must connect first.
  Duration Nested(Duration local) const { return local + 4 * excess_; }
  // The bounds of the silence after which an election starts.
  Duration ElectionMin(Duration local) const { return local + 5 * excess_; }
  Duration ElectionMax(Duration local) const { return local + 10 * excess_; }
  // An election or a swap that another process runs.
  Duration Handover(Duration local) const { return local + 16 * excess_; }
  // A whole operation, with its retries.
  Duration Operation(Duration local) const { return local + 40 * excess_; }

  friend bool operator==(const RoundTrip&, const RoundTrip&) = default;

 private:
  Duration excess_{0};
};

}  // namespace vlog

#endif  // VLOG_BASE_ROUND_TRIP_H_

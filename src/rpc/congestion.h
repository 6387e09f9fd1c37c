// A compatibility header for programs written against 0.1.5. VirtualLog uses rpc/detector.h.
#ifndef VLOG_RPC_CONGESTION_H_
#define VLOG_RPC_CONGESTION_H_

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "base/time.h"
#include "env/network.h"

namespace vlog::rpc {

// The highest recent estimate. It decays by half a second per second.
class Stall {
 public:
  static constexpr Duration kLongest = std::chrono::seconds(20);

  void Raise(Duration stall, Instant now) {
    until_ = std::max(until_, now + 2 * std::min(stall, kLongest));
  }
  Duration At(Instant now) const { return now < until_ ? (until_ - now) / 2 : Duration(0); }

 private:
  Instant until_;
};

// Estimates the stall of one connection.
class CongestionMeter {
 public:
  // REQUIRES: the peer has just been heard, because a dead host causes retransmissions too.
  Duration Sample(const env::TransportStats& stats, Instant now) {
    if (!base_ || now - based_at_ > 2 * kWindow) Restart(stats, now);
    const uint32_t lost = stats.retransmitted - base_.value_or(stats).retransmitted;
    const bool lossy =
        lost >= kLeastLost && lost >= (stats.packets - base_.value_or(stats).packets) / kLossyOneIn;
    if (lossy || now - based_at_ > kWindow) Restart(stats, now);
    return lossy || stats.queueing > kLongQueue ? kTimeouts * stats.timeout : Duration(0);
  }

 private:
  static constexpr Duration kWindow = std::chrono::seconds(2);
  // Delayed acknowledgements and tail loss probes stay below these.
  static constexpr Duration kLongQueue = std::chrono::milliseconds(80);
  static constexpr uint32_t kLeastLost = 3;
  static constexpr uint32_t kLossyOneIn = 20;
  static constexpr int kTimeouts = 15;  // four losses in a row

  void Restart(const env::TransportStats& stats, Instant now) {
    base_ = stats;
    based_at_ = now;
  }

  std::optional<env::TransportStats> base_;
  Instant based_at_;
};

// Finds the start of a burst of clients' traffic. It can fill a slow link's queue before TCP has
// measured anything, so all nodes probe their links for a while.
class BurstOnset {
 public:
  static constexpr Duration kStall = std::chrono::seconds(1);  // after a late probe
  static constexpr Duration kProbeFor = std::chrono::seconds(2);

  // A large frame begins, or a connection. True once for each burst.
  bool Note(size_t bytes, Instant now) {
    if (now - since_ > kStall) {
      since_ = now;
      bytes_ = 0;
    }
    bytes_ += bytes;
    return bytes_ >= kBurstBytes && std::exchange(quiet_at_, now + kQuiet) <= now;
  }

 private:
  static constexpr size_t kBurstBytes = size_t{128} << 10;
  static constexpr Duration kQuiet = std::chrono::seconds(10);
  Instant since_;
  Instant quiet_at_;
  size_t bytes_ = 0;
};

// Finds packets that the peer's kernel acknowledges late. It does so promptly for a frozen process,
// so only a full link delays a failover.
class AckProbe {
 public:
  static constexpr Duration kEvery = std::chrono::milliseconds(20);

  bool IsLate(const env::TransportStats& stats, Duration round_trip, Instant now) {
    const uint32_t sent = stats.packets - stats.retransmitted;
    sent_.emplace_back(now, sent);
    while (!sent_.empty() && sent - sent_.front().second >= stats.unacknowledged) sent_.pop_front();
    return !sent_.empty() && now - sent_.front().first > round_trip + kDelayedAck;
  }

 private:
  static constexpr Duration kDelayedAck = std::chrono::milliseconds(55);  // Linux waits for 40
  std::deque<std::pair<Instant, uint32_t>> sent_;  // counts that are not acknowledged yet
};

}  // namespace vlog::rpc

#endif  // VLOG_RPC_CONGESTION_H_

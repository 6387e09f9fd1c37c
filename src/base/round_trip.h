// How timeouts follow the measured round-trip time between the nodes and clients of a cluster.
// Pure. None of them affects safety.
#ifndef VLOG_BASE_ROUND_TRIP_H_
#define VLOG_BASE_ROUND_TRIP_H_

#include <algorithm>

#include "base/time.h"

namespace vlog {

// A timeout is its value for a local network plus a number of round trips, which depends on what
// it waits for. An outer timeout has a later class than those inside it, so it stays the longer
// one. Polling intervals and deadlines that users set do not change.
//
// Those that wait for a quorum's work also grow with the load: the time that the quorum's disks
// and links need at present for what is queued. The stall is the time for which a peer that is up
// may deliver nothing. rpc::Detector estimates all three.
class RoundTrip {
 public:
  // The values for a local network already allow for this much.
  static constexpr Duration kLocal = std::chrono::milliseconds(5);
  static constexpr Duration kLongest = std::chrono::seconds(1);
  // The same two for the load.
  static constexpr Duration kUsualLoad = std::chrono::milliseconds(50);
  static constexpr Duration kHighestLoad = std::chrono::minutes(1);

  RoundTrip() = default;
  explicit RoundTrip(Duration measured)
      : excess_(std::clamp(measured, kLocal, kLongest) - kLocal), needed_{excess_} {}

  // With this load, unless it has a higher one.
  RoundTrip WithLoad(Duration load) const {
    RoundTrip loaded = *this;
    loaded.load_ = std::max(load_, std::min(load, kHighestLoad) - kUsualLoad);
    loaded.needed_.load = std::max(needed_.load, std::min(load, kHighestLoad) - kUsualLoad);
    return loaded;
  }
  RoundTrip WithWriteLatency(Duration latency) const {
    RoundTrip slow = *this;
    slow.write_latency_ = latency;
    return slow;
  }
  RoundTrip WithStall(Duration stall) const {
    RoundTrip stalled = *this;
    stalled.stall_ = stalled.needed_.stall = stall;
    return stalled;
  }
  // A deadline must allow for the slowest node. A pause that a failover has to wait out takes this
  // instead, which covers only the leader and the fastest quorum.
  RoundTrip Needed() const {
    RoundTrip needed = *this;
    needed.excess_ = needed_.excess;
    needed.load_ = needed_.load;
    needed.stall_ = needed_.stall;
    return needed;
  }
  RoundTrip Needing(RoundTrip needed) const {
    RoundTrip both = *this;
    both.needed_ = needed.needed_;
    return both;
  }
  Duration stall() const { return stall_; }
  // Of the disks of a quorum, without the queues on links; 0 if it is usual.
  Duration write_latency() const { return write_latency_; }
  // Above the usual.
  Duration load() const { return load_; }

  // A request and its reply.
  Duration Exchange(Duration local) const { return local + 2 * excess_; }
  // The silence after which a peer is suspected.
  Duration Silence(Duration local) const { return Exchange(local) + stall_; }
  // The pause between heartbeats, which must not fill a congested link.
  Duration Heartbeat(Duration local) const { return local + std::min(stall_ / 16, kLongest / 2); }
  // A request whose reply waits for an fsync.
  Duration Write(Duration local) const { return Exchange(local) + 2 * load_ + stall_ / 4; }
  // A request whose handler makes requests itself, or one that must connect first.
  Duration Nested(Duration local) const { return local + 4 * excess_ + 3 * load_ + stall_; }
  // The bounds of the silence after which an election starts.
  Duration ElectionMin(Duration local) const {
    return local + 5 * excess_ + 2 * vote_load() + stall_;
  }
  Duration ElectionMax(Duration local) const {
    return local + 10 * excess_ + 4 * vote_load() + 2 * stall_;
  }
  // An election or a swap that another process runs.
  Duration Handover(Duration local) const { return local + 16 * excess_ + 6 * load_ + 2 * stall_; }
  // A whole operation, with its retries.
  Duration Operation(Duration local) const {
    return local + 40 * excess_ + 12 * load_ + 4 * stall_;
  }

  // A wait for another process must not outlast the delay that it allows for. So it sleeps only
  // until this time, and then computes `until` again from the present estimate.
  static Instant NextLook(Instant until, Instant now) {
    return std::min(until, now + kLongest / 2);
  }

  friend bool operator==(const RoundTrip&, const RoundTrip&) = default;

 private:
  // Votes do not queue behind bulk data on a link.
  Duration vote_load() const { return std::min<Duration>(load_, std::chrono::seconds(4)); }

  Duration excess_{0};
  Duration load_{0};
  Duration stall_{0};
  struct Part {
    Duration excess{0};
    Duration load{0};
    Duration stall{0};
    friend bool operator==(const Part&, const Part&) = default;
  } needed_;
  Duration write_latency_{0};
};

}  // namespace vlog

#endif  // VLOG_BASE_ROUND_TRIP_H_

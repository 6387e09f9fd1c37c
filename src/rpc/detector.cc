#include "rpc/detector.h"

#include <algorithm>

#include "absl/container/inlined_vector.h"

namespace vlog::rpc {

void Detector::SetSelf(NodeId self, Duration interval, DiskId disk) {
  self_ = self;
  disk_ = disk;
  interval_ = interval;
}

void Detector::Meet(NodeId node, DiskId disk, Incarnation incarnation) {
  Estimate& peer = nodes_[node];
  if (node == self_ || peer.life == std::pair(disk, incarnation)) return;
  const Estimate old = std::exchange(peer, {});
  peer.round_trips = old.round_trips;
  peer.farthest = old.farthest;
  peer.life = {disk, incarnation};
  Summarize();
}

void Detector::Heard(NodeId node, Instant now) {
  Estimate& peer = nodes_[node];
  peer.heard = now;
  peer.failed = false;
}

void Detector::Sample(NodeId node, Duration round_trip) {
  constexpr size_t kSamples = 5;
  std::vector<Duration>& samples = nodes_[node].round_trips;
  if (samples.size() == kSamples) samples.erase(samples.begin());
  samples.push_back(round_trip);
  Summarize();
}

void Detector::Echoed(NodeId node, Duration round_trip, Instant now) {
  constexpr Duration kSampleEvery = std::chrono::seconds(1);
  Estimate& peer = nodes_[node];
  // A queue is no distance, and a client's pings may always wait behind its own requests.
  const bool due =
      self_ != NodeId() && now >= std::max(peer.sampled + kSampleEvery, peer.backlog_until);
  if (due || peer.round_trips.empty()) {
    peer.sampled = now;
    Sample(node, round_trip);
  }
  peer.round_trips.back() = std::min(peer.round_trips.back(), round_trip);
  if (round_trip < peer.distance) Summarize();
  peer.delay.Add(round_trip - 2 * peer.distance, now);
  if (peer.delay.peak() > Duration(0))
    delays_until_ = std::max(delays_until_, now + Lateness::kMemory);
  if (peer.delay.current() > RoundTrip::kUsualLoad) peer.late_until = now + Lateness::kMemory;
}

void Detector::Backlog(NodeId node, Duration waited, Instant now) {
  constexpr Duration kPeakHolds = std::chrono::milliseconds(1500);
  Estimate& peer = nodes_[node];
  if (waited < peer.backlog && now + kPeakHolds / 2 < peer.backlog_until) return;
  peer.backlog = waited;
  peer.backlog_until = now + kPeakHolds;
  delays_until_ = std::max(delays_until_, peer.backlog_until);
}

void Detector::SetFarthest(NodeId node, Duration round_trip) {
  nodes_[node].farthest = round_trip;
  Summarize();
}

void Detector::Reported(NodeId node, Incarnation incarnation, uint64_t version, NodeLoad load,
                        Instant now) {
  Estimate& peer = nodes_[node];
  if (peer.life.second != incarnation || version <= peer.version) return;
  if (peer.load.lag > RoundTrip::kUsualLoad) peer.late_until = now + Lateness::kMemory;
  peer.version = version;
  peer.load = std::move(load);
  Summarize();
}

void Detector::Forget(NodeId node) {
  if (node != self_ && nodes_.erase(node) > 0) Summarize();
}

const Detector::Estimate& Detector::Of(NodeId node) const {
  auto known = nodes_.find(node);
  return known == nodes_.end() ? none_ : known->second;
}

void Detector::Summarize() {
  longest_ = farthest_ = Duration(0);
  calm_ = true;
  for (auto& [node, peer] : nodes_) {
    if (!peer.round_trips.empty()) peer.distance = std::ranges::min(peer.round_trips);
    longest_ = std::max(longest_, peer.distance);
    farthest_ = std::max({farthest_, peer.distance, peer.farthest});
    calm_ = calm_ && !peer.loaded() && !peer.load.full && peer.load.unusable.empty();
  }
  // A client knows only its fastest ping. Above this, most round trips may be far longer, so it
  // needs the wider windows of a distant one.
  constexpr Duration kNear = std::chrono::milliseconds(2);
  if (self_ == NodeId() && longest_ > kNear)
    farthest_ = std::max(farthest_, RoundTrip::kLocal + Duration(1));
}

Duration Detector::UsualSilence(const Estimate& peer) const {
  const Duration interval = peer.interval > Duration(0) ? peer.interval : interval_;
  return std::max(bounds_.shortest, 2 * interval + RoundTrip::kUsualLoad);
}

Duration Detector::Allowance(NodeId node, Instant now) const {
  const Estimate& peer = Of(node);
  Duration delay = peer.delay.recurring();
  const bool overloaded = peer.load.relieves && peer.load.lag + peer.delay.current() > Duration(0);
  if (overloaded || peer.load.links > Duration(0) || peer.BacklogAt(peer.heard) > Duration(0)) {
    delay = std::max({peer.delay.peak(), peer.load.links, peer.BacklogAt(peer.heard)});
  } else if (delay > Duration(0)) {
    // A delay that all peers show is not this peer's fault.
    for (const auto& [each, other] : nodes_) {
      if (each != self_ && each != node && !other.failed &&
          now - other.heard <= UsualSilence(other))
        delay = std::min(delay, other.delay.current());
    }
  }
  return std::max(std::min(kTimesDelay * delay, bounds_.longest - UsualSilence(peer)), Duration(0));
}

Duration Detector::SilenceBound(NodeId node, Instant now) const {
  const Estimate& peer = Of(node);
  return RoundTrip(peer.distance).Exchange(UsualSilence(peer)) + Allowance(node, now);
}

bool Detector::IsSilent(NodeId node, Instant now) const {
  const Instant heard = Of(node).heard;
  return node != self_ && heard != Instant() && now - heard > bounds_.shortest &&
         now - heard > SilenceBound(node, now);
}

bool Detector::Hears(NodeId node, Instant now) const {
  const Estimate& peer = Of(node);
  return node == self_ || (peer.heard != Instant() && !peer.failed && !IsSilent(node, now));
}

bool Detector::ReportHolds(NodeId node, Instant now) const {
  return now - Of(node).heard < SuspicionBounds().longest || Hears(node, now);
}

// A node that this process has never tried to reach counts as idle and far.
Duration Detector::OfQuorum(Part part, Nodes nodes, size_t quorum, Instant now) const {
  constexpr size_t kUsualNodes = 9;
  absl::InlinedVector<Duration, kUsualNodes> values;
  Duration highest(0);
  for (NodeId node : nodes) {
    const Estimate& peer = Of(node);
    const bool untried = node != self_ && peer.heard == Instant() && !peer.failed;
    const Duration distance = untried ? farthest_ : peer.distance;
    Duration value = part == Part::kDisk ? peer.load.disk : peer.BacklogAt(now);
    if (part == Part::kDistance) value = distance;
    if (part == Part::kDistanceAndDisk) value = distance + peer.load.disk;
    if (untried || Hears(node, now)) values.push_back(value);
    if (part == Part::kDistance || ReportHolds(node, now)) highest = std::max(highest, value);
  }
  if (quorum == 0 || values.size() < quorum) return highest;
  std::ranges::sort(values);
  return values[quorum - 1];
}

Duration Detector::LinkDelay(Nodes nodes, Instant now) const {
  return now < delays_until_ ? OfQuorum(Part::kBacklog, nodes, nodes.size() / 2 + 1, now)
                             : Duration(0);
}

RoundTrip Detector::Among(Nodes nodes, size_t quorum, NodeId leader, Instant now) const {
  // Election timers suit the default bounds, and grow with longer ones.
  const bool follows = leader != NodeId() && leader != self_;
  const Duration set =
      follows ? std::max(bounds_.shortest - SuspicionBounds().shortest, Duration(0)) : Duration(0);
  RoundTrip needed;
  if (farthest_ > RoundTrip::kLocal)
    needed =
        RoundTrip(std::max(OfQuorum(Part::kDistance, nodes, quorum, now), Of(leader).distance));
  if (calm_ && now >= delays_until_) return RoundTrip(farthest_).Needing(needed.WithStall(set));

  // Any full link may delay a call, because its node may lead or the others may share the link.
  Duration links(0);
  Duration stall(0);
  Duration least = Duration::max();
  for (NodeId node : nodes) {
    if (!Hears(node, now)) continue;
    links = std::max({links, Of(node).BacklogAt(now), Of(node).load.links});
    if (node == self_) continue;
    const Duration allowance = Allowance(node, now);
    stall = std::max(stall, allowance);
    least = std::min(least, allowance);
  }
  // The nearest quorum need not be the one with the fastest disks.
  const Duration detour = OfQuorum(Part::kDistanceAndDisk, nodes, quorum, now) -
                          OfQuorum(Part::kDistance, nodes, quorum, now);
  const Duration disk = std::max(OfQuorum(Part::kDisk, nodes, quorum, now),
                                 detour > RoundTrip::kUsualLoad ? detour : Duration(0));
  const Duration backlog = OfQuorum(Part::kBacklog, nodes, quorum, now);
  needed = needed
               .WithLoad(disk + std::max(backlog,
                                         Hears(leader, now) ? Of(leader).load.links : Duration(0)))
               .WithStall(follows ? set + Allowance(leader, now) : std::min(least, stall));
  // An overloaded leader must not give up on its followers, because no successor would do better.
  if (Of(self_).load.relieves && stall > Duration(0)) stall = bounds_.longest;
  return RoundTrip(farthest_)
      .WithLoad(disk + std::max(links, backlog))
      .WithWriteLatency(disk)
      .WithStall(stall)
      .Needing(needed);
}

}  // namespace vlog::rpc

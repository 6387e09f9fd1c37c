// The detector, applied to the members of the cluster.
#include <algorithm>

#include "rpc/peers.h"

#include "rpc/standing.h"

namespace vlog::rpc {
namespace {

constexpr uint64_t Mixed(uint64_t key, uint64_t value) { return key * 1'000'003 + value; }

bool SetsWaits(const Peers& peers, const Replica& replica, std::span<const NodeId> group) {
  const Standing standing = peers.StandingOf(replica, group);
  switch (standing.verdict) {
    case Verdict::kOtherDisk:
    case Verdict::kStarting:
    case Verdict::kFull:
      return false;
    // A client may hear all replicas, and would take this one for part of the fastest quorum. The
    // slowest living replica always counts, because a small quorum may need it.
    case Verdict::kCutOff:
      return std::ranges::none_of(group, [&](NodeId other) {
        return peers.Hears(other) && peers.StandingOf(other).write_latency > standing.write_latency;
      });
    case Verdict::kSilent:
    case Verdict::kHung:
    case Verdict::kUnconnectable:
    case Verdict::kUnheard:
    case Verdict::kStalled:
    case Verdict::kSlow:
    case Verdict::kFit:
      break;
  }
  return true;
}

// The voters of the metastore do not need each other, because a proposer calls each of them.
Peers::Carriers FindCarriers(const Peers& peers, std::span<const Replica> replicas,
                             bool need_each_other) {
  Peers::Carriers all;
  Peers::Carriers nodes;
  for (const Replica& replica : replicas) all.push_back(replica.node);
  for (const Replica& replica : replicas) {
    if (SetsWaits(peers, replica, {all.data(), need_each_other ? all.size() : 0}))
      nodes.push_back(replica.node);
  }
  // If no disk has room, seals and trims still wait for them.
  return nodes.empty() ? all : nodes;
}

}  // namespace

bool Peers::Hears(NodeId node) const {
  return health_.detector().Hears(node, env_.scheduler().Now());
}

bool Peers::HasMajority(absl::FunctionRef<bool(NodeId)> counts) const {
  return voters_.empty() || 2 * std::ranges::count_if(voters_, counts) > std::ssize(voters_);
}

bool Peers::HearsMajority() const {
  return HasMajority([this](NodeId node) { return Hears(node); });
}

bool Peers::SeemsSilent(NodeId node) const {
  return health_.detector().IsSilent(node, env_.scheduler().Now()) && !health_.Of(node).failure;
}

Duration Peers::LinkDelay() const {
  return health_.detector().LinkDelay(Nodes(), env_.scheduler().Now());
}

RoundTrip Peers::round_trip() const {
  constexpr Duration kHolds = std::chrono::milliseconds(5);
  const Instant now = env_.scheduler().Now();
  // A new distance counts at once.
  if (now < trip_.first && trip_.second.Exchange({}) == health_.round_trip().Exchange({}))
    return trip_.second;
  const std::vector<NodeId> nodes = Nodes();
  RoundTrip trip = RoundTripAmong(nodes, nodes.size() / 2 + 1, NodeId());
  if (!voters_.empty()) {
    std::vector<Replica> voters;
    voters.reserve(voters_.size());
    for (const NodeId node : voters_) {
      const VoterNote note = voter_notes_.contains(node) ? voter_notes_.at(node) : VoterNote();
      if (!note.abstains) voters.push_back({node, note.disk});
    }
    const Carriers carriers = FindCarriers(*this, voters, /*need_each_other=*/false);
    const RoundTrip needed = RoundTripAmong(carriers, voters_.size() / 2 + 1, NodeId());
    trip = trip.WithLoad(needed.load() + RoundTrip::kUsualLoad)
               .WithWriteLatency(std::max(trip.write_latency(), needed.write_latency()))
               .Needing(needed);
  }
  trip_ = {now + kHolds, trip};
  return trip;
}

void Peers::NoteVoter(const Replica& voter, std::optional<bool> abstains) {
  if (!addresses_.contains(voter.node)) return;
  VoterNote& note = voter_notes_[voter.node];
  if (note.disk != voter.disk) note = {voter.disk};
  note.abstains = abstains.value_or(note.abstains);
}

Peers::Carriers Peers::CarriersOf(std::span<const Replica> replicas) const {
  return FindCarriers(*this, replicas, /*need_each_other=*/true);
}

// Every message of every log asks, and most logs share their nodes. A new distance counts at once.
RoundTrip Peers::Recent(uint64_t key, absl::FunctionRef<RoundTrip(Instant)> estimate) const {
  constexpr Duration kHolds = std::chrono::milliseconds(1);
  const Instant now = env_.scheduler().Now();
  key = Mixed(key, static_cast<uint64_t>(health_.longest_round_trip().count()));
  RecentTrip& recent = recent_trips_[key % recent_trips_.size()];
  if (recent.key != key || now >= recent.until) recent = {key, now + kHolds, estimate(now)};
  return recent.trip;
}

RoundTrip Peers::round_trip(std::span<const Replica> replicas, size_t disks) const {
  uint64_t key = Mixed(disks, 0);
  for (const Replica& replica : replicas)
    key = Mixed(key, replica.node.value() ^ replica.disk.value());
  return Recent(key, [&](Instant) { return EstimateFor(replicas, disks); });
}

RoundTrip Peers::EstimateFor(std::span<const Replica> replicas, size_t disks) const {
  Carriers nodes = CarriersOf(replicas);
  if (health_.detector().calm()) return RoundTripAmong(nodes, disks, NodeId());
  // A hung disk is replaced, not waited for, unless no successor could do without it either.
  const auto hangs = [&](NodeId node) { return StandingOf(node).verdict == Verdict::kHung; };
  const auto sound = static_cast<size_t>(
      std::ranges::count_if(nodes, [&](NodeId node) { return Hears(node) && !hangs(node); }));
  if (sound >= disks || 2 * disks > replicas.size() + 1)
    nodes.erase(std::remove_if(nodes.begin(), nodes.end(), hangs), nodes.end());
  return RoundTripAmong(nodes, disks, NodeId());
}

RoundTrip Peers::RoundTripAmong(std::span<const NodeId> voters, size_t quorum,
                                NodeId leader) const {
  uint64_t key = Mixed(quorum, leader.value() + 1);
  for (const NodeId node : voters) key = Mixed(key, node.value());
  return Recent(key,
                [&](Instant now) { return health_.detector().Among(voters, quorum, leader, now); });
}

CallDone Peers::UnlessSilent(NodeId node, CallDone done) {
  auto once = std::make_shared<CallDone>(std::move(done));
  WatchSilence(node, once);
  return [once](StatusOr<Reply> reply) {
    if (*once) std::exchange(*once, nullptr)(std::move(reply));
  };
}

void Peers::WatchSilence(NodeId node, std::weak_ptr<CallDone> done) {
  auto look = [this, alive = alive_, node, done = std::move(done)] {
    const std::shared_ptr<CallDone> once = done.lock();
    if (!*alive || once == nullptr || !*once) return;
    // The report of a node is as old as its last frame, which is long ago on a resting connection.
    const Instant lately = env_.scheduler().Now() - RoundTrip::kLongest / 2;
    const auto heard = std::ranges::count_if(members_, [&](NodeId each) {
      return each == identity_.node || (Hears(each) && To(each)->last_heard() > lately);
    });
    if (2 * heard <= std::ssize(members_) || StandingOf(node).verdict != Verdict::kSilent)
      return WatchSilence(node, once);
    std::exchange(*once, nullptr)(absl::UnknownError("a majority of the nodes does not hear it"));
  };
  env_.scheduler().StartTimer(env_.scheduler().Now() + RoundTrip::kUsualLoad, std::move(look));
}

Standing Peers::StandingOf(const Replica& replica, std::span<const NodeId> group) const {
  return health_.detector().StandingOf(replica, group, members_, env_.scheduler().Now());
}

Standing Peers::StandingOf(NodeId node) const { return StandingOf({node, DiskId()}, {}); }

std::string Peers::ImpairmentOf(NodeId node) const {
  if (health_.detector().calm()) return "";
  const Standing standing = StandingOf(node);
  switch (standing.verdict) {
    case Verdict::kHung:
      return "its disk hangs";
    case Verdict::kUnconnectable:
      return "most other nodes could not use a new connection to it";
    // Silence and a lack of commits have their own rules.
    case Verdict::kOtherDisk:
    case Verdict::kSilent:
    case Verdict::kUnheard:
    case Verdict::kStarting:
    case Verdict::kCutOff:
    case Verdict::kStalled:
    case Verdict::kFull:
    case Verdict::kSlow:
    case Verdict::kFit:
      break;
  }
  return standing.slow ? "it is much slower than other nodes" : "";
}

bool Peers::IsUnusable(NodeId node) const {
  return !ImpairmentOf(node).empty() && !StandingOf(node).slow;
}

}  // namespace vlog::rpc

// The detector, applied to the members of the cluster.
#include "absl/container/inlined_vector.h"
#include "rpc/peers.h"

namespace vlog::rpc {

bool Peers::Hears(NodeId node) const {
  return health_.detector().Hears(node, env_.scheduler().Now());
}

bool Peers::HearsMajority() const {
  const auto heard = std::ranges::count_if(voters_, [this](NodeId node) { return Hears(node); });
  return voters_.empty() || 2 * static_cast<size_t>(heard) > voters_.size();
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
    const RoundTrip needed = RoundTripAmong(voters_, voters_.size() / 2 + 1, NodeId());
    trip = trip.WithLoad(needed.load() + RoundTrip::kUsualLoad).Needing(needed);
  }
  trip_ = {now + kHolds, trip};
  return trip;
}

RoundTrip Peers::round_trip(std::span<const Replica> replicas, size_t disks) const {
  constexpr size_t kUsualReplicas = 9;
  const Detector& detector = health_.detector();
  absl::InlinedVector<NodeId, kUsualReplicas> nodes;
  for (const Replica& replica : replicas) {
    // A hung disk is replaced, not waited for.
    if (detector.calm() || detector.Of(replica.node).load.hung == Duration(0) ||
        !IsUnusable(replica.node))
      nodes.push_back(replica.node);
  }
  return RoundTripAmong(nodes, disks, NodeId());
}

RoundTrip Peers::RoundTripAmong(std::span<const NodeId> voters, size_t quorum,
                                NodeId leader) const {
  return health_.detector().Among(voters, quorum, leader, env_.scheduler().Now());
}

std::string Peers::ImpairmentOf(NodeId node) const {
  if (health_.detector().calm()) return "";
  return health_.detector().ImpairmentOf(node, Nodes(), /*or_slow=*/true, env_.scheduler().Now());
}

bool Peers::IsUnusable(NodeId node) const {
  return !health_.detector()
              .ImpairmentOf(node, Nodes(), /*or_slow=*/false, env_.scheduler().Now())
              .empty();
}

}  // namespace vlog::rpc

#include "rpc/cluster_load.h"

#include <algorithm>
#include <utility>

#include "rpc/peer_health.h"

namespace vlog::rpc {

ClusterLoad& PeerHealth::load() {
  std::as_const(*this).load();
  return load_;
}

const ClusterLoad& PeerHealth::load() const {
  for (const auto& [node, peer] : detector_.estimates()) {
    const NodeLoad& load = peer.load;
    load_.Meet(node, peer.life.first, peer.life.second);
    load_.Reported(node, peer.life.second, peer.version,
                   {load.disk, load.links, load.hung, load.unusable});
  }
  return load_;
}

void ClusterLoad::SetOwn(NodeId node, NodeLoad load) {
  Entry& own = nodes_[node];
  if (own.load != load) Reported(node, own.life.second, own.version + 1, std::move(load));
}

void ClusterLoad::Meet(NodeId node, DiskId disk, Incarnation incarnation) {
  Entry& entry = nodes_[node];
  if (entry.life == std::pair(disk, incarnation)) return;
  entry = Entry{.life = {disk, incarnation}};
  Review();
}

void ClusterLoad::Reported(NodeId node, Incarnation incarnation, uint64_t version, NodeLoad load) {
  auto known = nodes_.find(node);
  if (known == nodes_.end()) return;
  Entry& entry = known->second;
  if (entry.life.second != incarnation || version <= entry.version) return;
  entry.version = version;
  entry.load = std::move(load);
  Review();
}

void ClusterLoad::SampleLink(NodeId node, Duration lag, Instant now) {
  // A peak outlasts the retransmission timeouts of a congested link.
  constexpr Duration kShortestPeak = std::chrono::seconds(1);
  constexpr Duration kLongestPeak = std::chrono::seconds(4);
  auto known = nodes_.find(node);
  if (known == nodes_.end()) return;
  Entry& entry = known->second;
  if (lag < entry.link && now + kShortestPeak / 2 < entry.link_until) return;
  entry.link = lag;
  entry.link_until = now + std::min(kShortestPeak + lag, kLongestPeak);
  links_until_ = std::max(links_until_, entry.link_until);
}

void ClusterLoad::SampleClient(uint64_t client, Duration lag, Instant now) {
  constexpr Duration kTogether = std::chrono::seconds(1);
  const auto [other, at] = std::exchange(lagging_client_, {client, now});
  if (other != client && now - at < kTogether) clients_.Raise(std::min(4 * lag, kTogether), now);
}

void ClusterLoad::Forget(NodeId node) {
  if (nodes_.erase(node) > 0) Review();
}

const ClusterLoad::Entry& ClusterLoad::Of(NodeId node) const {
  auto known = nodes_.find(node);
  return known == nodes_.end() ? none_ : known->second;
}

void ClusterLoad::Review() {
  reported_ =
      std::ranges::any_of(nodes_, [](const auto& each) { return each.second.load != NodeLoad(); });
}

}  // namespace vlog::rpc

// What the reports of the nodes and the lag of the links mean for timeouts and for leaders.
#include <algorithm>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "rpc/peers.h"

namespace vlog::rpc {
namespace {

constexpr size_t kUsualNodes = 9;
constexpr Duration kLoadHolds = std::chrono::milliseconds(5);
// Without a sign of life for so long, a node is not counted on, and then its report is void.
constexpr Duration kNotHeard = std::chrono::milliseconds(300);
constexpr Duration kReportHolds = std::chrono::seconds(3);
// A disk counts as hung only while a majority is this many times faster.
constexpr int kSoundDisk = 5;

size_t MajorityOf(const std::vector<NodeId>& nodes) { return nodes.size() / 2 + 1; }

}  // namespace

bool Peers::Hears(NodeId node) const {
  if (node == identity_.node) return true;
  const NodeHealth health = health_.Of(node);
  if (health.last_heard == Instant() || (health.failure && health.failed_at >= health.last_heard))
    return false;
  Duration bound =
      std::max(health_.round_trip(env_.scheduler().Now()).Silence(kNotHeard), 2 * health.usual_gap);
  return env_.scheduler().Now() - health.last_heard <= bound;
}

// A node that this process has never tried to reach counts as fast.
Duration Peers::QuorumDelay(std::span<const NodeId> nodes, size_t quorum, Resource resource) const {
  const Instant now = env_.scheduler().Now();
  absl::InlinedVector<Duration, kUsualNodes> delays;
  Duration longest(0);
  for (NodeId node : nodes) {
    const ClusterLoad::Entry& entry = health_.load().Of(node);
    const NodeHealth health = health_.Of(node);
    Duration delay = entry.load.disk;
    if (resource == Resource::kLink) delay = now < entry.link_until ? entry.link : Duration(0);
    bool counts = Hears(node) || (health.last_heard == Instant() && !health.failure);
    if (counts) delays.push_back(delay);
    if (counts || now - health.last_heard < kReportHolds) longest = std::max(longest, delay);
  }
  if (quorum == 0 || delays.size() < quorum) return longest;
  std::ranges::sort(delays);
  return delays[quorum - 1];
}

Duration Peers::LinkDelay() const {
  if (health_.load().calm(env_.scheduler().Now())) return Duration(0);
  const std::vector<NodeId> nodes = Nodes();
  return QuorumDelay(nodes, MajorityOf(nodes), Resource::kLink);
}

RoundTrip Peers::round_trip() const {
  const Instant now = env_.scheduler().Now();
  if (health_.load().calm(now)) return health_.round_trip(now);
  if (now >= load_.first) {
    const std::vector<NodeId> nodes = Nodes();
    Duration links = QuorumDelay(nodes, MajorityOf(nodes), Resource::kLink);
    // A leader's full link delays everybody who waits for that leader.
    for (NodeId node : nodes) {
      if (Hears(node)) links = std::max(links, health_.load().Of(node).load.links);
    }
    load_ = {now + kLoadHolds, links + QuorumDelay(nodes, MajorityOf(nodes), Resource::kDisk)};
  }
  return health_.round_trip(now).WithLoad(load_.second);
}

RoundTrip Peers::round_trip(std::span<const Replica> replicas, size_t disks) const {
  const Instant now = env_.scheduler().Now();
  const RoundTrip trip = round_trip().WithLoad(health_.load().ClientLag(now));
  if (health_.load().calm(now)) return trip;
  absl::InlinedVector<NodeId, kUsualNodes> nodes;
  for (const Replica& replica : replicas) {
    // An impaired replica is replaced, not waited for.
    if (health_.load().Of(replica.node).load.hung == Duration(0) ||
        ImpairmentOf(replica.node).empty())
      nodes.push_back(replica.node);
  }
  // The slowest link counts, because the others may share it and be waiting to retransmit.
  return trip.WithLoad(QuorumDelay(nodes, disks, Resource::kDisk) +
                       QuorumDelay(nodes, nodes.size(), Resource::kLink));
}

RoundTrip Peers::RoundTripAmong(std::span<const NodeId> voters, size_t quorum,
                                NodeId leader) const {
  const Instant now = env_.scheduler().Now();
  RoundTrip trip = health_.round_trip(now);
  if (leader == identity_.node) trip = trip.WithLoad(health_.load().ClientLag(now));
  if (health_.load().calm(now)) return trip;
  Duration links = QuorumDelay(voters, quorum, Resource::kLink);
  if (Hears(leader)) links = std::max(links, health_.load().Of(leader).load.links);
  return trip.WithLoad(links + QuorumDelay(voters, quorum, Resource::kDisk));
}

std::string Peers::ComplaintAbout(NodeId node, const std::vector<NodeId>& nodes) const {
  const Duration hung = health_.load().Of(node).load.hung;
  if (hung > Duration(0) && Hears(node) &&
      QuorumDelay(nodes, MajorityOf(nodes), Resource::kDisk) < hung / kSoundDisk)
    return "its disk hangs";
  size_t witnesses = 0;
  size_t failed = 0;
  for (NodeId witness : nodes) {
    if (witness == node || !Hears(witness)) continue;
    ++witnesses;
    failed += std::ranges::count(health_.load().Of(witness).load.unusable, node) > 0 ? 1 : 0;
  }
  if (failed < 2 || 2 * failed <= witnesses) return "";
  return absl::StrCat(failed, " other nodes could not use a new connection to it");
}

std::string Peers::ImpairmentOf(NodeId node) const {
  if (health_.load().calm(env_.scheduler().Now())) return "";
  const std::vector<NodeId> nodes = Nodes();
  std::string why = ComplaintAbout(node, nodes);
  if (why.empty()) return why;
  auto sound = [&](NodeId each) { return ComplaintAbout(each, nodes).empty(); };
  return static_cast<size_t>(std::ranges::count_if(nodes, sound)) >= MajorityOf(nodes) ? why : "";
}

}  // namespace vlog::rpc

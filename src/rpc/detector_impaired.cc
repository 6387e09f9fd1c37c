// Which nodes are up, but should not lead or be waited for.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "rpc/detector.h"
#include "rpc/standing.h"

namespace vlog::rpc {
namespace {

// A move under load is expensive, so it comes as late as a failover within 15 s allows.
constexpr Duration kSlowAfter = std::chrono::seconds(11);
// Overload shows on a new leader within the first time, and may pause for the second.
constexpr Duration kFollowsWithin = std::chrono::seconds(10);
constexpr Duration kOverloadPause = std::chrono::seconds(30);
// A leader that was replaced after a stall reports its delays within this time. A later one would
// count as recurring only because of that stall.
constexpr Duration kReportsWithin = std::chrono::seconds(2);
// One witness cannot tell which end of its link is at fault.
constexpr size_t kLeastWitnesses = 2;

}  // namespace

void Detector::TookOver(NodeId from, Instant now) {
  // To a node that is slow itself, every peer seems late.
  if (from == self_ || !nodes_.contains(from) || slow_for_ > Duration(0) || Of(self_).load.relieves)
    return;
  nodes_[from].replaced_until = now + kReportsWithin;
  if (now >= Of(from).late_until && Of(from).load.lag <= RoundTrip::kUsualLoad) return;
  relieved_ = from;
  relief_until_ = now + kFollowsWithin;
}

void Detector::Review(NodeLoad own, Duration timer, Duration write, Nodes members, Instant now) {
  Estimate& self = nodes_[self_];
  self.delay.Add(timer, now);
  writes_.Add(write, now);

  // Nodes at work are the better comparison, and the only one for a disk.
  std::vector<NodeId> others;
  std::vector<NodeId> writers;
  for (NodeId node : members) {
    if (node == self_ || Of(node).version == 0 || !ReportHolds(node, now - timer)) continue;
    others.push_back(node);
    if (Of(node).load.writes) writers.push_back(node);
  }
  own.lag = std::max(self.delay.current(), writers.empty() ? Duration(0) : writes_.current());
  auto below = [this](NodeId node, Duration lag) {
    return kTimesSlower * std::max(Of(node).load.lag, Lateness::kNoise) < lag;
  };
  const bool slow_disk =
      std::ranges::any_of(writers, [&](NodeId node) { return below(node, writes_.current()); });
  // A node whose disk hangs never stops writing.
  doubts_disk_ = std::ranges::any_of(writers, [&](NodeId node) {
    return Of(node).load.hung == Duration(0) && below(node, 2 * writes_.peak());
  });
  if (writers.size() >= kLeastWitnesses) {
    others = writers;
    writers.push_back(self_);
    own.lag = std::max(own.lag, LinkDelay(writers, now));
  }
  Duration echo = others.empty() ? Duration(0) : Duration::max();
  for (NodeId node : others) echo = std::min(echo, Of(node).delay.current());
  own.lag = std::max(own.lag, echo);

  auto faster = [&](NodeId node) {
    // A backlog beside other late nodes is on a link that they share.
    if (own.links > Duration(0) && Of(node).load.lag > RoundTrip::kUsualLoad) return false;
    return below(node, own.lag);
  };
  const bool lags =
      slow_disk || std::cmp_greater_equal(std::ranges::count_if(others, faster), kLeastWitnesses);
  const Duration passed = now - std::exchange(reviewed_, now);
  slow_for_ = std::clamp(slow_for_ + (lags ? std::min(passed, 2 * own.lag) : -passed), Duration(0),
                         kSlowAfter);
  own.slow = self.load.slow && slow_for_ > Duration(0);
  // A stall can cause the failover before the old leader knows that it is late. From then on only
  // its own report counts, because this node may have become slow itself.
  for (NodeId node : members) {
    const Estimate& old = Of(node);
    if (self.load.relieves || now >= old.replaced_until || old.load.lag <= RoundTrip::kUsualLoad)
      continue;
    relieved_ = node;
    relief_until_ = old.replaced_until + (kFollowsWithin - kReportsWithin);
  }
  const bool relieves = now < relief_until_ || (self.load.relieves && slow_for_ > Duration(0));
  // One full link may be all that shows of an overload, as in an in-sync set of two.
  auto full = [&](NodeId node) { return Of(node).BacklogAt(now) > Duration(0); };
  if (relieves && std::ranges::any_of(members, full))
    relief_until_ = std::max(relief_until_, now + kFollowsWithin);
  if (slow_for_ == kSlowAfter) {
    // If the last leader has recovered, the slowness has followed the leadership.
    if (ReportHolds(relieved_, now - timer) && faster(relieved_)) relieved_ = NodeId();
    own.slow = !relieves || relieved_ != NodeId();
    relief_until_ = own.slow ? Instant() : now + kOverloadPause;
  }
  own.relieves = relieves && !own.slow;
  if (own != self.load || self.version == 0)
    Reported(self_, self.life.second, self.version + 1, std::move(own), now);
}

std::string Detector::ComplaintAbout(NodeId node, Nodes members, bool or_slow, Instant now) const {
  const NodeLoad& load = Of(node).load;
  if (load.hung > Duration(0) && Hears(node, now) &&
      OfQuorum(Part::kDisk, members, members.size() / 2 + 1, now) < load.hung / kTimesSlower)
    return "its disk hangs";
  size_t witnesses = 0;
  size_t failed = 0;
  for (NodeId witness : members) {
    if (witness == node || !Hears(witness, now)) continue;
    ++witnesses;
    failed += std::ranges::count(Of(witness).load.unusable, node) > 0 ? 1 : 0;
  }
  if (failed >= kLeastWitnesses && 2 * failed > witnesses)
    return absl::StrCat(failed, " other nodes could not use a new connection to it");
  return or_slow && load.slow && ReportHolds(node, now) ? "it is much slower than other nodes" : "";
}

std::string Detector::ImpairmentOf(NodeId node, Nodes members, bool or_slow, Instant now) const {
  std::string why = ComplaintAbout(node, members, or_slow, now);
  if (why.empty()) return why;
  auto sound = [&](NodeId each) { return ComplaintAbout(each, members, or_slow, now).empty(); };
  if (2 * std::ranges::count_if(members, sound) > std::ssize(members)) return why;
  return or_slow ? ImpairmentOf(node, members, false, now) : "";
}

Standing Detector::StandingOf(const Replica& replica, std::span<const Replica> group, Nodes members,
                              Instant now) const {
  constexpr Duration kLongStart = std::chrono::seconds(5);
  const NodeId node = replica.node;
  const Estimate& peer = Of(node);
  const NodeLoad& load = peer.load;
  const DiskId disk = node == self_ ? disk_ : peer.life.first;
  Standing standing;
  standing.other_disk = disk != DiskId() && replica.disk != DiskId() && disk != replica.disk;
  standing.heard_by_others = !Hears(node, now) && std::ranges::any_of(members, [&](NodeId witness) {
    return witness != self_ && Hears(witness, now) &&
           std::ranges::count(Of(witness).load.unheard, node) == 0;
  });
  standing.starting = load.starting;
  standing.stuck_in_start = load.starting && now - peer.starting_since > kLongStart;
  standing.full = load.full;
  standing.hung = load.hung > Duration(0);
  const auto unheard = std::ranges::count_if(group, [&](const Replica& other) {
    return std::ranges::count(load.unheard, other.node) > 0;
  });
  standing.cut_off = !group.empty() && 2 * unheard >= std::ssize(group);
  if (!calm_) {
    standing.unusable = !ImpairmentOf(node, members, /*or_slow=*/false, now).empty();
    standing.impairment = ImpairmentOf(node, members, /*or_slow=*/true, now);
  }
  standing.write_latency = load.disk;
  standing.overloaded = load.relieves;
  return standing;
}

}  // namespace vlog::rpc

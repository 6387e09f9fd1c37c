// Which nodes are up, but should not lead or be waited for.
#include <algorithm>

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

Verdict Detector::ComplaintAbout(NodeId node, Nodes members, Instant now) const {
  const NodeLoad& load = Of(node).load;
  if (load.hung > Duration(0) && Hears(node, now) &&
      OfQuorum(Part::kDisk, members, members.size() / 2 + 1, now) < load.hung / kTimesSlower)
    return Verdict::kHung;
  size_t witnesses = 0;
  size_t failed = 0;
  for (NodeId witness : members) {
    if (witness == node || !Hears(witness, now)) continue;
    ++witnesses;
    failed += std::ranges::count(Of(witness).load.unusable, node) > 0 ? 1 : 0;
  }
  if (failed >= kLeastWitnesses && 2 * failed > witnesses) return Verdict::kUnconnectable;
  return load.slow && ReportHolds(node, now) ? Verdict::kSlow : Verdict::kFit;
}

// A majority is never impaired, because nothing could take its place.
Verdict Detector::ImpairmentOf(NodeId node, Nodes members, Instant now) const {
  const Verdict own = calm_ ? Verdict::kFit : ComplaintAbout(node, members, now);
  const auto better = [&](NodeId each) {
    const Verdict other = ComplaintAbout(each, members, now);
    return other == Verdict::kFit || (other == Verdict::kSlow && own != Verdict::kSlow);
  };
  if (own == Verdict::kFit || 2 * std::ranges::count_if(members, better) > std::ssize(members))
    return own;
  return Verdict::kFit;
}

Standing Detector::StandingOf(const Replica& replica, Nodes group, Nodes members,
                              Instant now) const {
  const NodeId node = replica.node;
  const NodeLoad& load = Of(node).load;
  const auto lacks = [this](NodeId witness, NodeId other) {
    return std::ranges::count(Of(witness).load.unheard, other) > 0;
  };
  const auto vouches = [&](NodeId witness) {
    return witness != self_ && Hears(witness, now) && !lacks(witness, node);
  };
  const Verdict impairment = ImpairmentOf(node, members, now);
  const auto verdict = [&] {
    using enum Verdict;
    const DiskId disk = node == self_ ? disk_ : Of(node).life.first;
    if (disk != DiskId() && replica.disk != DiskId() && disk != replica.disk) return kOtherDisk;
    const bool heard = Hears(node, now);
    if (!heard && std::ranges::none_of(members, vouches)) return kSilent;
    if (impairment == kHung || impairment == kUnconnectable) return impairment;
    if (!heard) return kUnheard;
    if (load.starting) return kStarting;
    const auto lacking = std::ranges::count_if(group, [&](NodeId n) { return lacks(node, n); });
    if (!group.empty() && 2 * lacking >= std::ssize(group)) return kCutOff;
    if (load.hung > Duration(0)) return kStalled;
    return load.full ? kFull : impairment;
  };
  return {verdict(), load.disk, load.relieves, impairment == Verdict::kSlow};
}

}  // namespace vlog::rpc

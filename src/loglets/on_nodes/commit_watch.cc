#include "loglets/on_nodes/commit_watch.h"

#include <algorithm>

namespace vlog::loglets::on_nodes {
namespace {

constexpr Duration kJudgeEvery = std::chrono::milliseconds(250);
// A disk that needs this long is not waited for if a quorum can do without it. Its delay would
// otherwise grow as fast as the wait while it hangs.
constexpr Duration kStuck = std::chrono::seconds(3);
// Older nodes never say which nodes they do not hear.
constexpr Protocol kTellsUnheard = kChecksConditions;

}  // namespace

CommitWatch::CommitWatch(rpc::Peers& peers, std::vector<NodeId> voters, size_t quorum,
                         bool replaceable)
    : peers_(peers), voters_(std::move(voters)), quorum_(quorum), replaceable_(replaceable) {}

bool CommitWatch::MayStore(NodeId node) const {
  const rpc::Detector& detector = peers_.health().detector();
  if (peers_.Hears(node))
    return !detector.Of(node).load.full && detector.Of(node).load.hung == Duration(0);
  return std::ranges::any_of(peers_.Nodes(), [&](NodeId witness) {
    if (witness == peers_.identity().node || !peers_.Hears(witness)) return false;
    return (!detector.disk_trouble() || peers_.Speaks(witness, kTellsUnheard)) &&
           std::ranges::count(detector.Of(witness).load.unheard, node) == 0;
  });
}

bool CommitWatch::Judge(Instant now) {
  next_ = now + kJudgeEvery;
  const std::vector<NodeId> pool = replaceable_ ? peers_.Nodes() : voters_;
  const rpc::Detector& detector = peers_.health().detector();
  const auto is_stuck = [&detector](NodeId node) { return detector.Of(node).load.disk >= kStuck; };
  size_t able = 0;
  size_t prompt = 0;
  for (const NodeId node : pool) {
    if (!MayStore(node)) continue;
    ++able;
    if (!is_stuck(node)) ++prompt;
  }
  if (able < quorum_) {
    Restart(now);
    return false;
  }
  // The load also covers bytes that still move on a link. Its peak holds, because the write that
  // follows them takes time too.
  std::vector<NodeId> working = voters_;
  const size_t hung = std::erase_if(working, [&](NodeId node) {
    return detector.Of(node).load.hung > Duration(0) || (prompt >= quorum_ && is_stuck(node));
  });
  if (std::exchange(hung_, hung) != hung) allowance_ = Duration(0);
  const RoundTrip trip = peers_.RoundTripAmong(working, quorum_, peers_.identity().node);
  allowance_ = std::max(allowance_, trip.Needed().Handover(Duration(0)));
  GrowingBound& bound = peers_.give_up_bound();
  if (now < since_ + bound.Of(kShortestWait, since_) + allowance_) return false;
  bound.Expired(since_, now);
  next_ = Instant::Max();
  return true;
}

}  // namespace vlog::loglets::on_nodes

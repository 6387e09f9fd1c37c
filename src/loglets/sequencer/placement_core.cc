#include "loglets/sequencer/placement_core.h"

#include <algorithm>

namespace vlog::loglets::sequencer {
namespace {

on_nodes::Before BeforeOf(const Wanted& wanted) {
  if (!wanted.previous) return on_nodes::Before();
  const Params& previous = *wanted.previous;
  return {previous.replicas, previous.replica_count(), previous.write_quorum};
}

}  // namespace

bool Wanted::HoldsAll(const std::vector<NodeId>& nodes) const {
  if (!previous) return nodes.empty();
  const std::vector<Replica>& holders = previous->replicas;
  return std::all_of(nodes.begin(), nodes.end(), [&holders](NodeId node) {
    return std::any_of(holders.begin(), holders.end(),
                       [node](const Replica& replica) { return replica.node == node; });
  });
}

std::vector<NodeId> CandidatesOf(const Wanted& wanted, const std::vector<NodeId>& spares) {
  return on_nodes::CandidatesOf(wanted, BeforeOf(wanted), spares);
}

bool IsEnough(const Wanted& wanted, const Census& census) {
  if (!wanted.previous || !WishedAnswer(wanted, census)) return false;
  // An in-sync set with a full member commits nothing, so a distant node is worth waiting for.
  const auto has_room = [](const auto& each) { return !each.second.full; };
  if (wanted.previous->min_in_sync > 0)
    return std::ranges::count_if(census, has_room) >= int64_t{wanted.previous->min_in_sync};
  return census.size() >= std::max(wanted.write_quorum(), wanted.previous->write_quorum);
}

StatusOr<Copies> ChooseCopies(const Wanted& wanted, const std::vector<NodeId>& candidates,
                              const Census& census) {
  on_nodes::Before before = BeforeOf(wanted);
  size_t count = CountOf(wanted, before, candidates.size(), census);
  Copies copies;
  copies.replicas = ChooseReplicas(wanted, before, candidates, count, census);
  auto alive = static_cast<size_t>(
      std::count_if(copies.replicas.begin(), copies.replicas.end(),
                    [&census](const Replica& replica) { return census.contains(replica.node); }));
  copies.write_quorum = QuorumOf(wanted, before, copies.replicas.size());
  // A restored log begins below its policy, and must fail over before the cluster has grown.
  bool restored = wanted.wish.write_quorum == 0 && before.voters > 0 &&
                  before.write_quorum == before.voters && before.voters <= count;
  if (restored && copies.write_quorum > count) copies.write_quorum = static_cast<uint32_t>(count);
  uint32_t least = wanted.policy.least_copies;
  bool shrinks = wanted.wish.write_quorum == 0 && least > 0 && alive >= least;
  if (shrinks && alive < copies.write_quorum) {
    copies.write_quorum = static_cast<uint32_t>(alive);
    // Those who live must be able to seal it: N - W + 1 of them.
    size_t sealable = alive + copies.write_quorum - 1;
    if (copies.replicas.size() > sealable) copies.replicas.resize(sealable);
  }
  if (copies.write_quorum > count) {
    return absl::InvalidArgumentError(absl::StrCat("a write quorum of ", copies.write_quorum,
                                                   " is impossible on ", count,
                                                   " nodes; name a smaller one"));
  }
  size_t needed = std::max<size_t>(copies.write_quorum, LeastAnswers(wanted, before, count));
  if (alive < needed) {
    return absl::UnavailableError(
        absl::StrCat(alive, " nodes are reachable; a sequencer loglet needs ", needed));
  }
  return copies;
}

std::vector<SequencerId> SequencersOf(const Wanted& wanted, const std::vector<Replica>& replicas,
                                      const Census& census) {
  std::vector<NodeId> nodes;
  if (wanted.wish.sequencer != NodeId()) {
    nodes = {wanted.wish.sequencer};
  } else {
    nodes = {LeaderToKeep(wanted, census)};
    if (wanted.previous) nodes.push_back(wanted.previous->sequencer.node);
    for (const Replica& replica : replicas) nodes.push_back(replica.node);
  }
  std::vector<SequencerId> sequencers;
  for (NodeId node : nodes) {
    auto known = census.find(node);
    if (known == census.end()) continue;
    SequencerId id{node, known->second.incarnation, known->second.disk};
    bool twice = std::find(sequencers.begin(), sequencers.end(), id) != sequencers.end();
    if (!twice) sequencers.push_back(id);
  }
  return sequencers;
}

}  // namespace vlog::loglets::sequencer

#include "loglets/routed/routed_kind.h"
#include <algorithm>
#include <utility>
#include "absl/strings/str_join.h"
#include "loglets/isr/members_core.h"
#include "loglets/sequencer/server_kind.h"

namespace vlog::loglets {
namespace {

class RoutedKind final : public sequencer::ServerKind {
 public:
  RoutedKind(std::string name, Quorum quorum, env::Env& env, rpc::Peers& peers,
             SequencerKindOptions options)
      : ServerKind(std::move(name), env, peers, std::move(options)), quorum_(quorum) {}

  bool has_in_sync_set() const override { return quorum_ == Quorum::kAll; }

 private:
  // Nodes without the protocol count as unreachable. If the operator names such a node, or too few
  // others remain for a first segment, they stay, and LogServices::check_hosted refuses the result.
  StatusOr<sequencer::Copies> ChooseMembers(Roll& roll) const {
    const sequencer::Wanted& wanted = roll.wanted;
    std::vector<uint64_t> lacking;
    for (const auto& [node, answer] : roll.census.nodes) {
      if (std::ranges::count(answer.added_types, name()) == 0) lacking.push_back(node.value());
    }
    const bool enough = roll.census.nodes.size() - lacking.size() >= CopiesWanted(wanted.policy);
    if (!wanted.wish.nodes.empty() || !(wanted.previous || enough)) lacking.clear();
    for (const uint64_t node : lacking) {
      roll.census.nodes.erase(NodeId(node));
      if (!wanted.HoldsAll({NodeId(node)})) std::erase(roll.candidates, NodeId(node));
    }
    const bool all = wanted.previous ? wanted.previous->min_in_sync > 0 : quorum_ == Quorum::kAll;
    auto copies = all ? isr::ChooseMembers(wanted, roll.candidates, roll.census.nodes)
                      : sequencer::ChooseCopies(wanted, roll.candidates, roll.census.nodes);
    if (copies.ok() || lacking.empty()) return copies;
    return absl::UnavailableError(absl::StrCat(
        "these nodes lack the loglet type '", name(), "': ", absl::StrJoin(lacking, ", "),
        "; start them with it, or run 'vlog reconfigure --to sequencer'"));
  }

  Task<StatusOr<sequencer::Params>> ChooseParams(ProposeRequest /*request*/, Roll roll) override {
    const NodeId wished = roll.wanted.wish.sequencer;
    std::stable_partition(roll.candidates.begin(), roll.candidates.end(),
                          [wished](NodeId node) { return node == wished; });
    StatusOr<sequencer::Copies> copies = ChooseMembers(roll);
    VLOG_CO_RETURN_IF_ERROR(copies);
    const on_nodes::Census& census = roll.census.nodes;
    NodeId led = std::exchange(roll.wanted.leader, NodeId());
    if (roll.wanted.previous) led = roll.wanted.previous->sequencer.node;
    std::stable_partition(copies->replicas.begin(), copies->replicas.end(),
                          [led](const Replica& each) { return each.node == led; });
    // Others may depend on an early member, so those that might stall again go last.
    std::ranges::stable_sort(copies->replicas, {}, [&census](const Replica& each) {
      if (!census.contains(each.node)) return 3;
      return isr::IsInSync(each.node, census) ? 0 : 1 + static_cast<int>(census.at(each.node).full);
    });
    // No order avoids every broken link, so each successor tries another one among the laggards.
    std::vector<Replica*> laggards;
    for (Replica& each : copies->replicas) {
      if (!census.contains(each.node) || isr::IsInSync(each.node, census) ||
          census.at(each.node).full)
        continue;
      laggards.push_back(&each);
      std::swap(each, *laggards[env().RandomBelow(laggards.size())]);
    }
    if (census.contains(wished) &&
        std::ranges::count(copies->replicas, wished, &Replica::node) == 0) {
      co_return absl::InvalidArgumentError(
          absl::StrCat("node ", wished.value(), " cannot lead a ", name(),
                       " segment without a replica; name it among the nodes"));
    }
    roll.wanted.previous.reset();  // Its leader is the first replica, if it stays and is well.
    auto leaders = sequencer::SequencersOf(roll.wanted, copies->replicas, census);
    StatusOr<sequencer::Params> params = co_await ChooseSequencer(*copies, leaders, census);
    VLOG_CO_RETURN_IF_ERROR(params);
    std::stable_partition(
        params->replicas.begin(), params->replicas.end(),
        [&params](const Replica& each) { return each.node == params->sequencer.node; });
    params->protocol = name();
    params->zones = roll.wanted.zones;
    co_return params;
  }

  const Quorum quorum_;
};

}  // namespace

std::unique_ptr<LogletKind> NewRoutedKind(std::string name, Quorum quorum, env::Env& env,
                                          rpc::Peers& peers, SequencerKindOptions options) {
  return std::make_unique<RoutedKind>(std::move(name), quorum, env, peers, std::move(options));
}

}  // namespace vlog::loglets

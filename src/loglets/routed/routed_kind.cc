#include "loglets/routed/routed_kind.h"
#include <algorithm>
#include "loglets/isr/members_core.h"
#include "loglets/sequencer/server_kind.h"

namespace vlog::loglets {
namespace {

class RoutedKind final : public sequencer::ServerKind {
 public:
  RoutedKind(std::string name, Quorum quorum, env::Env& env, rpc::Peers& peers,
             SequencerKindOptions options)
      : ServerKind(std::move(name), env, peers, std::move(options)), quorum_(quorum) {}

 private:
  // A successor takes a node without the protocol for unreachable. An operator's swap is refused.
  StatusOr<sequencer::Copies> ChooseMembers(Roll& roll) const {
    const sequencer::Wanted& wanted = roll.wanted;
    const size_t lacking = std::erase_if(roll.census.nodes, [&](const auto& each) {
      return wanted.previous && wanted.wish.nodes.empty() &&
             std::ranges::count(each.second.added_types, name()) == 0;
    });
    const bool all = wanted.previous ? wanted.previous->min_in_sync > 0 : quorum_ == Quorum::kAll;
    auto copies = all ? isr::ChooseMembers(wanted, roll.candidates, roll.census.nodes)
                      : sequencer::ChooseCopies(wanted, roll.candidates, roll.census.nodes);
    if (copies.ok() || lacking == 0) return copies;
    return absl::UnavailableError(absl::StrCat(
        "too few nodes have the loglet type '", name(), "', which the programs of ", lacking,
        " lack; start them with it, or run 'vlog reconfigure --to sequencer'"));
  }

  Task<StatusOr<sequencer::Params>> ChooseParams(ProposeRequest /*request*/, Roll roll) override {
    const NodeId wished = roll.wanted.wish.sequencer;
    std::ranges::stable_partition(roll.candidates,
                                  [wished](NodeId node) { return node == wished; });
    StatusOr<sequencer::Copies> copies = ChooseMembers(roll);
    VLOG_CO_RETURN_IF_ERROR(copies);
    const on_nodes::Census& census = roll.census.nodes;
    const NodeId led = roll.wanted.previous ? roll.wanted.previous->sequencer.node : NodeId();
    std::ranges::stable_partition(copies->replicas,
                                  [led](const Replica& each) { return each.node == led; });
    // Others may depend on an early member, so those that might stall again go last.
    std::ranges::stable_sort(copies->replicas, {}, [&census](const Replica& each) {
      if (!census.contains(each.node)) return 3;
      return isr::IsInSync(each.node, census) ? 0 : 1 + static_cast<int>(census.at(each.node).full);
    });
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
    std::ranges::stable_partition(params->replicas, [&params](const Replica& each) {
      return each.node == params->sequencer.node;
    });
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

#include "loglets/isr/isr_kind.h"

#include <algorithm>

#include "loglets/isr/members_core.h"
#include "loglets/sequencer/server_kind.h"

namespace vlog::loglets {
namespace {

class IsrKind final : public sequencer::ServerKind {
 public:
  IsrKind(env::Env& env, rpc::Peers& peers, SequencerKindOptions options)
      : ServerKind(kIsrKind, env, peers, std::move(options)) {}

  bool has_in_sync_set() const override { return true; }

 private:
  Task<StatusOr<sequencer::Params>> ChooseParams(ProposeRequest /*request*/, Roll roll) override {
    auto members = isr::ChooseMembers(roll.wanted, roll.candidates, roll.census.nodes);
    VLOG_CO_RETURN_IF_ERROR(members);
    auto leaders = sequencer::SequencersOf(roll.wanted, members->replicas, roll.census.nodes);
    std::stable_partition(
        leaders.begin(), leaders.end(), [&members](const sequencer::SequencerId& leader) {
          return std::ranges::count(members->replicas, leader.node, &Replica::node) > 0;
        });
    co_return co_await ChooseSequencer(*std::move(members), std::move(leaders), roll.census.nodes);
  }
};

}  // namespace

std::unique_ptr<LogletKind> NewIsrKind(env::Env& env, rpc::Peers& peers,
                                       SequencerKindOptions options) {
  return std::make_unique<IsrKind>(env, peers, std::move(options));
}

}  // namespace vlog::loglets

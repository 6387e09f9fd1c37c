#include "virtuallog/seal_guard.h"

#include <algorithm>
#include <map>
#include <memory>

#include "base/bad_disk.h"
#include "loglets/quorums.h"

namespace vlog::virtuallog {
namespace {

constexpr Duration kPollTimeout = std::chrono::seconds(10);

// The replicas' answers. Those that come after the verdict find it still here.
struct SealPoll {
  explicit SealPoll(async::Scheduler& scheduler) : answered(scheduler) {}
  async::Event answered;
  std::map<NodeId, bool> can_seal;
  bool over = false;
};

// A replica whose write has been pending for long counts once that write finishes. This tells a
// slow disk from a hung one, which would never store the seal.
Task<void> AskWhetherItCanSeal(LogContext* context, loglets::LogletKind* kind, Segment last,
                               NodeId node, std::shared_ptr<SealPoll> poll) {
  bool can_seal = false;
  for (Duration pending(0); !can_seal && !poll->over && !context->closing();) {
    std::vector<NodeId> nodes(1, node);
    const std::vector<loglets::Inventory> found =
        co_await kind->Survey(context->IdOf(last), last.made.params, std::move(nodes));
    const auto own = std::ranges::find_if(found, [node](const loglets::Inventory& each) {
      return each.node == node && each.part == 0;
    });
    can_seal = own == found.end();
    if (can_seal || own->state == loglets::Inventory::State::kSilent ||
        own->state == loglets::Inventory::State::kLost || own->pending_write >= kBadDisk)
      break;
    can_seal = own->pending_write == Duration(0) || own->pending_write <= pending;
    pending = own->pending_write;
    if (can_seal) break;
    const Status slept = co_await context->env().scheduler().Sleep(RoundTrip::kUsualLoad);
    if (!slept.ok()) break;
  }
  poll->can_seal[node] = can_seal;
  poll->answered.NotifyAll();
}

}  // namespace

Task<Status> CheckSealCanFinish(LogContext* context, Segment last) {
  using loglets::Operation;
  const StatusOr<loglets::LogletKind*> kind = context->factory().KindOf(last.made);
  if (!kind.ok()) co_return absl::OkStatus();
  const loglets::Needs needs = (*kind)->NeedsOf(last.made.params);
  const loglets::Needs& group = GroupsNeeded(needs, Operation::kSeal).front();
  if (ReplicasNeeded(group, Operation::kSeal) <= ReplicasNeeded(group, Operation::kAppend))
    co_return absl::OkStatus();
  if (context->closing()) co_return absl::CancelledError("the log is closing");
  const auto poll = std::make_shared<SealPoll>(context->env().scheduler());
  for (const loglets::NodeLife& life : group.some_of)
    context->tasks().Spawn(AskWhetherItCanSeal(context, *kind, last, life.node, poll));
  const loglets::IsAvailable confirmed = [&poll](const loglets::NodeLife& life) {
    return poll->can_seal.contains(life.node) && poll->can_seal.at(life.node);
  };
  const Instant deadline =
      context->env().scheduler().Now() + context->round_trip().Operation(kPollTimeout);
  Status waited;
  while (waited.ok() && !CheckCanSeal(needs, confirmed).ok() &&
         poll->can_seal.size() < group.some_of.size())
    waited = co_await poll->answered.Wait(deadline);
  poll->over = true;
  if (!waited.ok() && !absl::IsDeadlineExceeded(waited)) co_return waited;
  co_return CheckCanSeal(needs, confirmed);
}

}  // namespace vlog::virtuallog

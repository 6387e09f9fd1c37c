#include "virtuallog/leader_return.h"

#include <algorithm>
#include <utility>

#include "base/backoff.h"
#include "virtuallog/preferred_leader_core.h"
#include "virtuallog/repairer.h"
#include "virtuallog/swap_guard.h"

namespace vlog::virtuallog {
namespace {

// The replicas are asked who leads so long after a change of liveness, and else so often.
constexpr Duration kAskSoon = std::chrono::seconds(1);
constexpr Duration kAskEvery = std::chrono::minutes(1);
constexpr Backoff kRetry{std::chrono::seconds(1), std::chrono::minutes(1)};
constexpr std::chrono::milliseconds kMemory = std::chrono::hours(1);
constexpr int kMostDoublings = 6;
// The links are checked so many times during the wait.
constexpr int kProbes = 5;

loglets::NodeLife AnyLifeOf(NodeId node) { return {node, Incarnation(), DiskId()}; }

}  // namespace

LeaderReturn::LeaderReturn(SharedLog& log, loglets::LogletFactory& factory, NodeHealth& health,
                           const RepairerOptions& options, const bool& stopping)
    : log_(log), factory_(factory), health_(health), options_(options), stopping_(stopping) {}

void LeaderReturn::NoteSegment(const Segment& last) {
  if (std::exchange(segment_, last.made.id) == last.made.id) return;
  needs_ = NeedsOfProposal(factory_, last.made);
  leader_ = needs_.leader();
  ask_at_ = ElectsItsLeader(needs_) ? Now() + kAskEvery : Instant::Max();
  winner_ = NodeId();
  retry_at_ = Instant();
  retry_ = Duration(0);
  if (last.made.reason != kReturnReason) return;
  returns_ = Now() - returned_at_ < kMemory ? std::min(returns_ + 1, kMostDoublings) : 1;
  returned_at_ = Now();
}

bool LeaderReturn::IsSound(const loglets::NodeLife& life) const {
  return health_.Of(life) == Liveness::kAlive && health_.ImpairmentOf(life.node).empty();
}

bool LeaderReturn::InCharge(NodeId preferred) const {
  NodeId lowest;
  for (const auto* lives : {&needs_.some_of, &needs_.beside}) {
    for (const loglets::NodeLife& life : *lives) {
      if (!IsSound(life)) return false;
      if (life.node != preferred && (lowest == NodeId() || life.node < lowest)) lowest = life.node;
    }
  }
  return options_.self == (lowest == NodeId() ? preferred : lowest);
}

bool LeaderReturn::HasStandIn(const Chain& chain) const {
  return leader_ != PreferredLeader(chain.policy(), needs_) && leader_ != winner_ &&
         IsStandIn(leader_, chain.last().made, needs_);
}

Duration LeaderReturn::Patience(const Chain& chain) const {
  const int64_t since = log_.env().WallNow().unix_millis - kMemory.count();
  int returns = 0;
  for (auto each = chain.segments().rbegin(); each != chain.segments().rend(); ++each) {
    if (each->made_at.unix_millis < since || returns == kMostDoublings) break;
    if (each->made.reason == kReturnReason) ++returns;
  }
  if (Now() - returned_at_ < kMemory) returns = std::max(returns, returns_);
  return options_.replace_after * (1 << returns);
}

Task<Instant> LeaderReturn::Look(uint64_t epoch) {
  const std::shared_ptr<const Chain> chain = log_.known_chain();
  if (chain->policy().candidates.empty()) co_return Instant::Max();
  NoteSegment(chain->last());
  const NodeId preferred = PreferredLeader(chain->policy(), needs_);
  if (preferred == NodeId() || !IsSound(AnyLifeOf(preferred)) || !InCharge(preferred)) {
    waiting_.reset();
    co_return Instant::Max();
  }
  if (std::exchange(epoch_, epoch) != epoch && ElectsItsLeader(needs_))
    ask_at_ = std::min(ask_at_, Now() + kAskSoon);
  if (!HasStandIn(*chain)) {
    waiting_.reset();
  } else if (!waiting_) {
    waiting_ = Now();
    retry_at_ = std::max(retry_at_, Now());
  }
  const Instant next = waiting_ ? retry_at_ : ask_at_;
  if (Now() < next) co_return next;
  async::WorkQueue& queue = *factory_.budget(log_.env().scheduler()).recoveries;
  const uint64_t ticket = co_await queue.Enter(log_.name(), loglets::LogBudget::kSecondRepair);
  if (!stopping_ && log_.known_chain()->last().made.id == segment_) co_await Act(chain);
  queue.Leave(ticket);
  co_return Now();
}

Task<void> LeaderReturn::Act(std::shared_ptr<const Chain> chain) {
  leader_ = co_await FindLeader(chain->last());
  if (ElectsItsLeader(needs_)) ask_at_ = Now() + kAskEvery;
  if (leader_ != winner_) winner_ = NodeId();
  if (!waiting_ || !HasStandIn(*chain)) co_return;
  ReconfigureRequest request;
  request.reason = kReturnReason;
  request.replaces = chain->last().index;
  const NodeId preferred = request.placement.sequencer = PreferredLeader(chain->policy(), needs_);
  request.placement.nodes = NodesForReturn(
      chain->policy(), needs_, options_.zones != nullptr ? *options_.zones : loglets::Zones());
  const Duration patience = Patience(*chain);
  bool ready = co_await AreConnected(preferred, request.placement.nodes);
  if (!ready) waiting_ = Now();
  if (Now() < *waiting_ + patience) {
    retry_at_ = std::min(*waiting_ + patience, Now() + patience / kProbes);
    co_return;
  }
  if (ready) ready = co_await CanTake(preferred, request.placement.nodes);
  Status swapped = absl::AbortedError("the nodes are not ready");
  if (ready && !stopping_) swapped = co_await log_.Reconfigure(std::move(request));
  retry_ = kRetry.Following(retry_);
  retry_at_ = Now() + retry_;
  // kInvalidArgument: the node has no replica now, and would get a role that cannot lead.
  if (absl::IsAborted(swapped) || absl::IsInvalidArgument(swapped) || stopping_) co_return;
  if (options_.report) {
    options_.report(log_.name(),
                    absl::StrCat(swapped.ok() ? "returned" : "cannot return",
                                 " the log to its preferred leader, node ", preferred.value()),
                    swapped);
  }
  const Segment made = log_.known_chain()->last();
  if (!swapped.ok() || made.made.reason != kReturnReason) co_return;
  // If another node has won the first election, a second attempt would have no failure as its
  // cause.
  NoteSegment(made);
  waiting_.reset();
  winner_ = leader_ = co_await FindLeader(made);
}

Task<bool> LeaderReturn::CanTake(NodeId leader, std::vector<NodeId> nodes) {
  if (nodes.empty()) co_return false;
  if (options_.spares) {
    const StatusOr<std::vector<NodeId>> in_service = co_await options_.spares();
    if (!in_service.ok() || std::ranges::count(*in_service, leader) == 0) co_return false;
  }
  if (factory_.services().full_nodes) {
    const std::vector<NodeId> full = co_await factory_.services().full_nodes(nodes);
    if (!full.empty()) co_return false;
  }
  co_return true;
}

Task<bool> LeaderReturn::AreConnected(NodeId leader, std::vector<NodeId> nodes) {
  std::vector<loglets::NodeLife> lives;
  std::ranges::transform(nodes, std::back_inserter(lives), AnyLifeOf);
  std::erase(nodes, options_.self);
  const std::vector<Testimony> testimonies = co_await health_.Ask(nodes, lives, SIZE_MAX);
  const auto misses = [leader](const Testimony& each) {
    return each.witness == leader ? !each.silent.empty()
                                  : std::ranges::count(each.silent, AnyLifeOf(leader)) > 0;
  };
  co_return testimonies.size() == nodes.size() && std::ranges::none_of(testimonies, misses) &&
      std::ranges::all_of(lives, [this](const auto& life) { return IsSound(life); });
}

Task<NodeId> LeaderReturn::FindLeader(Segment segment) {
  const StatusOr<loglets::LogletKind*> kind = factory_.KindOf(segment.made);
  if (!kind.ok()) co_return NodeId();
  LogletId id{log_.name(), segment.index, segment.made.id};
  co_return co_await (*kind)->FindLeader(std::move(id), segment.made.params);
}

}  // namespace vlog::virtuallog

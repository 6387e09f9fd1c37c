#include "virtuallog/catch_up_watch.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "virtuallog/reconciler_core.h"

namespace vlog::virtuallog {
namespace {

constexpr Duration kCatchUpLook = std::chrono::milliseconds(200);
constexpr Duration kCatchUpLookPerLog = std::chrono::milliseconds(1);
// How long a log is waited for until its leader shows itself, and after that. A lost reply, an
// election or a short outage must not make the node ready.
constexpr Duration kUntilLeader = std::chrono::seconds(2);
constexpr Duration kAfterLeader = std::chrono::seconds(15);
constexpr Duration kLongestLook = std::chrono::seconds(10);

}  // namespace

CatchUpWatch::CatchUpWatch(env::Env& env, loglets::LogletFactory& factory, NodeId self,
                           LivenessOf liveness)
    : env_(env),
      factory_(factory),
      self_(self),
      liveness_(std::move(liveness)),
      stop_(env.scheduler()) {}

void CatchUpWatch::Begin(const std::vector<std::string>& logs) {
  if (std::exchange(begun_, true)) return;
  for (const std::string& log : logs) behind_[log] = 0;
}

void CatchUpWatch::Stop() {
  begun_ = true;
  behind_.clear();
  stop_.NotifyAll();
}

// It names no log, because the probes need no certificate.
std::string CatchUpWatch::WaitsFor() const {
  if (!begun_) return "the node is listing the logs";
  if (behind_.empty()) return "";
  const uint64_t records = behind_.begin()->second;
  return absl::StrCat(
      "logs that are behind or not checked yet: ", behind_.size(),
      records == 0 ? "" : absl::StrCat("; records that the first one lacks: ", records));
}

Task<void> CatchUpWatch::Follow(SharedLog* log) {
  const Segment open = log->known_chain()->last();
  const LogletId id{log->name(), open.index, open.made.id};
  const StatusOr<loglets::LogletKind*> kind = factory_.KindOf(open.made);
  const loglets::Needs needs = kind.ok() ? (*kind)->NeedsOf(open.made.params) : loglets::Needs();
  auto dead = [this](const loglets::NodeLife& life) { return liveness_(life) == Liveness::kDead; };
  bool waits = std::ranges::none_of(needs.all_of, dead) &&
               std::ranges::count(LivingReplicas(needs, liveness_), self_) > 0;
  async::WorkQueue& queue = *factory_.budget(env_.scheduler()).recoveries;
  Instant changed_at = env_.scheduler().Now();
  for (Lag lag;
       waits && behind_.contains(id.log) && log->known_chain()->last().index == open.index;) {
    const uint64_t ticket = co_await queue.Enter(id.log, loglets::LogBudget::kOpening);
    if (behind_.contains(id.log)) waits = co_await Look(*kind, id, open.made.params, &lag);
    queue.Leave(ticket);
    if (!waits || !behind_.contains(id.log)) break;
    const Instant now = env_.scheduler().Now();
    if (std::exchange(behind_[id.log], lag.records) != lag.records) changed_at = now;
    // A look wakes an idle log, so a replica that is stuck looks less and less often.
    const Duration pause = std::clamp((now - changed_at) / 8, kCatchUpLook, kLongestLook) +
                           kCatchUpLookPerLog * static_cast<int64_t>(behind_.size());
    const Status waited = co_await stop_.Wait(now + pause);
    waits = !absl::IsCancelled(waited);
  }
  Skip(id.log);
}

Task<bool> CatchUpWatch::Look(loglets::LogletKind* kind, LogletId id, std::string params,
                              Lag* lag) {
  using loglets::Inventory;
  const loglets::Needs needs = kind->NeedsOf(params);
  const std::vector<NodeId> living = LivingReplicas(needs, liveness_);
  std::vector<Inventory> held = co_await kind->Survey(id, params, living);
  const Instant now = env_.scheduler().Now();
  const RoundTrip trip = factory_.round_trip();
  if (lag->until == Instant()) lag->until = now + trip.Nested(kUntilLeader);
  const bool silent = std::ranges::count(held, Inventory::State::kSilent, &Inventory::state) > 0;
  for (const Inventory& each : held) {
    if (!lag->fixed) lag->goals[each.part] = std::max(lag->goals[each.part], each.tail);
  }
  lag->fixed = lag->fixed || !silent || now >= lag->until;
  uint64_t records = 0;
  for (const Inventory& each : held) {
    if (each.node != self_) continue;
    if (each.state == Inventory::State::kSilent) co_return now < lag->until;
    if (each.state == Inventory::State::kServes && !each.sealed)
      records += std::max(lag->goals[each.part], each.tail) - each.tail;
  }
  const uint64_t before = std::exchange(lag->records, records);
  bool led = records < before;
  if (led) advanced_at_ = now;
  if (records == 0) co_return !lag->fixed;
  if (records > before) co_return true;
  if (!led && ElectsItsLeader(needs) && living.size() >= needs.least) {
    // A tail check shows whether there is a leader, and wakes an idle log.
    const std::optional<Offset> unknown;
    StatusOr<std::shared_ptr<loglets::Loglet>> loglet = co_await kind->Open(id, params, unknown);
    StatusOr<loglets::Tail> tail = absl::UnavailableError("the loglet cannot be opened");
    if (loglet.ok()) tail = co_await (*loglet)->CheckTail();
    led = tail.ok() && !tail->sealed;
  }
  if (led) lag->until = now + trip.Nested(kAfterLeader);
  // Its records may be queued behind those of other logs.
  co_return now < std::max(lag->until, advanced_at_ + trip.Nested(kUntilLeader));
}

}  // namespace vlog::virtuallog

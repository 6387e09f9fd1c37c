// How the monitor checks one log, confirms a suspicion and fails the log over.
#include <algorithm>

#include "base/backoff.h"
#include "base/user_text.h"
#include "loglets/quorums.h"
#include "virtuallog/monitor.h"

namespace vlog::virtuallog {
namespace {

// While the others do not share a suspicion they are asked again after this, and twice that, ...
constexpr Duration kShortestDoubt = std::chrono::milliseconds(5);
// Until then they may not have noticed yet what it is about.
constexpr Duration kToldDoubt = 4 * kShortestDoubt;
constexpr Duration kLongestDoubt = std::chrono::milliseconds(400);
constexpr int kPromptRetries = 3;
// An owner sends a heartbeat at least every 100 ms.
constexpr Duration kOwnerSilence = std::chrono::milliseconds(500);

}  // namespace

Task<void> Monitor::LookOn(Watched* watched) {
  const Backoff backoff{options_.min_backoff, options_.max_backoff};
  while (!stopping_ && !watched->log->deleted()) {
    uint64_t news = watched->news->count;
    Status looked = co_await LookAfter(watched);
    if (looked.ok()) {
      if (watched->doubt == Duration(0)) watched->failures = 0;
      // There was news while it looked, or others were asked and it has waited since then.
      if (watched->news->count != news || watched->doubt > Duration(0)) continue;
      Instant until = repairer_.EndOf(Calm(watched->log.get()));
      Status changed = co_await watched->news->told.Wait(until);
      if (absl::IsCancelled(changed)) co_return;
      continue;
    }
    if (options_.report)
      options_.report(watched->log->name(), "cannot check or recover the log", looked);
    co_await Pause(Jittered(backoff.After(++watched->failures), env_.RandomId()));
    const Duration more = repairer_.Calm(backoff.longest) - backoff.longest;
    if (watched->failures <= kPromptRetries || more == Duration(0) || watched->news->count != news)
      continue;
    watched->news->dozing = true;
    (void)co_await watched->news->told.Wait(env_.scheduler().Now() + more);
  }
}

Task<Status> Monitor::LookAfter(Watched* watched) {
  SharedLog* log = watched->log.get();
  if (absl::IsDataLoss(log->broken_chain())) co_return log->broken_chain();
  std::shared_ptr<const Chain> chain = log->known_chain();
  StatusOr<loglets::Needs> needs = NeedsOf(*chain);
  VLOG_CO_RETURN_IF_ERROR(needs);
  SegmentIndex broken = chain->last().index;
  Diagnosis diagnosis = Diagnose(*needs, liveness_);
  if (diagnosis.state == Liveness::kAlive) {
    watched->doubt = Duration(0);
    if (!needs->owner.empty()) co_return co_await WatchOwner(watched, chain->last(), *needs);
    co_return co_await ReplaceImpaired(watched, *std::move(needs));
  }
  diagnosis = co_await AwaitTurn(watched, *needs, diagnosis);
  if (diagnosis.state == Liveness::kAlive || stopping_) co_return absl::OkStatus();
  const uint64_t ticket = co_await Enter(watched, *needs);
  diagnosis = stopping_ || log->known_chain()->last().index != broken ? Diagnosis()
                                                                      : Diagnose(*needs, liveness_);
  const Diagnosis suspected = diagnosis;
  if (IsDoubtful(diagnosis.state)) diagnosis = co_await Confirm(watched, *needs, diagnosis);
  // The fast path writes a promise at each attempt, even on a node that is cut off from the others.
  if (watched->failures > kPromptRetries)
    diagnosis.state = std::min(diagnosis.state, Liveness::kSuspected);
  Status done;
  if (diagnosis.state != Liveness::kAlive) done = co_await FailOver(log, broken, diagnosis);
  queue_->Leave(ticket);
  if (diagnosis.state == Liveness::kAlive && IsDoubtful(suspected.state) &&
      log->known_chain()->last().index == broken) {
    const Duration pause =
        watched->doubt < kLongestDoubt ? watched->doubt : repairer_.Troubled(kLongestDoubt);
    (void)co_await Linger(watched, *needs, suspected, env_.scheduler().Now() + pause);
  }
  co_return done;
}

Task<uint64_t> Monitor::Enter(Watched* watched, loglets::Needs needs) {
  using loglets::LogBudget;
  const bool first = watched->failures <= kPromptRetries && watched->doubt < kLongestDoubt &&
                     TurnOf(options_.self, needs, liveness_) == Duration(0);
  return queue_->Enter(watched->log->name(),
                       first ? uint64_t{LogBudget::kFailover}
                             : LogBudget::kSecond + env_.RandomBelow(LogBudget::kShuffled));
}

Task<Status> Monitor::ReplaceImpaired(Watched* watched, loglets::Needs needs) {
  SharedLog* log = watched->log.get();
  if (DiagnoseImpaired(needs, health_).state == Liveness::kAlive) co_return absl::OkStatus();
  std::shared_ptr<const Chain> chain = log->known_chain();
  Duration damping =
      std::chrono::milliseconds(MillisToWait(*chain, Liveness::kSuspected, env_.WallNow()));
  co_await Pause(damping + TurnOf(options_.self, needs, liveness_, factory_.round_trip().Needed()));
  const uint64_t ticket = co_await Enter(watched, needs);
  Diagnosis diagnosis = DiagnoseImpaired(needs, health_);
  Status done;
  if (diagnosis.state != Liveness::kAlive)
    done = co_await FailOver(log, chain->last().index, std::move(diagnosis));
  queue_->Leave(ticket);
  co_return done;
}

Task<Status> Monitor::WatchOwner(Watched* watched, Segment segment, loglets::Needs needs) {
  SharedLog* log = watched->log.get();
  if (std::ranges::count(needs.some_of, options_.self, &loglets::NodeLife::node) == 0) {
    co_return absl::OkStatus();
  }
  Instant now = env_.scheduler().Now();
  if (!watched->owned || watched->owned->first != segment.index) {
    watched->owned.emplace(segment.index, now);
  }
  RoundTrip trip = factory_.round_trip().Needed();
  Duration bound = trip.Handover(kOwnerSilence) + TurnOf(options_.self, needs, liveness_, trip);
  if (now - watched->owned->second < bound) co_return absl::OkStatus();
  LogletId id{log->name(), segment.index, segment.made.id};
  loglets::LogletKind* kind = *factory_.KindOf(segment.made);
  Duration silence = co_await kind->OwnerSilence(std::move(id), segment.made.params);
  if (silence < bound || stopping_) co_return absl::OkStatus();
  Diagnosis diagnosis{Liveness::kSuspected, "the owner " + Printable(needs.owner) + " is silent"};
  const uint64_t ticket = co_await Enter(watched, needs);
  Status done = co_await FailOver(log, segment.index, std::move(diagnosis));
  queue_->Leave(ticket);
  co_return done;
}

Task<Diagnosis> Monitor::Linger(Watched* watched, loglets::Needs needs, Diagnosis diagnosis,
                                Instant until) {
  SharedLog* log = watched->log.get();
  SegmentIndex broken = log->known_chain()->last().index;
  Liveness before = diagnosis.state;
  while (!stopping_ && diagnosis.state == before && env_.scheduler().Now() < until) {
    Instant look = std::min(until, env_.scheduler().Now() + repairer_.Calm(options_.look_every));
    Status changed = co_await watched->news->told.Wait(look);
    if (absl::IsCancelled(changed)) stopping_ = true;
    // Meanwhile somebody else may have helped, or the node was heard again, or is proven dead.
    diagnosis = Diagnose(needs, liveness_);
    if (log->known_chain()->last().index != broken) diagnosis = Diagnosis();
  }
  co_return diagnosis;
}

Task<Diagnosis> Monitor::AwaitTurn(Watched* watched, loglets::Needs needs, Diagnosis diagnosis) {
  SharedLog* log = watched->log.get();
  Instant began = env_.scheduler().Now();
  for (;;) {
    Liveness before = diagnosis.state;
    int64_t wait = MillisToWait(*log->known_chain(), before, env_.WallNow());
    Duration turn = TurnOf(options_.self, needs, liveness_, factory_.round_trip().Needed());
    Instant until = began + std::max(turn, Duration(std::chrono::milliseconds(wait)));
    diagnosis = co_await Linger(watched, needs, diagnosis, until);
    bool same = diagnosis.state == before || diagnosis.state == Liveness::kAlive;
    if (same || stopping_) co_return diagnosis;
  }
}

Task<Diagnosis> Monitor::Confirm(Watched* watched, loglets::Needs needs, Diagnosis diagnosis) {
  SharedLog* log = watched->log.get();
  SegmentIndex broken = log->known_chain()->last().index;
  std::vector<NodeId> witnesses = WitnessesOf(options_.self, needs, liveness_);
  std::vector<loglets::NodeLife> suspects = SuspectsOf(needs, liveness_);
  // The fastest quorum usually settles it.
  const size_t enough = watched->doubt <= kToldDoubt ? needs.some_of.size() / 2 : witnesses.size();
  std::vector<Testimony> testimonies =
      co_await health_.Ask(std::move(witnesses), std::move(suspects), enough);
  if (stopping_ || log->known_chain()->last().index != broken) co_return Diagnosis();
  Diagnosis confirmed = DiagnoseConfirmed(options_.self, needs, liveness_, testimonies);
  if (confirmed.state != Liveness::kAlive) {
    watched->doubt = Duration(0);
    co_return confirmed;
  }
  if (watched->doubt == kToldDoubt && options_.report) {
    options_.report(
        log->name(),
        "failover postponed: " + diagnosis.reason + ", but no majority of nodes confirms it",
        absl::OkStatus());
  }
  watched->doubt = Backoff{kShortestDoubt, kLongestDoubt}.Following(watched->doubt);
  co_return Diagnosis();
}

Task<Status> Monitor::FailOver(SharedLog* log, SegmentIndex broken, Diagnosis diagnosis) {
  std::shared_ptr<const Chain> chain = log->known_chain();
  if (stopping_ || chain->last().index != broken) co_return absl::OkStatus();
  // A failover also tries with the fewest replicas that could seal, which are enough while a Paxos
  // leader has not stepped down.
  const loglets::Needs needs = NeedsOf(*chain).value_or(loglets::Needs());
  // A partition silences its nodes at once, but they are suspected up to a keep-alive apart. So the
  // check is repeated before the seal, which would stop the readers of the replicas that it
  // reaches.
  ReconfigureRequest request;
  request.may_seal = [this, needs] {
    return CheckCanSeal(needs, needs.to_seal, [this](const loglets::NodeLife& life) {
      return liveness_({life.node, Incarnation(), life.disk}) == Liveness::kAlive;
    });
  };
  const Status can_seal = request.may_seal();
  VLOG_CO_RETURN_IF_ERROR(can_seal);
  request.reason = "fail-over: " + diagnosis.reason;
  request.fail_overs = NextFailOver(*chain, env_.WallNow());
  request.must_move = diagnosis.works;
  std::string what = request.reason;
  bool proven = diagnosis.state == Liveness::kDead;
  StatusOr<bool> done = co_await log->FailOver(broken, std::move(request), proven);
  VLOG_CO_RETURN_IF_ERROR(done);
  if (!*done) co_return absl::OkStatus();  // somebody else did
  ++fail_overs_;
  if (options_.report) options_.report(log->name(), what, absl::OkStatus());
  co_return absl::OkStatus();
}

}  // namespace vlog::virtuallog

#include "virtuallog/repairer.h"

#include <algorithm>
#include <utility>

#include "async/task_group.h"
#include "async/timer.h"
#include "base/backoff.h"
#include "virtuallog/leader_return.h"

namespace vlog::virtuallog {
namespace {

// The times between looks at an active segment: without a problem, and with one.
constexpr Duration kCalmLook = std::chrono::seconds(10);
constexpr Duration kTroubledLook = std::chrono::seconds(1);
// An operator who has just added a node also adds its replicas, and goes first.
constexpr Duration kOperatorsTurn = std::chrono::milliseconds(500);
// Reads find corruption at any time, so inventories are taken again even without a node event.
constexpr Duration kSurveyEvery = std::chrono::minutes(10);

}  // namespace

void Repairer::Tally::Add(const Verdict& verdict) {
  std::set<Fault> distinct;
  for (const Problem& problem : verdict.problems) distinct.insert(problem.fault);
  for (Fault fault : distinct) ++faults[static_cast<size_t>(fault)];
  under_replicated_bytes += verdict.under_replicated_bytes;
}

Repairer::Repairer(env::Env& env, loglets::LogletFactory& factory, NodeHealth& health,
                   RepairerOptions options)
    : env_(env),
      factory_(factory),
      health_(health),
      options_(std::move(options)),
      liveness_([this](const loglets::NodeLife& life) { return health_.Of(life); }),
      usable_([this](const loglets::NodeLife& life) {
        return std::max(health_.Of(life),
                        health_.IsAway(life.node) ? Liveness::kSuspected : Liveness::kAlive);
      }),
      stop_(env.scheduler()) {}

void Repairer::Stop() {
  stopping_ = true;
  stop_.NotifyAll();
}

FaultCounts Repairer::faults() const {
  FaultCounts sum = {};
  for (const Minded* minded : minded_) {
    for (size_t i = 0; i < sum.size(); ++i) {
      sum[i] += minded->active_faults.faults[i] + minded->sealed_faults.faults[i];
    }
  }
  return sum;
}

uint64_t Repairer::under_replicated_bytes() const {
  uint64_t sum = 0;
  for (const Minded* minded : minded_)
    sum +=
        minded->active_faults.under_replicated_bytes + minded->sealed_faults.under_replicated_bytes;
  return sum;
}

void Repairer::Report(SharedLog* log, const std::string& what, const Status& status) const {
  if (options_.report && !stopping_) options_.report(log->name(), what, status);
}

Instant Repairer::EndOf(Duration pause) const {
  const Instant end = Now() + pause;
  return pause < 10 * async::kTickPeriod
             ? end
             : async::TickAfter(end - async::kTickPeriod, options_.self);
}

Task<void> Repairer::Mind(SharedLog* log, std::shared_ptr<LogNews> news) {
  Minded minded(log, options_.replace_after);
  minded_.insert(&minded);
  async::TaskGroup sealed(env_.scheduler());
  minded.news = news;
  sealed.Spawn(MindSealed(&minded, &sealed));
  LeaderReturn preferred(*log, factory_, health_, options_, stopping_);
  while (!stopping_ && !log->deleted()) {
    uint64_t seen = news->count;
    Duration pause = co_await RepairActive(&minded);
    const Instant due = co_await preferred.Look(epoch_);
    if (news->count != seen || stopping_) continue;
    Status waited = co_await news->told.Wait(std::min(due, EndOf(pause)));
    if (absl::IsCancelled(waited)) break;
  }
  co_await sealed.Join();
  minded_.erase(&minded);
}

// ---- inputs ----

loglets::Needs Repairer::NeedsOf(const Segment& segment) const {
  StatusOr<loglets::LogletKind*> kind = factory_.KindOf(segment.made);
  return kind.ok() ? (*kind)->NeedsOf(segment.made.params) : loglets::Needs();
}

ClusterState Repairer::NewClusterState() const {
  ClusterState cluster;
  cluster.liveness = liveness_;
  if (options_.zones != nullptr) cluster.zones = *options_.zones;
  return cluster;
}

// If no replica lives, every node reports the segment.
bool Repairer::InCharge(const SegmentState& segment) const {
  if (segment.needs.some_of.empty()) return false;
  std::vector<NodeId> living = LivingReplicas(segment.needs, LivenessFor(segment));
  return living.empty() || *std::min_element(living.begin(), living.end()) == options_.self;
}

void Repairer::Track(const SharedLog& log, const Chain& chain, const Segment& segment,
                     Tracked* tracked) {
  SegmentState& state = tracked->state;
  if (state.index != segment.index || tracked->id != segment.made.id ||
      tracked->params != segment.made.params) {
    *tracked = Tracked();
    tracked->id = segment.made.id;
    tracked->params = segment.made.params;
    tracked->survey_at = Now() + options_.replace_after;
    state.index = segment.index;
    state.base = segment.base;
    state.end = chain.EndOf(segment.index);
    state.needs = NeedsOf(segment);
  }
  state.least_copies = segment.least_copies;
  tracked->hides = !HasCopies(state.least_copies, state.needs, chain.policy());
  bool corrupt = !corrupt_.empty() && corrupt_.contains({log.name(), segment.index});
  if (std::exchange(tracked->corrupt_here, corrupt) != corrupt) {
    tracked->survey_at = Now();
    state.inventories.clear();
  }
  if (std::exchange(tracked->epoch, epoch_) == epoch_) return;
  if (tracked->hides) {
    tracked->rest = Duration(0);
    tracked->rest_until = Instant();
  }
  tracked->survey_at = std::min(tracked->survey_at, Now() + options_.replace_after);
}

Task<void> Repairer::Survey(SharedLog* log, Segment segment, Tracked* tracked) {
  StatusOr<loglets::LogletKind*> kind = factory_.KindOf(segment.made);
  if (!kind.ok()) co_return;
  LogletId id{log->name(), segment.index, segment.made.id};
  std::vector<NodeId> nodes = LivingReplicas(tracked->state.needs, LivenessFor(tracked->state));
  ++surveys_;
  std::vector<loglets::Inventory> inventories =
      co_await (*kind)->Survey(std::move(id), segment.made.params, std::move(nodes));
  --surveys_;
  bool silent = std::any_of(inventories.begin(), inventories.end(), [](const auto& each) {
    return each.state == loglets::Inventory::State::kSilent;
  });
  // A corrupt replica repairs itself, and tells nobody when it is done.
  bool corrupt = std::ranges::any_of(inventories,
                                     [](const auto& each) { return each.corrupt_at.has_value(); });
  tracked->survey_at = Now() + (silent || corrupt ? kShortestRest : kSurveyEvery);
  tracked->state.inventories = std::move(inventories);
  std::optional<Offset> trim = MissedTrim(tracked->state);
  // A trim may have reached only the first part.
  for (const loglets::Inventory& each : tracked->state.inventories) {
    bool new_point = each.part == 0 && each.trim > tracked->released && each.trim != kMaxOffset;
    if (new_point && !tracked->state.needs.parts.empty()) trim = std::max(trim, {each.trim});
  }
  if (!trim) tracked->trim_rest = Duration(0);
  if (!trim || stopping_) co_return;
  StatusOr<Lsn> trimmed = co_await log->ReleaseIn(segment, segment.base + trim->value());
  // A trim succeeds on a quorum, so it may have missed the same replica again.
  tracked->trim_rest = Backoff{kTroubledLook, kSurveyEvery}.Following(tracked->trim_rest);
  tracked->survey_at =
      std::min(tracked->survey_at, Now() + (trimmed.ok() ? tracked->trim_rest : kShortestRest));
  if (trimmed.ok() && tracked->state.end) tracked->released = *trim;
}

Task<std::optional<std::vector<NodeId>>> Repairer::LikelyInService() {
  if (!options_.spares || Now() < in_service_until_) co_return in_service_;
  // Whoever asks while this is under way gets the old answer.
  in_service_until_ = Now() + kTroubledLook;
  StatusOr<std::vector<NodeId>> told = co_await options_.spares();
  in_service_.reset();
  if (told.ok()) in_service_ = *std::move(told);
  co_return in_service_;
}

Task<Verdict> Repairer::Confirm(const SharedLog* log, Target target, SegmentState segment,
                                ClusterState cluster) {
  loglets::Needs replicas = segment.needs;
  replicas.all_of.clear();
  std::vector<loglets::NodeLife> suspects = SuspectsOf(replicas, liveness_);
  std::vector<NodeId> witnesses = WitnessesOf(options_.self, replicas, LivenessFor(segment));
  // The last copies of a sealed segment have too few witnesses, and a needless move loses nothing.
  const bool last_copies = segment.end && 2 * (witnesses.size() + 1) < replicas.some_of.size();
  const bool urgent = !HasCopies(segment.least_copies, segment.needs, target.policy);
  if (!cluster.overdue.empty() && !suspects.empty() && !last_copies && !urgent) {
    std::vector<Testimony> testimonies =
        co_await health_.Ask(std::move(witnesses), std::move(suspects), SIZE_MAX);
    // This node does not hear the suspect, and so has not learned that it is unusable.
    for (Testimony& each : testimonies) {
      if (segment.end) std::ranges::copy(each.unusable, std::back_inserter(each.silent));
    }
    LivenessOf confirmed =
        ConfirmedBy(options_.self, replicas, LivenessFor(segment), std::move(testimonies));
    std::erase_if(cluster.overdue, [&](const auto& entry) {
      return IsDoubtful(liveness_(entry.first)) && confirmed(entry.first) == Liveness::kAlive;
    });
  }
  if (cluster.in_service) {
    StatusOr<std::vector<NodeId>> told = co_await options_.spares();
    cluster.in_service.reset();
    if (told.ok()) cluster.in_service = *told;
    cluster.spread = loglets::SpreadOf(log->name(), minded_.size());
    // A swap would leave such a spare out, and the next look would ask for the same swap.
    for (const NodeId node : told.value_or(std::vector<NodeId>())) {
      if (health_.IsAway(node)) cluster.away.push_back(node);
    }
  }
  if (factory_.services().full_nodes && (cluster.in_service || !segment.end)) {
    std::vector<NodeId> nodes = cluster.in_service.value_or(LivingReplicas(replicas, liveness_));
    cluster.full = co_await factory_.services().full_nodes(std::move(nodes));
  }
  co_return stopping_ ? Verdict() : Reconcile(target, segment, cluster);
}

// ---- the active segment ----

Task<Duration> Repairer::RepairActive(Minded* minded) {
  std::shared_ptr<const Chain> chain = minded->log->known_chain();
  if (const auto before = std::exchange(minded->chain, chain))
    RememberTrimmed(*before, *chain, &minded->trimmed);
  Tracked& active = minded->active;
  if (active.state.index != chain->last().index) minded->due.reset();
  Track(*minded->log, *chain, chain->last(), &active);
  const loglets::Needs& needs = active.state.needs;
  if (needs.some_of.empty()) {
    minded->active_faults = {};
    co_return Calm(kCalmLook);
  }
  if ((active.corrupt_here || InCharge(active.state)) && surveys_ < kSurveysAtOnce &&
      Now() >= active.survey_at) {
    co_await Survey(minded->log, chain->last(), &active);
    // Followers of an elected leader catch up by themselves and have no holes. They can only miss
    // a trim, or be corrupt.
    auto lost = [](const loglets::Inventory& each) {
      return each.state == loglets::Inventory::State::kLost;
    };
    if (ElectsItsLeader(needs)) std::erase_if(active.state.inventories, lost);
  }
  ClusterState cluster = NewClusterState();
  minded->absences.Note(needs, liveness_, Now());
  for (const loglets::NodeLife& life : minded->absences.Overdue(Now())) {
    cluster.overdue[life] = minded->absences.TimeAway(life, Now());
  }
  Target target = TargetOf(chain->policy(), needs);
  Verdict verdict = Reconcile(target, active.state, cluster);
  bool narrow = verdict.wants_nodes && cluster.overdue.empty();
  if (verdict.wants_nodes) {
    cluster.in_service = co_await LikelyInService();
    verdict = Reconcile(target, active.state, cluster);
  }
  std::erase_if(verdict.problems,
                [](const Problem& each) { return each.fault == Fault::kUnknown; });
  minded->active_faults = {};
  if (InCharge(active.state)) minded->active_faults.Add(verdict);

  // A loglet type may be unable to have the policy's write quorum. One attempt shows that.
  bool futile = verdict.step && verdict.step->cause == Fault::kLowQuorum &&
                chain->last().made.reason.starts_with(verdict.step->reason);
  auto impaired = [this](NodeId node) { return !health_.ImpairmentOf(node).empty(); };
  if (verdict.step && needs.min_in_sync > 0 && std::ranges::any_of(verdict.step->nodes, impaired))
    futile = true;
  // Only members grow an in-sync set, because a restarted node forgets the trimmed failovers.
  if (verdict.step && needs.min_in_sync > 0 && verdict.step->cause == Fault::kTooFew &&
      std::ranges::count(needs.some_of, options_.self, &loglets::NodeLife::node) == 0)
    futile = true;
  if (!verdict.step || futile) {
    minded->due.reset();
  } else {
    Fault cause = verdict.step->cause;
    if (!minded->due || minded->due->first != cause) minded->due.emplace(cause, Now());
    // A node that keeps failing or lagging must not cause a swap each time.
    Duration grace(0);
    if (cause == Fault::kLowQuorum || cause == Fault::kZone) grace = options_.replace_after;
    if (needs.min_in_sync > 0)
      grace = PatienceToGrow(*chain, options_.replace_after, env_.WallNow(), minded->trimmed);
    if (cause == Fault::kIncomplete) {
      grace = active.corrupt_here ? options_.replace_after
                                  : PatienceToRepair(*chain, options_.rehome_after, env_.WallNow(),
                                                     minded->trimmed);
    }
    // An in-sync set at its minimum can drop a full member only once it has grown.
    if (cause == Fault::kTooFew && needs.some_of.size() == needs.min_in_sync &&
        InCharge(active.state) && factory_.services().full_nodes) {
      std::vector<NodeId> members = LivingReplicas(needs, liveness_);
      const std::vector<NodeId> full = co_await factory_.services().full_nodes(std::move(members));
      if (!full.empty()) grace = Duration(0);
    }
    bool due = Now() >= minded->due->second + grace && Now() >= active.rest_until;
    if (due) co_await SwapInTurn(minded, target, cluster);
  }
  if (verdict.problems.empty()) co_return Calm(narrow ? 2 * kTroubledLook : kCalmLook);
  co_return Troubled(std::clamp(options_.replace_after, kShortestLook, kTroubledLook));
}

Task<void> Repairer::SwapInTurn(Minded* minded, Target target, ClusterState cluster) {
  using loglets::LogBudget;
  Tracked& active = minded->active;
  active.rest_until = Now() + kTroubledLook;
  // The first of the living replicas acts; the others find it done.
  Duration turn = TurnOf(options_.self, active.state.needs, liveness_, factory_.round_trip());
  const uint64_t rank = turn == Duration(0)
                            ? uint64_t{LogBudget::kRepair}
                            : LogBudget::kSecondRepair + env_.RandomBelow(LogBudget::kShuffled);
  if (minded->due->first == Fault::kTooFew) turn += kOperatorsTurn;
  Status waited = co_await stop_.Wait(Now() + turn);
  if (absl::IsCancelled(waited) || stopping_) co_return;
  async::WorkQueue& queue = *factory_.budget(env_.scheduler()).recoveries;
  const uint64_t ticket = co_await queue.Enter(minded->log->name(), rank);
  if (!stopping_ && minded->log->known_chain()->last().index == active.state.index)
    co_await Swap(minded, std::move(target), std::move(cluster));
  queue.Leave(ticket);
}

Task<void> Repairer::Swap(Minded* minded, Target target, ClusterState cluster) {
  SharedLog* log = minded->log;
  Tracked& active = minded->active;
  Verdict verdict = co_await Confirm(log, std::move(target), active.state, std::move(cluster));
  bool same = verdict.step && verdict.step->cause == minded->due->first;
  if (!same || log->known_chain()->last().index != active.state.index) co_return;
  ReconfigureRequest request;
  request.placement.nodes = verdict.step->nodes;
  request.reason = verdict.step->reason;
  request.replaces = active.state.index;
  request.repair = verdict.step->cause != Fault::kIncomplete;
  request.allow_fewer_copies = true;  // the policy decides
  request.after_failure = !verdict.step->gone.empty();
  Status swapped = co_await log->Reconfigure(std::move(request));
  if (absl::IsAborted(swapped)) co_return;  // somebody else did
  if (swapped.ok() && !verdict.step->gone.empty()) ++replacements_;
  if (!swapped.ok()) active.rest_until = Now() + 2 * kTroubledLook;
  Report(log, swapped.ok() ? verdict.step->reason : "cannot repair the open segment", swapped);
}

}  // namespace vlog::virtuallog

#include "virtuallog/repairer.h"

#include <algorithm>
#include <utility>

#include "async/task_group.h"
#include "base/backoff.h"

namespace vlog::virtuallog {
namespace {

// The times between looks at an active segment: without a problem, with one, and at the least.
constexpr Duration kCalmLook = std::chrono::seconds(10);
constexpr Duration kTroubledLook = std::chrono::seconds(1);
constexpr Duration kShortestLook = std::chrono::milliseconds(100);
// Sealed segments without a problem are looked at this many times less often.
constexpr int kCalmFactor = 5;
// An operator who has just added a node also adds its replicas, and goes first.
constexpr Duration kOperatorsTurn = std::chrono::milliseconds(500);
// The pause after a step on a sealed segment doubles while its problem remains.
constexpr Duration kShortestRest = std::chrono::seconds(10);
constexpr Duration kLongestRest = std::chrono::minutes(10);
// Reads find corruption at any time, so inventories are taken again even without a node event.
constexpr Duration kSurveyEvery = std::chrono::minutes(10);
constexpr size_t kSurveysAtOnce = 8;    // of all logs
constexpr size_t kSurveysPerLook = 64;  // of one log

void CountFaults(const Verdict& verdict, FaultCounts* counts) {
  std::set<Fault> faults;
  for (const Problem& problem : verdict.problems) faults.insert(problem.fault);
  for (Fault fault : faults) ++(*counts)[static_cast<size_t>(fault)];
}

}  // namespace

Repairer::Repairer(env::Env& env, loglets::LogletFactory& factory, NodeHealth& health,
                   RepairerOptions options)
    : env_(env),
      factory_(factory),
      health_(health),
      options_(std::move(options)),
      liveness_([this](const loglets::NodeLife& life) { return health_.Of(life); }),
      stop_(env.scheduler()) {}

void Repairer::Stop() {
  stopping_ = true;
  stop_.NotifyAll();
}

FaultCounts Repairer::faults() const {
  FaultCounts sum = {};
  for (const Minded* minded : minded_) {
    for (size_t i = 0; i < sum.size(); ++i) {
      sum[i] += minded->active_faults[i] + minded->sealed_faults[i];
    }
  }
  return sum;
}

void Repairer::Report(SharedLog* log, const std::string& what, const Status& status) const {
  if (options_.report && !stopping_) options_.report(log->name(), what, status);
}

Task<void> Repairer::Mind(SharedLog* log, std::shared_ptr<LogNews> news) {
  Minded minded(log, options_.replace_after);
  minded_.insert(&minded);
  async::TaskGroup sealed(env_.scheduler());
  sealed.Spawn(MindSealed(&minded, news));
  while (!stopping_ && !log->deleted()) {
    uint64_t seen = news->count;
    Duration pause = co_await RepairActive(&minded);
    if (news->count != seen || stopping_) continue;
    Status waited = co_await news->told.Wait(Now() + pause);
    if (absl::IsCancelled(waited)) break;
  }
  co_await sealed.Join();
  minded_.erase(&minded);
}

Task<void> Repairer::MindSealed(Minded* minded, std::shared_ptr<LogNews> news) {
  Duration pause = Troubled(options_.look_every);
  while (!stopping_ && !minded->log->deleted()) {
    Instant until = Now() + pause;
    for (Status waited; waited.ok();) {
      waited = co_await news->told.Wait(until);
      if (absl::IsCancelled(waited) || stopping_ || minded->log->deleted()) co_return;
      if (waited.ok()) until = std::min(until, Now() + Troubled(kCalmFactor * options_.look_every));
    }
    pause = co_await RepairSealed(minded);
  }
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
bool Repairer::InCharge(const loglets::Needs& needs) const {
  if (needs.some_of.empty()) return false;
  std::vector<NodeId> living = LivingReplicas(needs, liveness_);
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
  bool corrupt = !corrupt_.empty() && corrupt_.contains({log.name(), segment.index});
  if (std::exchange(tracked->corrupt_here, corrupt) != corrupt) {
    tracked->survey_at = Now();
    state.inventories.clear();
  }
  if (std::exchange(tracked->epoch, epoch_) == epoch_) return;
  tracked->survey_at = std::min(tracked->survey_at, Now() + options_.replace_after);
}

Task<void> Repairer::Survey(SharedLog* log, Segment segment, Tracked* tracked) {
  StatusOr<loglets::LogletKind*> kind = factory_.KindOf(segment.made);
  if (!kind.ok()) co_return;
  LogletId id{log->name(), segment.index, segment.made.id};
  std::vector<NodeId> nodes = LivingReplicas(tracked->state.needs, liveness_);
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
  if (!cluster.overdue.empty() && !suspects.empty()) {
    std::vector<NodeId> witnesses = WitnessesOf(options_.self, replicas, liveness_);
    std::vector<Testimony> testimonies =
        co_await health_.Ask(std::move(witnesses), std::move(suspects), SIZE_MAX);
    LivenessOf confirmed = ConfirmedBy(options_.self, replicas, liveness_, std::move(testimonies));
    std::erase_if(cluster.overdue, [&confirmed](const auto& entry) {
      return confirmed(entry.first) == Liveness::kAlive;
    });
  }
  if (cluster.in_service) {
    StatusOr<std::vector<NodeId>> told = co_await options_.spares();
    cluster.in_service.reset();
    if (told.ok()) cluster.in_service = *told;
    cluster.spread = loglets::SpreadOf(log->name(), minded_.size());
    if (told.ok() && factory_.services().full_nodes)
      cluster.full = co_await factory_.services().full_nodes(*std::move(told));
  }
  co_return stopping_ ? Verdict() : Reconcile(target, segment, cluster);
}

// ---- the active segment ----

Task<Duration> Repairer::RepairActive(Minded* minded) {
  std::shared_ptr<const Chain> chain = minded->log->known_chain();
  Tracked& active = minded->active;
  if (active.state.index != chain->last().index) minded->due.reset();
  Track(*minded->log, *chain, chain->last(), &active);
  const loglets::Needs& needs = active.state.needs;
  if (needs.some_of.empty()) {
    minded->active_faults = {};
    co_return Calm(kCalmLook);
  }
  if ((active.corrupt_here || InCharge(needs)) && surveys_ < kSurveysAtOnce &&
      Now() >= active.survey_at) {
    co_await Survey(minded->log, chain->last(), &active);
    // Followers of an elected leader catch up by themselves and have no holes. They can only miss
    // a trim, or be corrupt.
    auto intact = [](const loglets::Inventory& each) { return !each.corrupt_at; };
    if (ElectsItsLeader(needs)) std::erase_if(active.state.inventories, intact);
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
  if (InCharge(needs)) CountFaults(verdict, &minded->active_faults);

  // A loglet type may be unable to have the policy's write quorum. One attempt shows that.
  bool futile = verdict.step && verdict.step->cause == Fault::kLowQuorum &&
                verdict.step->reason == chain->last().made.reason;
  auto impaired = [this](NodeId node) { return !health_.ImpairmentOf(node).empty(); };
  if (verdict.step && needs.min_in_sync > 0 && std::ranges::any_of(verdict.step->nodes, impaired))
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
      grace = PatienceToGrow(*chain, options_.replace_after, env_.WallNow());
    if (cause == Fault::kIncomplete) {
      grace = active.corrupt_here ? options_.replace_after : options_.rehome_after;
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
  Status swapped = co_await log->Reconfigure(std::move(request));
  if (absl::IsAborted(swapped)) co_return;  // somebody else did
  if (swapped.ok() && !verdict.step->gone.empty()) ++replacements_;
  if (!swapped.ok()) active.rest_until = Now() + 2 * kTroubledLook;
  Report(log, swapped.ok() ? verdict.step->reason : "cannot repair the open segment", swapped);
}

// ---- sealed segments ----

ClusterState Repairer::TrackSealed(const Chain& chain, Minded* minded) {
  std::erase_if(minded->sealed, [&chain](const auto& entry) {
    return entry.first < chain.segments().front().index;
  });
  std::map<loglets::NodeLife, Instant> away;
  for (const Segment& segment : chain.segments()) {
    if (segment.index == chain.last().index) break;
    Tracked& tracked = minded->sealed[segment.index];
    Track(*minded->log, chain, segment, &tracked);
    for (const loglets::NodeLife& life : tracked.state.needs.some_of) {
      if (liveness_(life) == Liveness::kAlive) continue;
      auto known = minded->away_since.find(life);
      away.emplace(life, known == minded->away_since.end() ? Now() : known->second);
    }
  }
  minded->away_since = std::move(away);
  ClusterState cluster = NewClusterState();
  for (const auto& [life, since] : minded->away_since) {
    if (Now() - since >= options_.rehome_after) cluster.overdue[life] = Now() - since;
  }
  return cluster;
}

Task<Duration> Repairer::RepairSealed(Minded* minded) {
  std::shared_ptr<const Chain> chain = minded->log->known_chain();
  ClusterState cluster = TrackSealed(*chain, minded);
  Target target = TargetOf(chain->policy(), NeedsOf(chain->last()));
  FaultCounts faults = {};
  Tracked* first = nullptr;
  size_t fewest = 0;
  size_t surveyed = 0;
  bool calm = minded->away_since.empty();
  for (auto& [index, tracked] : minded->sealed) {
    if (stopping_) co_return options_.look_every;
    bool in_charge = InCharge(tracked.state.needs);
    if (!in_charge && !tracked.corrupt_here) continue;
    bool stale = Now() >= tracked.survey_at;
    if (stale && surveyed < kSurveysPerLook && surveys_ < kSurveysAtOnce) {
      ++surveyed;
      co_await Survey(minded->log, *chain->Find(index), &tracked);
    }
    Verdict verdict = Reconcile(target, tracked.state, cluster);
    if (verdict.wants_nodes) {
      cluster.in_service = co_await LikelyInService();
      verdict = Reconcile(target, tracked.state, cluster);
    }
    if (in_charge) CountFaults(verdict, &faults);
    calm = calm && !stale && !verdict.step;
    if (verdict.problems.empty()) tracked.rest = Duration(0);
    bool due = verdict.step && Now() >= tracked.rest_until;
    if (!due || (first != nullptr && verdict.living >= fewest)) continue;
    first = &tracked;
    fewest = verdict.living;
  }
  minded->sealed_faults = faults;
  if (first == nullptr || copying_)
    co_return calm ? Calm(kCalmFactor * options_.look_every) : Troubled(options_.look_every);
  copying_ = true;
  Verdict verdict = co_await Confirm(minded->log, target, first->state, cluster);
  if (verdict.step) co_await Rehome(minded->log, *verdict.step, first);
  copying_ = false;
  first->rest = Backoff{kShortestRest, kLongestRest}.Following(first->rest);
  first->rest_until = Now() + first->rest;
  co_return std::min(options_.look_every, kShortestLook);
}

Task<void> Repairer::Rehome(SharedLog* log, Step step, Tracked* tracked) {
  RehomeOrder order;
  order.segment = tracked->state.index;
  order.reason = step.reason;
  order.replace_silent = !step.gone.empty();
  order.grow = step.cause == Fault::kTooFew || step.cause == Fault::kZone;
  order.give_up = [this] { return stopping_; };
  StatusOr<RehomeReport> report = co_await log->Rehome(std::move(order));
  tracked->survey_at = Now();
  // Somebody else did it, or it cannot be done by anybody.
  bool nothing = absl::IsAborted(report.status()) || absl::IsUnimplemented(report.status()) ||
                 absl::IsCancelled(report.status());
  if (nothing) co_return;
  std::string segment = absl::StrCat("segment ", tracked->state.index.value());
  if (!report.ok()) {
    Report(log, "cannot move " + segment, report.status());
  } else if (report->changed || report->bytes > 0) {
    Report(log,
           absl::StrCat("moved ", segment, ": ", step.reason, report->what.empty() ? "" : ": ",
                        report->what, "; ", report->bytes, " bytes copied"),
           absl::OkStatus());
  }
}

}  // namespace vlog::virtuallog

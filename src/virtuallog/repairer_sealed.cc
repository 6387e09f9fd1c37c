// The Repairer's work on sealed segments.
#include <algorithm>
#include <utility>

#include "async/task_group.h"
#include "base/backoff.h"
#include "loglets/move_session.h"
#include "virtuallog/repairer.h"

namespace vlog::virtuallog {
namespace {

// Sealed segments without a problem are looked at this many times less often.
constexpr int kCalmFactor = 5;
constexpr Duration kLongestRest = std::chrono::minutes(10);
// Between two attempts at a segment with hidden records; a node's return ends the pause.
constexpr Backoff kUrgentRest{std::chrono::milliseconds(200), std::chrono::seconds(10)};
constexpr size_t kSurveysPerLook = 64;  // of one log

// Whether the node that others take to be in charge of the segment may be cut off from this one, in
// either direction.
bool MayBeOverlooked(const RepairerOptions& options, const loglets::Needs& needs,
                     const ClusterState& cluster) {
  const std::vector<NodeId> living = LivingReplicas(needs, cluster.liveness);
  if (std::ranges::count(living, options.self) == 0) return false;
  const NodeId in_charge = std::ranges::min(living);
  return (options.unreached_by && options.unreached_by(in_charge)) ||
         std::ranges::any_of(needs.some_of, [&](const loglets::NodeLife& life) {
           return cluster.overdue.contains(life) && life.node < in_charge;
         });
}

bool IsIncomplete(NodeId node, const Verdict& verdict) {
  return std::ranges::any_of(verdict.problems, [node](const Problem& each) {
    return each.fault == Fault::kIncomplete && each.node == node;
  });
}

}  // namespace

bool Repairer::HidesRecords(const Chain& chain) const {
  return std::ranges::any_of(chain.segments(), [&](const Segment& each) {
    return each.least_copies > 0 && !HasCopies(each.least_copies, NeedsOf(each), chain.policy());
  });
}

Task<void> Repairer::MindSealed(Minded* minded, async::TaskGroup* steps) {
  LogNews& news = *minded->news;
  Duration pause = Troubled(options_.look_every);
  for (uint64_t seen = news.count; !stopping_ && !minded->log->deleted();) {
    Instant until = EndOf(pause);
    for (Status waited; waited.ok();) {
      if (std::exchange(seen, news.count) != news.count &&
          HidesRecords(*minded->log->known_chain()))
        break;
      waited = co_await news.told.Wait(until);
      if (absl::IsCancelled(waited) || stopping_ || minded->log->deleted()) co_return;
      if (waited.ok()) until = std::min(until, Now() + Troubled(kCalmFactor * options_.look_every));
    }
    pause = co_await RepairSealed(minded, steps);
  }
}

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
      if (usable_(life) == Liveness::kAlive) continue;
      auto known = minded->away_since.find(life);
      away.emplace(life, known == minded->away_since.end() ? Now() : known->second);
    }
  }
  minded->away_since = std::move(away);
  ClusterState cluster = NewClusterState();
  cluster.liveness = usable_;
  for (const auto& [life, since] : minded->away_since) {
    if (Now() - since >= options_.rehome_after) cluster.overdue[life] = Now() - since;
  }
  return cluster;
}

Task<Duration> Repairer::RepairSealed(Minded* minded, async::TaskGroup* steps) {
  std::shared_ptr<const Chain> chain = minded->log->known_chain();
  ClusterState cluster = TrackSealed(*chain, minded);
  Target target = TargetOf(chain->policy(), NeedsOf(chain->last()));
  Tally faults;
  std::multimap<size_t, Tracked*> due;  // by the number of living replicas
  size_t surveyed = 0;
  bool calm = minded->away_since.empty();
  Duration soonest = Duration::max();  // of the next urgent attempts
  for (auto& [index, tracked] : minded->sealed) {
    if (stopping_) co_return options_.look_every;
    bool in_charge = InCharge(tracked.state);
    const bool minds = in_charge || tracked.corrupt_here;
    if (!minds && !MayBeOverlooked(options_, tracked.state.needs, cluster)) continue;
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
    if (in_charge) faults.Add(verdict);
    if (!minds && !tracked.hides && !IsIncomplete(options_.self, verdict)) verdict.step.reset();
    calm = calm && !stale && !verdict.step && !tracked.hides;
    if (tracked.hides && Now() < tracked.rest_until)
      soonest = std::min(soonest, tracked.rest_until - Now());
    if (verdict.problems.empty()) tracked.rest = Duration(0);
    if (verdict.step && Now() >= tracked.rest_until && !minded->moving.contains(index))
      due.emplace(verdict.living, &tracked);
  }
  minded->sealed_faults = faults;
  Duration pause = calm ? Calm(kCalmFactor * options_.look_every) : Troubled(options_.look_every);
  for (const auto& [living, tracked] : due) {
    size_t& running = steps_[tracked->hides ? 1 : 0];
    if (running >= loglets::kMovesAtOnce) continue;
    ++running;
    minded->moving.insert(tracked->state.index);
    steps->Spawn(TakeStep(minded, target, cluster, tracked->state, tracked->hides));
    pause = std::min(options_.look_every, kShortestLook);
  }
  co_return std::min(pause, soonest);
}

Task<void> Repairer::TakeStep(Minded* minded, Target target, ClusterState cluster,
                              SegmentState segment, bool urgent) {
  const Instant began = Now();
  const uint64_t epoch = epoch_;
  const SegmentIndex index = segment.index;
  const bool first_try =
      minded->sealed.contains(index) && minded->sealed.at(index).rest == Duration(0);
  const Verdict verdict =
      co_await Confirm(minded->log, std::move(target), std::move(segment), std::move(cluster));
  Status moved;
  if (verdict.step) moved = co_await Rehome(minded->log, *verdict.step, index, first_try);
  --steps_[urgent ? 1 : 0];
  minded->moving.erase(index);
  if (!minded->sealed.contains(index)) co_return;
  Tracked& tracked = minded->sealed.at(index);
  if (urgent) {
    // A move that lacks the only copy has copied all the rest in vain, so it is repeated rarely.
    const Backoff backoff{kUrgentRest.first,
                          absl::IsDataLoss(moved) ? kLongestRest : kUrgentRest.longest};
    tracked.rest = epoch == epoch_ ? backoff.Following(tracked.rest) : Duration(0);
    tracked.rest_until = Now() + tracked.rest;
    minded->news->Tell();
    co_return;
  }
  if (verdict.step) tracked.survey_at = Now();
  tracked.rest = Backoff{kShortestRest, kLongestRest}.Following(tracked.rest);
  // A long move that an outage has ended is continued while its target still has the records.
  const Instant since = absl::IsUnavailable(moved) ? began : Now();
  tracked.rest_until = std::max(since + tracked.rest, Now() + kShortestRest);
}

Task<Status> Repairer::Rehome(SharedLog* log, Step step, SegmentIndex index, bool first_try) {
  RehomeOrder order;
  order.segment = index;
  order.reason = step.reason;
  order.replace_silent = !step.gone.empty();
  order.grow = step.cause == Fault::kTooFew || step.cause == Fault::kZone;
  order.urgent = step.urgent;
  order.checks_room = !step.urgent || !step.gone.empty() || !first_try;
  // A replica that returns lacks only the last records, whereas a spare node needs them all.
  order.give_up = [this, awaited = step.urgent ? step.gone : std::vector<loglets::NodeLife>()] {
    const auto is_back = [this](const loglets::NodeLife& life) {
      return usable_(life) == Liveness::kAlive;
    };
    return stopping_ || std::ranges::any_of(awaited, is_back);
  };
  StatusOr<RehomeReport> report = co_await log->Rehome(std::move(order));
  // Somebody else did it, or it cannot be done by anybody.
  bool nothing = absl::IsAborted(report.status()) || absl::IsUnimplemented(report.status()) ||
                 absl::IsCancelled(report.status());
  if (nothing) co_return report.status();
  std::string segment = absl::StrCat("segment ", index.value());
  if (!report.ok()) {
    Report(log, "cannot move " + segment, report.status());
  } else if (report->changed || report->bytes > 0) {
    Report(log,
           absl::StrCat("moved ", segment, ": ", step.reason, report->what.empty() ? "" : ": ",
                        report->what, "; ", report->bytes, " bytes copied"),
           absl::OkStatus());
  }
  co_return report.status();
}

}  // namespace vlog::virtuallog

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

Task<void> Repairer::MindSealed(Minded* minded, std::shared_ptr<LogNews> news,
                                async::TaskGroup* steps) {
  Duration pause = Troubled(options_.look_every);
  while (!stopping_ && !minded->log->deleted()) {
    Instant until = EndOf(pause);
    for (Status waited; waited.ok();) {
      waited = co_await news->told.Wait(until);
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
    if (!minds && !IsIncomplete(options_.self, verdict)) verdict.step.reset();
    calm = calm && !stale && !verdict.step;
    if (verdict.problems.empty()) tracked.rest = Duration(0);
    if (verdict.step && Now() >= tracked.rest_until && !minded->moving.contains(index))
      due.emplace(verdict.living, &tracked);
  }
  minded->sealed_faults = faults;
  if (due.empty() || steps_ >= loglets::kMovesAtOnce)
    co_return calm ? Calm(kCalmFactor * options_.look_every) : Troubled(options_.look_every);
  for (const auto& [living, tracked] : due) {
    if (steps_ >= loglets::kMovesAtOnce) break;
    ++steps_;
    minded->moving.insert(tracked->state.index);
    steps->Spawn(TakeStep(minded, target, cluster, tracked->state));
  }
  co_return std::min(options_.look_every, kShortestLook);
}

Task<void> Repairer::TakeStep(Minded* minded, Target target, ClusterState cluster,
                              SegmentState segment) {
  const Instant began = Now();
  const SegmentIndex index = segment.index;
  const Verdict verdict =
      co_await Confirm(minded->log, std::move(target), std::move(segment), std::move(cluster));
  Status moved;
  if (verdict.step) moved = co_await Rehome(minded->log, *verdict.step, index);
  --steps_;
  minded->moving.erase(index);
  if (!minded->sealed.contains(index)) co_return;
  Tracked& tracked = minded->sealed.at(index);
  if (verdict.step) tracked.survey_at = Now();
  tracked.rest = Backoff{kShortestRest, kLongestRest}.Following(tracked.rest);
  // A long move that an outage has ended is continued while its target still has the records.
  const Instant since = absl::IsUnavailable(moved) ? began : Now();
  tracked.rest_until = std::max(since + tracked.rest, Now() + kShortestRest);
}

Task<Status> Repairer::Rehome(SharedLog* log, Step step, SegmentIndex index) {
  RehomeOrder order;
  order.segment = index;
  order.reason = step.reason;
  order.replace_silent = !step.gone.empty();
  order.grow = step.cause == Fault::kTooFew || step.cause == Fault::kZone;
  order.give_up = [this] { return stopping_; };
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

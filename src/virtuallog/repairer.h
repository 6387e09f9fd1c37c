// Runs the reconciler's steps for the logs that a monitor watches. It never delays a failover.
//
// Of a segment's replicas, the one on the lowest living node acts and counts the problems. Safety
// does not depend on that: every step ends in a compare-and-set of the chain.
#ifndef VLOG_VIRTUALLOG_REPAIRER_H_
#define VLOG_VIRTUALLOG_REPAIRER_H_

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "async/event.h"
#include "virtuallog/reconciler_core.h"
#include "virtuallog/shared_log.h"

namespace vlog::virtuallog {

// As in MonitorOptions.
struct RepairerOptions {
  NodeId self;
  Duration replace_after{};
  Duration rehome_after{};
  Duration look_every{};  // at sealed segments, while one has a problem
  loglets::NodesInService spares = {};
  std::function<void(const std::string& log, const std::string& what, const Status&)> report;
  const loglets::Zones* zones = nullptr;
  std::function<bool(NodeId)> unreached_by = {};
};

// A log's chain changed, or the liveness of any node.
struct LogNews {
  explicit LogNews(async::Scheduler& scheduler) : told(scheduler) {}
  void Tell() {
    ++count;
    told.NotifyAll();
  }

  uint64_t count = 0;
  bool dozing = false;     // it has something to do, but leaves it for later unless a client waits
  double chain_share = 0;  // of its limit

  async::Event told;
};

// Segments, with the names of their logs.
using SegmentSet = std::set<std::pair<std::string, SegmentIndex>>;

// The number of segments with each fault.
using FaultCounts = std::array<uint64_t, kFaultNames.size()>;

// Thread rule: the Env's executor. Factory and health outlive it.
class Repairer {
 public:
  Repairer(env::Env& env, loglets::LogletFactory& factory, NodeHealth& health,
           RepairerOptions options);

  // Looks after one log until it is deleted or Stop() is called; `news` must be told of both.
  Task<void> Mind(SharedLog* log, std::shared_ptr<LogNews> news);
  void Stop();
  // A node may have restarted or missed records, so inventories are taken again.
  void NoteLivenessChange() { ++epoch_; }
  // The segments whose replica on this node is corrupt. It repairs those itself, because the node
  // in charge hears of them only at its next survey.
  void SetCorrupt(SegmentSet segments) { corrupt_ = std::move(segments); }

  uint64_t replacements() const { return replacements_; }
  FaultCounts faults() const;
  uint64_t under_replicated_bytes() const;
  // Pauses between the looks at one log, lengthened so that a node makes about 100 looks a second
  // at all logs without a problem, and 500 at the others.
  Duration Calm(Duration pause) const { return Spread(pause, std::chrono::milliseconds(10)); }
  // The end of a pause between two looks at a log. Long pauses of all logs end on shared ticks.
  [[nodiscard]] Instant EndOf(Duration pause) const;
  Duration Troubled(Duration pause) const { return Spread(pause, std::chrono::milliseconds(2)); }

 private:
  static constexpr Duration kShortestLook = std::chrono::milliseconds(100);
  // The pause after a step on a sealed segment doubles while its problem remains.
  static constexpr Duration kShortestRest = std::chrono::seconds(10);
  static constexpr size_t kSurveysAtOnce = 8;  // of all logs

  struct Tally {
    void Add(const Verdict& verdict);

    FaultCounts faults = {};
    uint64_t under_replicated_bytes = 0;
  };
  struct Tracked {
    ProposalId id;
    std::string params;  // that `state` was made from
    SegmentState state;
    uint64_t epoch = 0;  // when the next survey was scheduled
    Instant survey_at;
    Instant rest_until;  // after a step
    Duration rest{0};
    bool corrupt_here = false;
    bool hides = false;     // HasCopies() is false
    Duration trim_rest{0};  // until the survey that follows a repeated trim
    Offset released;        // the trim point that the parts of a sealed segment were given
  };
  struct Minded {
    Minded(SharedLog* log, Duration replace_after) : log(log), absences(replace_after) {}

    SharedLog* log;
    std::shared_ptr<LogNews> news;
    std::map<SegmentIndex, Tracked> sealed;
    std::set<SegmentIndex> moving;                    // a step on them is in progress
    std::map<loglets::NodeLife, Instant> away_since;  // replicas of sealed segments
    Tally sealed_faults;
    Tracked active;
    Absences absences;                             // replicas of the active segment
    std::optional<std::pair<Fault, Instant>> due;  // the cause of its step, and since when
    Tally active_faults;
    std::shared_ptr<const Chain> chain;  // at the last look at the active segment
    std::vector<Segment> trimmed;        // see RememberTrimmed()
  };

  Duration Spread(Duration pause, Duration per_log) const {
    const Duration all = per_log * static_cast<int64_t>(minded_.size());
    return all <= pause ? pause : Jittered(all, env_.RandomId());
  }
  loglets::Needs NeedsOf(const Segment& segment) const;
  // With the liveness and the zones of the nodes.
  ClusterState NewClusterState() const;
  // For a sealed segment, a node that is up but unusable counts as away.
  const LivenessOf& LivenessFor(const SegmentState& segment) const {
    return segment.end ? usable_ : liveness_;
  }
  bool InCharge(const SegmentState& segment) const;
  // Brings `tracked` up to date with the chain.
  void Track(const SharedLog& log, const Chain& chain, const Segment& segment, Tracked* tracked);
  Task<void> Survey(SharedLog* log, Segment segment, Tracked* tracked);
  // From a cache that all logs share; none if the metastore does not answer.
  Task<std::optional<std::vector<NodeId>>> LikelyInService();
  // The verdict just before a step: with the current members, and only with absences that other
  // nodes confirm.
  Task<Verdict> Confirm(const SharedLog* log, Target target, SegmentState segment,
                        ClusterState cluster);

  // Each returns the time until the next look.
  Task<Duration> RepairActive(Minded* minded);
  Task<Duration> RepairSealed(Minded* minded, async::TaskGroup* steps);
  Task<void> MindSealed(Minded* minded, async::TaskGroup* steps);
  bool HidesRecords(const Chain& chain) const;
  ClusterState TrackSealed(const Chain& chain, Minded* minded);
  Task<void> SwapInTurn(Minded* minded, Target target, ClusterState cluster);
  Task<void> Swap(Minded* minded, Target target, ClusterState cluster);
  Task<void> TakeStep(Minded* minded, Target target, ClusterState cluster, SegmentState segment,
                      bool urgent);
  Task<Status> Rehome(SharedLog* log, Step step, SegmentIndex index, bool first_try);
  void Report(SharedLog* log, const std::string& what, const Status& status) const;
  Instant Now() const { return env_.scheduler().Now(); }

  env::Env& env_;
  loglets::LogletFactory& factory_;
  NodeHealth& health_;
  const RepairerOptions options_;
  LivenessOf liveness_;
  LivenessOf usable_;
  std::set<const Minded*> minded_;
  SegmentSet corrupt_;
  std::optional<std::vector<NodeId>> in_service_;
  Instant in_service_until_;
  uint64_t epoch_ = 0;
  uint64_t replacements_ = 0;
  size_t surveys_ = 0;  // that are running
  // On sealed segments of all logs: ordinary ones and urgent ones, which do not wait for those.
  std::array<size_t, 2> steps_ = {};
  bool stopping_ = false;
  async::Event stop_;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_REPAIRER_H_

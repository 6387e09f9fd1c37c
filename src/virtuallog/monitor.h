// Watches over all logs of a metastore and lets another loglet follow where one can take no more
// appends, without being asked (protocols 4.4). Every node runs one; that they see different halves
// of the cluster costs time, never safety: the chain's compare-and-set picks who was right. A
// loglet that can go on is left to the Repairer, which restores its replicas.
#ifndef VLOG_VIRTUALLOG_MONITOR_H_
#define VLOG_VIRTUALLOG_MONITOR_H_

#include <functional>
#include <map>
#include <set>
#include <string>

#include "async/task_group.h"
#include "virtuallog/catch_up_watch.h"
#include "virtuallog/monitor_core.h"
#include "virtuallog/repairer.h"
#include "virtuallog/shared_log.h"

namespace vlog::virtuallog {

struct MonitorOptions {
  NodeId self;  // this node, for its turn among the monitors
  // New logs, where the metastore does not tell of them by itself, and those that are lost sight
  // of.
  Duration find_every = std::chrono::milliseconds(250);
  // At the latest, while something is amiss; and while nothing is. Whatever changes in between, a
  // node's liveness or the chain, is looked at when it does.
  Duration look_every = std::chrono::milliseconds(100);
  Duration calm_look_every = std::chrono::seconds(10);
  // After an attempt that failed; doubles up to the longest, with jitter.
  Duration min_backoff = std::chrono::milliseconds(100);
  Duration max_backoff = std::chrono::seconds(2);
  // A replica of the active segment is replaced once it has been away for so long and another node
  // can take its place (Absences).
  Duration replace_after = std::chrono::seconds(10);
  // A sealed segment's server that has been away for so long is replaced as well; its records are
  // copied. A segment with hidden records does not wait for that.
  Duration rehome_after = std::chrono::minutes(5);
  Duration rehome_look_every = std::chrono::seconds(1);
  // Who may take the place; null: nobody.
  loglets::NodesInService spares = {};
  // What it did, for the node's log, and what it could not do. May be null.
  std::function<void(const std::string& log, const std::string& what, const Status&)> report;
  // Is told of each version of a chain that has retention or an archive. May be null.
  std::function<void(const std::string& log)> kept = {};
  const loglets::Zones* zones = nullptr;  // outlives the monitor; null: there are none
  // This node leads the new segment `made`, which a failover has made or which follows one that
  // another node led. `from` is 0 if no node did, or if the chain does not say. May be null.
  std::function<void(const std::string& log, NodeId from, const Proposal& made)> leads = {};
  // Whether that node says that it cannot connect to this one. May be null.
  std::function<bool(NodeId)> unreached_by = {};
};

// Thread rule: the Env's executor. Metastore, factory and health outlive it; Stop() is awaited
// before it is destroyed.
class Monitor {
 public:
  Monitor(env::Env& env, metastore::Metastore& metastore, loglets::LogletFactory& factory,
          NodeHealth& health, MonitorOptions options);
  void Start() {
    tasks_.Spawn(FindLogs());
    tasks_.Spawn(TellHealth());
  }
  Task<void> Stop();

  // That this monitor brought about; what others did does not count.
  uint64_t fail_overs() const { return fail_overs_; }
  uint64_t replacements() const { return repairer_.replacements(); }
  // Of the segments that this node is in charge of.
  FaultCounts faults() const { return repairer_.faults(); }
  uint64_t under_replicated_bytes() const { return repairer_.under_replicated_bytes(); }
  // The largest share of its limit that a chain uses.
  double FullestChain() const;
  const CatchUpWatch& catch_up() const { return catch_up_; }
  void SetCorrupt(SegmentSet segments);
  // A client has asked about this log, so its failover goes before those of idle logs.
  void NoteAwaited(const std::string& log);
  // Logs that wait for their turn to be opened, failed over or repaired.
  size_t backlog() const { return queue_->waiting(); }

 private:
  // One log under watch.
  struct Watched {
    std::unique_ptr<SharedLog> log;
    std::shared_ptr<LogNews> news;
    // While nobody shares a suspicion: how long until the others are asked again; 0: none.
    Duration doubt{0};
    int failures = 0;  // of looks in a row

    // The last segment with an owner, and when it was first seen.
    std::optional<std::pair<SegmentIndex, Instant>> owned = {};
  };
  Task<void> FindLogs();
  // Waits until there may be new logs. False: nobody can tell, or it has been long.
  Task<bool> AwaitNames(Version* seen);
  // Wakes all logs when the liveness of a node has changed, and one when its chain has.
  Task<void> TellHealth();
  Task<void> WakeLogs();
  Task<void> TellChain(Watched* watched);
  Task<void> Watch(std::string log);
  Task<void> Mind(std::unique_ptr<SharedLog> opened, std::shared_ptr<LogNews> news);
  Task<Status> AwaitMade(std::string name);
  Task<void> LookOn(Watched* watched);
  // How long the next look may wait if nothing happens.
  Duration Calm(SharedLog* log) const;
  // One look at a log; OK if it fares well or was helped.
  Task<Status> LookAfter(Watched* watched);
  Task<Status> ReplaceImpaired(Watched* watched, loglets::Needs needs);
  // Fails over if the log servers no longer hear the client that owns the segment.
  Task<Status> WatchOwner(Watched* watched, Segment segment, loglets::Needs needs);
  // Waits for a place among the failovers of this node.
  Task<uint64_t> Enter(Watched* watched, loglets::Needs needs);
  Task<Status> FailOver(SharedLog* log, SegmentIndex broken, Diagnosis diagnosis);
  // Waits until the turn to act on `diagnosis`, with the pause that it is due; returns what is the
  // case then. Alive: there is nothing to do any more.
  Task<Diagnosis> AwaitTurn(Watched* watched, loglets::Needs needs, Diagnosis diagnosis);
  // Asks the others about a suspicion. Alive: they do not share it, and some time has passed.
  Task<Diagnosis> Confirm(Watched* watched, loglets::Needs needs, Diagnosis diagnosis);
  // Waits until `until`, or less long if the log's state becomes another one. What it is then.
  Task<Diagnosis> Linger(Watched* watched, loglets::Needs needs, Diagnosis diagnosis,
                         Instant until);
  StatusOr<loglets::Needs> NeedsOf(const Chain& chain) const;
  // Waits, but not beyond Stop().
  Task<void> Pause(Duration duration);

  env::Env& env_;
  metastore::Metastore& metastore_;
  loglets::LogletFactory& factory_;
  NodeHealth& health_;
  const MonitorOptions options_;
  LivenessOf liveness_;
  Repairer repairer_;
  CatchUpWatch catch_up_;
  const std::shared_ptr<async::WorkQueue> queue_;
  bool waking_ = false;
  uint64_t changes_ = 0;  // of liveness

  std::map<std::string, std::shared_ptr<LogNews>> watched_;  // by log
  std::set<std::string> absent_;  // of those: there is no such log, a new one is waited for
  uint64_t fail_overs_ = 0;
  bool stopping_ = false;
  async::Event stop_;
  async::TaskGroup tasks_;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_MONITOR_H_

// What can be seen of a run: appends, events, faults and the chain, each with its time. The judge,
// the coverage and the drawing are made from it.
#ifndef VLOG_SIM_RUNNER_OBSERVATIONS_H_
#define VLOG_SIM_RUNNER_OBSERVATIONS_H_

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "sim/measure/deliveries.h"
#include "sim/runner/run_report.h"
#include "sim/scenario/event.h"
#include "sim/world/history_recorder.h"

namespace vlog::testing {

struct SeenAppend {
  std::string host;
  Instant sent;
  std::optional<Instant> ended;
  std::optional<Lsn> at;  // if it was acknowledged
  // Where it stands in the history: what was written down before it, and before its end.
  uint64_t sent_line = 0;
  uint64_t ended_line = 0;
};

struct SeenSegment {
  virtuallog::Segment segment;
  Instant from;  // somebody knew of it
};

struct SeenEvent {
  Instant at;
  size_t number = 0;  // of the scenario's events
  scenario::Event event;
  uint64_t leader = 0;  // the node that the word `leader` in it stood for
};

struct SeenElection {
  Instant at;
  LogletId loglet;
  NodeId node;
};

class Observations {
 public:
  Observations(env::SimWorld& world, const HistoryRecorder& history)
      : world_(world), history_(history) {}

  // The run begins now; times before it do not count.
  void Start(const scenario::Scenario& scenario);
  // The scenario is over. Pauses that begin later do not count.
  void End();
  Instant start() const { return meter_.started(); }
  bool started() const { return started_; }

  // Returns the append's number.
  uint64_t OnAppend(const std::string& host);
  void OnAppended(uint64_t number, const StatusOr<Lsn>& result);
  // The process was killed: its other appends never end.
  void OnGone(const std::string& host) { open_.erase(host); }
  // An operation of a workload begins. See Served for the result.
  std::function<void(std::optional<Lsn> at)> OnOperation(const std::string& host);
  std::shared_ptr<measure::TimedCall> Time(scenario::Operation operation);
  // A tail check of a writer or reader has succeeded, or a write of a workload's client.
  void OnAnswer(const std::string& host) { answered_[host] = world_.now(); }
  Instant AnsweredAt(const std::string& host) { return answered_[host]; }
  void OnStaleRead() { ++stale_reads_; }
  void OnEvent(size_t number, const scenario::Event& event, uint64_t leader);
  void OnElected(const LogletId& loglet, NodeId node) {
    elections_.push_back({world_.now(), loglet, node});
  }
  void OnFault(const std::string& fault, bool during_swap);
  void OnChain(Version version, const virtuallog::Chain& chain);

  uint64_t acked() const { return acked_; }
  // When the newest acknowledged append was sent.
  Instant acked_sent_at() const { return acked_sent_at_; }
  // Above the writers' acknowledged records in the log that has this name in the history.
  Lsn& AckedEndOf(const std::string& log) { return acked_ends_[log]; }
  uint64_t stale_reads() const { return stale_reads_; }
  // Its events are numbered as events().
  measure::Meter& meter() { return meter_; }
  const measure::Meter& meter() const { return meter_; }
  measure::Deliveries& deliveries() { return deliveries_; }
  const std::vector<SeenAppend>& appends() const { return appends_; }
  const std::vector<SeenEvent>& events() const { return events_; }
  const std::vector<SeenElection>& elections() const { return elections_; }
  // By index.
  const std::map<SegmentIndex, SeenSegment>& segments() const { return segments_; }
  // Of workloads, from before the end.
  bool HasOpenOperations() const;
  bool HasOpenAppends() const;
  bool HasOpenAppends(const std::string& host) const {
    return open_.contains(host) && open_.at(host) > 0;
  }
  // Appends that failed or have an unknown outcome, and the status of the last one.
  uint64_t failed() const { return failed_; }
  const Status& last_failure() const { return last_failure_; }
  std::map<std::string, FaultCount> Faults() const;

 private:
  env::SimWorld& world_;
  const HistoryRecorder& history_;
  bool started_ = false;
  Instant end_ = Instant::Max();
  uint64_t acked_ = 0;
  Instant acked_sent_at_;
  std::map<std::string, Lsn> acked_ends_;
  uint64_t failed_ = 0;
  Status last_failure_;
  uint64_t stale_reads_ = 0;
  measure::Meter meter_;
  measure::Deliveries deliveries_{&meter_};
  std::vector<SeenAppend> appends_;
  std::map<std::string, uint64_t> open_;  // by host
  // Those of a killed client have expired.
  std::set<std::weak_ptr<measure::TimedCall>, std::owner_less<>> open_operations_;
  std::map<std::string, Instant> answered_;
  std::vector<SeenEvent> events_;
  std::vector<SeenElection> elections_;
  std::map<std::string, FaultCount> faults_;  // acked_after: how many were acknowledged before
  Version version_;
  std::map<SegmentIndex, SeenSegment> segments_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_OBSERVATIONS_H_

// The parts of one run of a scenario; see experiment.h.
#ifndef VLOG_SIM_RUNNER_EXPERIMENT_RUN_H_
#define VLOG_SIM_RUNNER_EXPERIMENT_RUN_H_

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "sim/runner/actions.h"
#include "sim/runner/availability.h"
#include "sim/runner/clients.h"
#include "sim/runner/experiment.h"
#include "sim/runner/faults.h"
#include "sim/runner/frame_tap.h"
#include "sim/runner/hardware.h"
#include "sim/runner/lasting_faults.h"
#include "sim/runner/leader.h"
#include "sim/runner/other_logs.h"
#include "sim/runner/progress_watch.h"
#include "sim/runner/rest_watch.h"
#include "sim/runner/run_inspector.h"
#include "sim/scenario/agenda.h"
#include "sim/workloads/log_workload.h"

namespace vlog::testing {

class Experiment {
 public:
  Experiment(const scenario::Scenario& scenario, uint64_t seed, const RunOptions& options);
  ~Experiment();
  // A seed that has drawn slow hardware and dense faults may get no append through. Its scenario is
  // then vacuous only if all seeds are.
  RunReport Run(bool may_be_vacuous);

 private:
  static constexpr Duration kStartLimit = std::chrono::minutes(1);
  static constexpr Duration kFinalLimit = std::chrono::minutes(5);
  static constexpr Duration kCatchUpLimit = std::chrono::hours(1);  // while it makes progress

  env::SimWorld& world() { return nodes_.world; }
  bool Fine() { return report_.ok() && history_.ok() && faults_.violation().ok(); }

  std::unique_ptr<LabClient> NewClient(const std::string& host, LabClient::Target target,
                                       env::PeerKind kind);
  // Null: the run has failed.
  std::unique_ptr<LabClient> Connect(const std::string& host, const std::string& log,
                                     const std::string& rule);
  // Fails the run under `rule` unless the task succeeds.
  bool Await(LabClient& client, Task<Status> task, const std::string& rule,
             Duration limit = kFinalLimit);
  bool AllKnow(uint64_t node);
  void StopClients();

  // ---- before the start ----

  bool Begin();
  WorkloadContext ContextOf(const scenario::Run& run);
  bool SetUpLogs();
  bool Fail(const std::string& rule, const std::string& why);
  // Steps the world, with all that comes after each step, until then.
  bool RunUntil(std::function<bool()> done, Duration limit = kStartLimit);
  bool Step();

  // ---- from the start to the end ----

  Actions NewActions();
  void Play();
  void JudgeAvailability();
  // Whether it runs and reaches all nodes.
  bool IsClientWell(uint32_t number);
  // Whether a writer waits, and the nodes that its appends need are well.
  bool MayAppend();
  bool MayServe(CallType type, const virtuallog::Chain& chain, Lsn position);
  void JudgeCalls();
  void JudgeProtocolErrors();
  // How things stood when a swap was due.
  struct SwapStart {
    scenario::Place place;
    std::string reason;
    virtuallog::Segment last;
    NodeId leader;
  };
  void JudgePlacement(const SwapStart& start);
  // A message has come to where some event waits for one like it.
  void OnFrame(const trace::SeenFrame& frame);
  void Happen(size_t number, uint64_t occurrence, Actions& actions);
  Duration Elapsed() { return seen_.started() ? world().now() - seen_.start() : Duration(0); }
  void AddToTimeline(const std::string& event);
  const std::vector<SwapRun>& Swaps() const;
  Roles RolesNow();
  // The newest chain that any client knows.
  void LookAtChains();

  // ---- while faults last; in experiment_lasting.cc ----

  using Chains = std::map<std::string, std::shared_ptr<const virtuallog::Chain>>;  // by log
  Chains NewestChains() const;
  bool CanServeUnder(const LastingFaults& lasting) const;
  void Outlast();
  [[nodiscard]] bool WaitsForFaultyNode(const LastingFaults& lasting, const std::string& log) const;
  void JudgeLasting(const LastingFaults& lasting, std::map<std::string, SegmentIndex> before,
                    const std::string& faults);
  // A short outage of all links causes an election, on a log with little load.
  void ShakeQuietLogs(Actions& actions, env::RandomStream& random);
  bool MeasureIdleness();
  // Stops the load, and waits until the cluster has repaired what it can and is quiet.
  void AwaitRest(LastingFaults lasting, Actions& actions, std::string faults);
  Task<Status> ReadChains(LabClient* client, Activity* now, std::vector<client::LogView>* logs);
  std::string FindUnrepaired(const LastingFaults& lasting,
                             const std::vector<client::LogView>& logs);

  // ---- after the healing; in experiment_replicas.cc ----

  bool CheckReplicas(LabClient& client, const std::vector<std::string>& logs);
  // Adds the log's chain to `chains`.
  Task<Status> AwaitReplicas(LabClient* client, std::string name,
                             std::map<std::string, virtuallog::Chain>* chains);

  // ---- after the end; in experiment_end.cc ----

  // The operations that were due before the end get some time, while the faults stay.
  void AwaitAnswers();
  void CountEvents();
  void AwaitOperator();
  // The clients that lived through the changes must still be served.
  void FinishChanges();
  bool Heal();
  void FinishWorkloads();
  // An append, a swap and a read of everything, on each log of the writers.
  Task<Status> CheckPlainLogs(LabClient* client);
  // In its place with `target machine`, whose commands are not in the history.
  Task<Status> CheckCommands(LabClient* client);
  void Recover();
  void CountSwapsAndMoves();
  void Judge();
  void Finish();

  const scenario::Scenario& scenario_;
  const RunOptions& options_;
  const uint64_t seed_;
  const scenario::Agenda agenda_;
  std::unique_ptr<FrameTap> tap_;
  NodeWorld nodes_;
  Surroundings surroundings_;
  HistoryRecorder history_;
  Observations seen_;
  RunReport report_;
  std::set<uint64_t> members_;
  RoleFinder roles_;
  HardwareCounters counters_;
  ProgressWatch progress_;
  Faults faults_;
  ReplicaOracle oracle_;
  RunInspector inspector_;
  Lifecycle lifecycle_;
  Availability availability_;
  RestWatch rest_;
  Instant next_sample_;
  size_t swaps_judged_ = 0;
  std::map<size_t, SwapStart> swap_starts_;  // by the number of a swap that is not judged yet
  measure::EventCounts events_;
  std::string failed_event_;
  measure::Replication replication_;
  Instant waited_until_;                    // for the last write
  std::optional<Instant> finishing_since_;  // of the workloads
  std::vector<uint64_t> times_;             // how often each event has happened
  const env::LifeId life_;                  // of the timers that stop time where an event is due
  const std::string watched_ = WatchedLog(scenario_);
  std::vector<std::string> logs_;  // that are in use, the watched one first
  std::vector<std::unique_ptr<Workload>> workloads_;
  std::vector<std::unique_ptr<LabClient>> drivers_;
  uint64_t served_ = 0;  // operations of workloads on other logs
  bool may_be_vacuous_ = false;
  WorkloadCounts last_counts_;
  std::unique_ptr<Operators> operators_;
  std::unique_ptr<Clients> clients_;
  std::vector<size_t> reached_;  // events whose message has come just now
  Version chain_seen_;
  std::string open_kind_;
  uint64_t segments_ = 0;  // that the log had by the end
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_EXPERIMENT_RUN_H_

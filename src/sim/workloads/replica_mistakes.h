// Ordinary mistakes around simulated replicas, their repairs, and what must hold meanwhile:
//   - one wrong clock moves the log's clock by at most the tolerance;
//   - a machine with another name never starts;
//   - a divergence stays until it is resolved, and then all replicas have one state;
//   - after a throwing entry is skipped, all replicas have one state;
//   - a trim that needs no --force loses nothing, and a running replica survives one that does.
#ifndef VLOG_SIM_WORKLOADS_REPLICA_MISTAKES_H_
#define VLOG_SIM_WORKLOADS_REPLICA_MISTAKES_H_

#include <memory>
#include <optional>
#include <span>

#include <set>
#include "sim/workloads/replica_process.h"
#include "smr/image_records.h"

namespace vlog::testing {

// Thread rule: the world's. All arguments outlive it.
class ReplicaMistakes {
 public:
  using Processes = std::span<std::weak_ptr<ReplicaProcess>>;

  // A run has either a nondeterministic replica or throwing entries, so that a skip which makes
  // replicas differ is not excused.
  ReplicaMistakes(Workload& workload, Processes processes, LabClient* driver, bool diverges)
      : workload_(workload),
        nodes_(workload.context().nodes),
        processes_(processes),
        diverges_(diverges),
        operator_(driver) {}

  MachineQuirks QuirksOf(size_t number);
  void OnStart(size_t number);
  // Whether a replica may have stopped, or failed to start, for this reason.
  bool Excuses(const ReplicaProcess& process, const Status& why);
  void Observe(const smr::ReplicaStatus& status);

  // Perhaps makes a mistake, and goes on with the repairs.
  void Turn();
  // From now on Turn() only repairs.
  void Calm() { calm_ = true; }
  // Whether all is repaired, and all replicas have compared their states since.
  [[nodiscard]] bool settled() const { return agreed_ >= 2; }
  // Leaves the first replica alone with a log that was trimmed to its tail. The others must be
  // gone.
  Task<Status> ForceTrim();

 private:
  void MakeMistake();
  Task<Status> TryStranger();
  bool ChecksClocks() const { return !workload_.context().scenario.Has<scenario::Clock>(); }
  void Repair();
  void Compare();
  // The operator's commands.
  Task<Status> Trim(bool force);
  Task<Status> SkipPoison(Lsn entry);
  Task<Status> Resolve(smr::ReplicaId replica);
  // Null: no replica runs.
  ReplicaProcess* AnyStarted();

  Workload& workload_;
  NodeWorld& nodes_;
  Processes processes_;

  const bool diverges_;
  bool calm_ = false;

  LabClient* const operator_;  // its clock is right
  Outcome<Status> command_;
  MachineJudge stranger_judge_;
  Outcome<Status> stranger_;

  bool proposed_noise_ = false;
  std::optional<Lsn> diverged_at_;
  bool resolving_ = false;
  int diverged_turns_ = 0;
  std::optional<Lsn> poison_;  // not skipped yet
  std::set<Lsn> skipped_;
  int agreed_ = 0;  // images since the last repair
  std::optional<Lsn> compares_from_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_REPLICA_MISTAKES_H_

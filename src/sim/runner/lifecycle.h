// The operator who changes an experiment's cluster, by the procedures of the operating guide, and
// checks every clean status against the disks.
#ifndef VLOG_SIM_RUNNER_LIFECYCLE_H_
#define VLOG_SIM_RUNNER_LIFECYCLE_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "sim/runner/admin_commands.h"
#include "sim/runner/faults.h"
#include "sim/runner/run_report.h"
#include "sim/scenario/planned_cluster.h"
#include "sim/world/stored_replicas.h"

namespace vlog::testing {

// Procedures run one after the other. Thread rule: the world's, outside of a step.
class Lifecycle {
 public:
  // It keeps `members` up to date, and fails `report` if a clean status was false.
  Lifecycle(NodeWorld& nodes, const scenario::Scenario& scenario, std::set<uint64_t>& members,
            Faults& faults, RunReport& report, std::function<bool(uint64_t node)> clients_know);

  // `policy` applies to these.
  void SetLogs(std::vector<std::string> logs) { logs_ = std::move(logs); }

  // Queues the procedure. kFailedPrecondition: a careful operator would not do this now.
  Status Do(const scenario::Admin& admin, Faults::Lasts lasts);
  // Queues the last checks, for a healed cluster: the status becomes clean, every record has its
  // replicas, and no node keeps a replica that the chain does not assign to it.
  void Settle();
  // After each step of the world.
  void Turn();

  [[nodiscard]] bool busy() const { return !steps_.empty(); }
  // How many procedures wait for an earlier one.
  [[nodiscard]] uint64_t queued() const {
    return busy() ? std::ranges::count(steps_.begin() + 1, steps_.end(), true, &Step::first) : 0;
  }
  // The step that is running, and why it last failed. REQUIRES: busy().
  [[nodiscard]] std::string Waiting() const;
  [[nodiscard]] uint64_t highest_node() const { return planned_.highest; }

 private:
  // The command runs, and then `after` if it was OK. Either may be null. The step is repeated until
  // both are OK, unless it is optional.
  struct Step {
    std::string what;
    AdminCommand command = {};
    std::function<Status()> after = {};
    bool optional = false;
    uint64_t seed = 0;   // the node that the command is sent to; 0: the members
    bool first = false;  // of a procedure
  };

  void Add();
  void Remove(uint64_t node);
  void Drain(uint64_t node, Faults::Lasts lasts);
  void Replace(uint64_t node);
  void Move(uint64_t node);
  void CheckStatus(bool optional);

  void Then(const std::string& what, std::function<void()> action);
  // A client is lost if the only node that it knows goes away.
  void AwaitClients(uint64_t going);
  void Restart(uint64_t node);
  void UpdatePeers();
  void FinishStep(const Status& result);
  Status JudgeReplicas();

  NodeWorld& nodes_;
  const scenario::Scenario& scenario_;
  std::set<uint64_t>& members_;
  Faults& faults_;
  RunReport& report_;
  const std::function<bool(uint64_t node)> clients_know_;

  scenario::PlannedCluster planned_;
  std::vector<std::string> logs_;
  std::deque<Step> steps_;
  std::unique_ptr<AdminProcess> process_;
  Instant next_attempt_;
  Status last_failure_;
  LogSighting seen_;
  std::optional<StoredReplicas> stored_;  // taken right after a clean status
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_LIFECYCLE_H_

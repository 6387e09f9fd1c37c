// Notices when simulated time stops, and names the process that keeps it from advancing.
#ifndef VLOG_SIM_RUNNER_PROGRESS_WATCH_H_
#define VLOG_SIM_RUNNER_PROGRESS_WATCH_H_

#include <map>
#include <set>
#include <string>

#include "sim/runner/run_report.h"
#include "sim/world/node_world.h"

namespace vlog::testing {

// It fails the report after too many steps at one instant. For a step that never returns, it keeps
// the parent process informed; see env::ChildRuns::Beat(). All that is given outlives it.
class ProgressWatch {
 public:
  ProgressWatch(const scenario::Scenario& scenario, NodeWorld& nodes,
                const std::set<uint64_t>& members, RunReport& report);
  ProgressWatch(const ProgressWatch&) = delete;
  ProgressWatch& operator=(const ProgressWatch&) = delete;
  ~ProgressWatch() { Stop(); }

  void Name(env::LifeId life, const std::string& host) { names_[life] = "the client " + host; }
  void Stop();
  // The node whose step is running; 0: none.
  [[nodiscard]] NodeId RunningNode() const;

 private:
  void OnStep(env::LifeId life);
  const std::string& NameOf(env::LifeId life);

  NodeWorld& nodes_;
  const std::set<uint64_t>& members_;
  RunReport& report_;
  uint64_t most_steps_;
  env::LifeId running_ = 0;
  int64_t moment_ = -1;  // in simulated milliseconds
  uint64_t steps_ = 0;   // in that moment
  std::map<env::LifeId, std::string> names_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_PROGRESS_WATCH_H_

// Makes happen what is to happen in a run: swaps, and faults of nodes that the run started itself.
#ifndef VLOG_TOOLS_VLOG_BENCH_DIRECTOR_H_
#define VLOG_TOOLS_VLOG_BENCH_DIRECTOR_H_

#include <set>
#include <string>
#include <vector>

#include "async/task_group.h"
#include "client/cluster.h"
#include "vlog/bench/plan.h"
#include "vlog/bench/procedures.h"
#include "vlog/bench/result.h"
#include "vlog/own_nodes.h"
#include "vlog/wires/wires.h"

namespace vlog::cli::bench {

// What events are made with.
struct Means {
  OwnNodes* own = nullptr;  // null where the nodes are somebody else's: nothing but swaps there
  Wires* wires = nullptr;   // between own nodes; null where no event needs them
  Operator* commands = nullptr;    // for procedures, and for swaps that may be killed
  const char* reason = "bench: ";  // prefix of the reason that a swap records in the chain
  std::function<void(const scenario::Load&)> set_load = {};
  std::function<Lsn()> verified_end = {};  // a trim goes this far
  std::function<std::string(NodeId)> zone_of = {};
  bool allows_protocol_errors = false;
  client::Cluster* cluster = nullptr;  // of the log; only a run with an Onlooker needs it
};

// Each event begins at its time, whatever the earlier ones are doing, so swaps may compete.
//
// Thread rule: the shell's loop, on the main thread. All that it is given outlives it.
class Director {
 public:
  Director(virtuallog::SharedLog& log, Means means, Meter* meter);

  // Returns when the last event has begun, or after Stop(). Finish() follows.
  Task<void> Run(std::vector<Action> actions, Instant start);
  // Performs one event now, and waits until the nodes that it restarts serve.
  Task<void> Do(scenario::Event event);
  // No further event begins, and the faults stay.
  void Stop();
  // The same, and procedures are given up.
  void Interrupt();
  // Such a message has come to its node.
  void Reached(const scenario::WhenReaches& message);
  // Ends all faults, and waits for the events that have begun.
  Task<void> Finish();

  // What somebody does to an own node on the console. kRelease ends its kills and pauses.
  enum class Strike : uint8_t { kKill, kPause, kRelease };
  Status StrikeNow(Strike what, NodeId node);
  // False if the run knows that the node is down or frozen.
  [[nodiscard]] bool Answers(NodeId node) const {
    return faults_ == nullptr || (faults_->IsUp(node) && !faults_->IsFrozen(node));
  }
  [[nodiscard]] bool has_run_procedures() const { return has_run_procedures_; }

  // Starts a node again that has crashed, unless the plan has killed or restarted it since.
  void Revive(NodeId node);
  bool IsBeingRemoved(NodeId node) const { return faults_->IsDismissed(node); }

  const Means& means() const { return means_; }
  // In the order in which they ended.
  const std::vector<DoneEvent>& done() const { return done_; }

 private:
  using Nodes = std::vector<NodeId>;

  // An occurrence of the action, which has not begun.
  DoneEvent Due(const Action& action, Instant due);
  Task<void> Perform(Action action, DoneEvent event);
  // Fits an action of the usual run to the nodes that are away. False: it is skipped.
  bool Adapt(scenario::Event* what) const;
  Task<void> Swap(scenario::Swap swap, DoneEvent event);
  Task<Status> SwapHere(scenario::Swap swap, DoneEvent* event);
  Task<Status> SwapInChild(scenario::Swap swap, DoneEvent* event);
  Task<void> Trim(DoneEvent event);
  Task<void> RunProcedure(scenario::Admin admin, DoneEvent event, bool repeats);
  Task<void> Undrain(NodeId node);
  // Empty unless the event names nodes by a role, or one by its number.
  Task<StatusOr<Nodes>> FindTargets(scenario::Event what, uint64_t pick);
  void Inject(const scenario::Event& what, const Nodes& targets, DoneEvent event);
  // Records a fault that has begun at `event.at`, or why it has not.
  void Injected(DoneEvent event, const Status& status);
  void Impair(const scenario::Event& fault, const Faults::Lasts& lasts, DoneEvent event);
  measure::TimedCall Time(Operation operation, Instant due);
  void Begin(DoneEvent* event);
  void End(DoneEvent event, const Status& status);

  virtuallog::SharedLog& log_;
  async::Scheduler& scheduler_;
  const Means means_;
  Meter* const meter_;
  std::unique_ptr<Faults> faults_;  // these two of own nodes
  std::unique_ptr<Procedures> procedures_;
  std::string phase_;
  std::vector<Action> waiting_;  // for a message
  std::vector<DoneEvent> done_;
  size_t occurrences_ = 0;
  size_t calls_ = 0;  // swaps and trims in flight
  bool kills_operators_ = false;
  bool has_run_procedures_ = false;
  Instant stopped_at_ = Instant::Max();
  async::Event changed_;
  async::TaskGroup tasks_;
};

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_DIRECTOR_H_

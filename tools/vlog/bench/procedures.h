// The lifecycle events of a benchmark. As in the simulator, they run one after the other, and each
// command is repeated until it succeeds.
#ifndef VLOG_TOOLS_VLOG_BENCH_PROCEDURES_H_
#define VLOG_TOOLS_VLOG_BENCH_PROCEDURES_H_

#include "sim/scenario/planned_cluster.h"
#include "vlog/bench/faults.h"
#include "vlog/bench/operator.h"

namespace vlog::cli::bench {

// Thread rule: the shell's loop, on the main thread. All that it is given outlives it.
class Procedures {
 public:
  Procedures(OwnNodes& own, Faults& faults, Operator& commands);

  // Not OK: why this occurrence is skipped.
  [[nodiscard]] Status Check(const scenario::Admin& admin, NodeId node, bool repeats) const;
  // Waits for its turn, and calls `began` unless Stop() came first. REQUIRES: Check() was OK just
  // now.
  Task<Status> Run(scenario::Admin admin, NodeId node, std::function<void()> began);
  // Ends a drain, in its turn.
  Task<Status> Undrain(NodeId node);
  // No further procedure begins.
  void Stop() { stopped_ = true; }
  // No command runs after `time`.
  void GiveUpAt(Instant time) { limit_ = std::min(limit_, time); }

 private:
  Task<Status> InTurn(Task<Status> work, std::function<void()> began);
  Task<Status> Repeat(std::function<Task<Status>()> attempt);
  Task<Status> Command(const char* verb, NodeId node, bool allow_fewer_copies = false);
  Task<Status> Add();
  Task<Status> Remove(NodeId node, bool allow_fewer_copies);
  Task<Status> Replace(NodeId node);
  // Fails while a log or the metastore has a problem that is not about this node.
  Task<Status> CheckOthers(NodeId node);
  Status UpdatePeers();
  [[nodiscard]] std::string AddressOf(NodeId node) const;
  [[nodiscard]] bool over() const { return scheduler_.Now() >= limit_; }

  OwnNodes& own_;
  Faults& faults_;
  Operator& commands_;
  async::Scheduler& scheduler_;
  scenario::PlannedCluster planned_;
  uint64_t queued_ = 0;
  uint64_t ended_ = 0;
  NodeId adding_;  // only this node knows of itself
  bool stopped_ = false;
  Instant limit_ = Instant::Max();
  async::Event changed_;
};

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_PROCEDURES_H_

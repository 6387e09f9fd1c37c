// The faults of nodes that a benchmark has started, and of the links between them.
#ifndef VLOG_TOOLS_VLOG_BENCH_FAULTS_H_
#define VLOG_TOOLS_VLOG_BENCH_FAULTS_H_

#include <map>
#include <set>
#include <vector>

#include "async/task_group.h"
#include "vlog/bench/result.h"
#include "vlog/own_nodes.h"
#include "vlog/wires/wires.h"

namespace vlog::cli::bench {

// Thread rule: the shell's loop, on the main thread. All that it is given outlives it.
class Faults {
 public:
  using Lasts = std::optional<scenario::Span>;  // drawn already; none: until Heal()
  // Gets the end of each fault.
  using Tell = std::function<void(DoneEvent)>;

  // `wires` is null if no event needs them.
  Faults(OwnNodes& own, Wires* wires, Tell tell);
  Faults(const Faults&) = delete;
  Faults& operator=(const Faults&) = delete;
  ~Faults();

  // kFailedPrecondition: the fault does not apply at this moment.
  Status Kill(NodeId node, const Lasts& lasts);
  Status Pause(NodeId node, const Lasts& lasts);
  Status Restart(NodeId node, bool wiped);
  // A fault of the links, with numbers in place of roles. `ended` runs when it is over.
  Status Impair(const scenario::Event& fault, const Lasts& lasts,
                const std::function<void()>& ended);

  // Ends the kills and pauses of the node, because the console asks for it.
  Status Release(NodeId node);

  // `node`: whose Release() also runs it.
  void UndoAfter(const Lasts& lasts, std::function<void()> undo, NodeId node = NodeId());
  // All nodes that are down start together, because none serves without a majority.
  void Heal();
  // Until the restarted nodes serve.
  Task<void> Join() { return returning_.Join(); }

  [[nodiscard]] const std::vector<NodeId>& members() const { return members_; }
  [[nodiscard]] bool IsUp(NodeId node) const;
  [[nodiscard]] bool IsFrozen(NodeId node) const {
    return pauses_.contains(own_.processes().pid(node));
  }
  void Admit(NodeId node) { members_.push_back(node); }
  // The node is being removed, so it may stop by itself.
  void Dismiss(NodeId node) { dismissed_.insert(node); }
  void Retain(NodeId node) { dismissed_.erase(node); }
  [[nodiscard]] bool IsDismissed(NodeId node) const { return dismissed_.contains(node); }
  // Switches off a node that was removed.
  void Retire(NodeId node);
  // Whether a restart of the node is expected to end with it serving.
  void ExpectServing(NodeId node, bool expected);

 private:
  [[nodiscard]] Status CheckUp(NodeId node) const;
  void Stop(NodeId node);
  void Start(NodeId node);
  Task<void> AwaitReturn(NodeId node);
  void TellOf(const char* kind, NodeId node, const Status& status = Status());
  void Undo(uint64_t number);

  OwnNodes& own_;
  env::Env& env_;
  Wires* const wires_;
  const Tell tell_;
  std::vector<NodeId> members_;
  std::set<NodeId> down_;
  std::map<NodeId, uint64_t> kills_;
  std::set<NodeId> unexpected_;
  std::set<NodeId> dismissed_;
  std::map<pid_t, int> pauses_;
  std::vector<scenario::Event> link_faults_;
  std::set<NodeId> released_;  // whose return has not been told yet
  struct Pending {
    std::function<void()> undo;
    NodeId node;
    async::TimerId timer = 0;
  };
  std::map<uint64_t, Pending> undos_;
  uint64_t next_undo_ = 0;
  async::TaskGroup returning_;
};

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_FAULTS_H_

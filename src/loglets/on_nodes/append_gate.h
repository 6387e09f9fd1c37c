// Keeps the queue of each leader short and fair, for all loglet types. Appends beyond a few MiB
// wait here, before they are ordered, and the connection with the least in progress goes first. So
// a light writer and a seal wait for those few MiB only, and a leader need refuse nothing.
#ifndef VLOG_LOGLETS_ON_NODES_APPEND_GATE_H_
#define VLOG_LOGLETS_ON_NODES_APPEND_GATE_H_

#include <deque>
#include <map>
#include <memory>

#include "loglets/loglet.h"
#include "loglets/on_nodes/flow_limits.h"
#include "rpc/dispatcher.h"
#include "storage/journal.h"

namespace vlog::loglets::on_nodes {

// The appends of one connection to one loglet keep their order. The rpc server's budget bounds what
// waits. Thread rule: the scheduler's executor, which outlives it.
class AppendGate : public std::enable_shared_from_this<AppendGate> {
 public:
  using Serve = absl::AnyInvocable<void(rpc::Responder)>;

  // In progress at one loglet; enough to fill the windows to its replicas.
  static constexpr size_t kAppendBytes = kWindowBytes;
  // Re-replicated records of all loglets share one queue of this size, under an empty ID. However
  // many segments move, an append then finds little of them ahead of it on the disk.
  static constexpr size_t kCopyBytes = size_t{1} << 20;

  explicit AppendGate(async::Scheduler& scheduler, size_t most_bytes = kAppendBytes)
      : scheduler_(scheduler), most_bytes_(most_bytes) {}
  // For appends. What `journal` is writing does not count, up to kAppendBytes, so that a whole
  // window can gather for its next fsync.
  AppendGate(async::Scheduler& scheduler, const storage::Journal& journal)
      : scheduler_(scheduler), most_bytes_(kAppendBytes), journal_(&journal) {}

  // Whether an append of this size may be served without Add().
  bool Ignores(size_t bytes) const;
  // Calls `serve` now or later, unless the connection or the gate ends first.
  void Add(const LogletId& loglet, std::shared_ptr<const rpc::Peer> peer, size_t bytes,
           rpc::Responder respond, Serve serve);

 private:
  struct Waiting {
    uint64_t number;
    size_t bytes;
    rpc::Responder respond;
    Serve serve;
  };
  struct Writer {
    std::shared_ptr<const rpc::Peer> peer;
    size_t serving = 0;
    std::deque<Waiting> waiting;
  };
  struct Queue {
    size_t serving = 0;
    std::map<uint64_t, Writer> writers;  // by connection
  };

  // Null if nobody may go now.
  Writer* ChooseNext(Queue& queue);
  void Admit(const LogletId& loglet);
  void Finish(const LogletId& loglet, uint64_t connection, size_t bytes);

  async::Scheduler& scheduler_;
  const size_t most_bytes_;
  const storage::Journal* journal_ = nullptr;
  std::map<LogletId, Queue> queues_;
  size_t waiting_ = 0;
  uint64_t next_number_ = 0;
};

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_APPEND_GATE_H_

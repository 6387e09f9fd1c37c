// When a handle last heard from each replica of its loglet. Every answer carries the replica's trim
// point and known tail, so a caller that needs them fresh asks only if no other call has.
#ifndef VLOG_LOGLETS_ON_NODES_ANSWER_TIMES_H_
#define VLOG_LOGLETS_ON_NODES_ANSWER_TIMES_H_

#include <functional>
#include <vector>

#include "async/scheduler.h"
#include "async/task.h"
#include "rpc/peers.h"

namespace vlog::loglets::on_nodes {

// Thread rule: the scheduler's executor. Scheduler and peers outlive it.
class AnswerTimes {
 public:
  AnswerTimes(async::Scheduler& scheduler, const rpc::Peers& peers)
      : scheduler_(scheduler), peers_(peers) {}

  // Replicas are numbered in the order of these calls.
  void Add(NodeId node) { replicas_.push_back({node, Instant()}); }
  // The replica has answered a request that was sent at `asked_at`.
  void Note(size_t replica, Instant asked_at);
  // Whether the answers to requests since then include one from every set of `quorum` replicas.
  [[nodiscard]] bool Overlap(size_t quorum, Instant since) const;

  // Sends one request with a timeout to a replica, and calls `ended` whatever the outcome.
  using Ask = std::function<void(size_t replica, std::function<void()> ended)>;
  // Asks the replicas that have not answered a request since then, except for those that seem
  // unresponsive. Returns once `enough` holds or all requests have ended. This object outlives it.
  Task<void> Refresh(Instant since, std::function<bool()> enough, Ask ask) const;

 private:
  struct Heard {
    NodeId node;
    Instant asked_at;
  };

  async::Scheduler& scheduler_;
  const rpc::Peers& peers_;
  std::vector<Heard> replicas_;
};

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_ANSWER_TIMES_H_

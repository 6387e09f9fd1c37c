// What the nodes with a copy of a loglet say about one record.
#ifndef VLOG_LOGLETS_ON_NODES_COPY_POLL_H_
#define VLOG_LOGLETS_ON_NODES_COPY_POLL_H_

#include <memory>
#include <vector>

#include "async/event.h"
#include "loglets/copies.h"

namespace vlog::loglets::on_nodes {

// Each copy is asked once, and says something or that there was no answer. Thread rule: the
// scheduler's.
class CopyPoll {
 public:
  CopyPoll(async::Scheduler& scheduler, const std::vector<Replica>& copies);
  // What copy number `copy` says; its life is known.
  void Take(size_t copy, CopyWord word);
  // By copy, once all have said something.
  static Task<std::vector<CopyWord>> Await(std::shared_ptr<CopyPoll> poll);

 private:
  async::Event heard_;
  std::vector<CopyWord> words_;  // silent until they answer
  size_t waiting_;
};

inline constexpr size_t kReplicaReadBytes = 1 << 20;  // of LogletKind::ReadReplica()

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_COPY_POLL_H_

// The subscriptions to all loglets of one type on a node.
#ifndef VLOG_LOGLETS_ON_NODES_FEEDS_H_
#define VLOG_LOGLETS_ON_NODES_FEEDS_H_

#include <deque>
#include <map>

#include "async/task_group.h"
#include "loglets/on_nodes/feed.h"

namespace vlog::loglets::on_nodes {

// Thread rule: the Env's executor. What `context` names outlives it, and Stop() is awaited before
// it is destroyed.
class Feeds {
 public:
  // Opens a loglet as a client would. Null: the parameters are invalid.
  using OpenLoglet =
      std::function<std::shared_ptr<Loglet>(const LogletId&, const std::string& params)>;
  Feeds(const HostContext& context, OpenLoglet open)
      : context_(context), open_(std::move(open)), tasks_(context.env.scheduler()) {}

  // Answers when the subscription ends. REQUIRES: the caller may read the log.
  void Subscribe(const std::shared_ptr<FeedSource>& source, const rpc::Request& request,
                 rpc::Responder respond);
  Task<void> Stop();

 private:
  friend class Feed;

  // A few read the disk at a time. False: too many are waiting.
  bool Enqueue(Task<void> load);
  Task<void> RunLoads();

  const HostContext& context_;
  const OpenLoglet open_;
  std::map<LogletId, std::shared_ptr<Feed>> feeds_;
  std::deque<Task<void>> loads_;
  size_t loaders_ = 0;
  async::TaskGroup tasks_;
};

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_FEEDS_H_

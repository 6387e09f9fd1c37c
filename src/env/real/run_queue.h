// The work that one Env has posted to itself. Asio polls its sockets once more between a handler
// and the handlers that it posts, so a chain of five posts would cost five system calls. This queue
// runs the whole chain as one handler.
#ifndef VLOG_ENV_REAL_RUN_QUEUE_H_
#define VLOG_ENV_REAL_RUN_QUEUE_H_

#include <boost/asio/any_io_executor.hpp>
#include <chrono>
#include <memory>
#include <mutex>
#include <vector>

#include "async/scheduler.h"

namespace vlog::env {

// Work runs in the order of the calls. Thread rule: the executor, except for Post().
class RunQueue : public std::enable_shared_from_this<RunQueue> {
 public:
  explicit RunQueue(boost::asio::any_io_executor executor) : executor_(std::move(executor)) {}

  const boost::asio::any_io_executor& executor() const { return executor_; }

  // Runs `work` soon, never inside this call.
  void Post(async::Work work);

  // Runs `handle`, the body of an Asio handler. If the loop was idle, what it posts runs right
  // after it. Otherwise more events are probably ready, and they go first, so that their work
  // shares messages and writes.
  template <typename Handle>
  void OnEvent(Handle&& handle) {
    std::shared_ptr<RunQueue> self = shared_from_this();
    if (!ClaimIfIdle()) return handle();
    Release release(this);
    handle();
    Run();
  }

 private:
  using Clock = std::chrono::steady_clock;

  // Ends a claim, also if work throws. What is left is scheduled anew.
  class Release {
   public:
    explicit Release(RunQueue* queue) : queue_(queue) {}
    Release(const Release&) = delete;
    Release& operator=(const Release&) = delete;
    ~Release();

   private:
    RunQueue* queue_;
  };
  class Scheduled;

  bool ClaimIfIdle();
  void Schedule();
  void Run();
  void Drop();

  const boost::asio::any_io_executor executor_;
  std::mutex mutex_;
  std::vector<async::Work> posted_;
  bool claimed_ = false;  // a handler that runs or is scheduled will see `posted_`
  std::vector<async::Work> running_;
  size_t next_ = 0;  // of `running_`
  Clock::time_point ran_until_;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_RUN_QUEUE_H_

// Notices that a consumer's log was deleted, trimmed or closed to it, while the consumer delivers
// records that it has read before. It costs one TrimPoint() a second, and nothing while idle.
#ifndef VLOG_CONSUME_SOURCE_WATCH_H_
#define VLOG_CONSUME_SOURCE_WATCH_H_

#include <functional>
#include <memory>

#include "async/event.h"
#include "virtuallog/shared_log.h"

namespace vlog::consume {

// Thread rule: the log's executor. The log outlives it.
class SourceWatch {
 public:
  // `is_busy`: the consumer has records that it has not acknowledged. `looked` follows each look.
  SourceWatch(virtuallog::SharedLog& source, std::function<bool()> is_busy,
              std::function<void()> looked);

  // The consumer is about to deliver records.
  void Wake();
  // Not OK once the log has refused the consumer permanently. An outage does not count.
  [[nodiscard]] const Status& status() const { return state_->status; }
  [[nodiscard]] Lsn trim_point() const { return state_->trim_point; }
  // Neither function is called afterwards. A look that is in flight ends by itself.
  void Close();

 private:
  struct State {
    explicit State(async::Scheduler& scheduler) : closing(scheduler) {}

    std::function<bool()> is_busy;
    std::function<void()> looked;
    Status status;
    Lsn trim_point;
    bool woken = false;  // since the last look
    bool running = false;
    bool closed = false;
    async::Event closing;
  };
  static Task<void> Run(virtuallog::SharedLog* source, std::shared_ptr<State> state);

  virtuallog::SharedLog& source_;
  const std::shared_ptr<State> state_;
};

}  // namespace vlog::consume

#endif  // VLOG_CONSUME_SOURCE_WATCH_H_

// The way from any thread onto a loop. Work runs in the order of the calls. Consecutive
// writes to one target cross as one run, which they join until the loop takes it.
#ifndef VLOG_ENV_REAL_INBOX_H_
#define VLOG_ENV_REAL_INBOX_H_

#include <memory>
#include <mutex>
#include <optional>

#include "env/real/real_env.h"

namespace vlog::env {

// The loop has run dry before this is destroyed.
class Inbox {
 public:
  // Writes with equal keys can share a run, and have the same type of run.
  struct Key {
    const void* target = nullptr;
    uint64_t handle = 0;
    std::optional<Duration> timeout = {};
    friend bool operator==(const Key&, const Key&) = default;
  };

  explicit Inbox(LoopThread* loop) : loop_(loop) {}

  void Post(async::Work work) {
    const std::lock_guard lock(mutex_);
    open_ = nullptr;
    loop_->Post(std::move(work));
  }

  // Calls `add(Run&)` for the open run, or for the one that `make()` returns.
  template <typename Run, typename Make, typename Add>
  void Join(const Key& key, size_t bytes, const Make& make, const Add& add) {
    const std::lock_guard lock(mutex_);
    if (open_ != nullptr && key == key_ && static_cast<Run*>(open_)->HasRoom(bytes))
      return add(*static_cast<Run*>(open_));
    std::unique_ptr<Run> run = make();
    add(*run);
    void* const opened = run.get();
    loop_->Post([this, run = std::move(run)]() mutable {
      Shut(run.get());
      Run::Start(std::move(run));
    });
    open_ = opened;
    key_ = key;
  }

 private:
  void Shut(const void* run) {
    const std::lock_guard lock(mutex_);
    if (open_ == run) open_ = nullptr;
  }

  LoopThread* const loop_;
  std::mutex mutex_;
  void* open_ = nullptr;  // the last thing that was posted, if it is a run that has not started
  Key key_;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_INBOX_H_

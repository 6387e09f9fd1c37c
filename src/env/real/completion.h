// An event that happens once, for threads and for event loops that wait on a descriptor.
#ifndef VLOG_ENV_REAL_COMPLETION_H_
#define VLOG_ENV_REAL_COMPLETION_H_

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <span>
#include <vector>

#include "base/time.h"

namespace vlog::env {

// The tags of completions, and a descriptor that is readable while there are any. Safe to call from
// any thread.
class CompletionQueue {
 public:
  CompletionQueue();
  ~CompletionQueue();
  // Negative if the process has no descriptor left.
  [[nodiscard]] int fd() const { return fd_; }
  void Push(uint64_t tag);
  // Removes the oldest ones, and returns their number.
  size_t Take(std::span<uint64_t> tags);

 private:
  const int fd_;
  std::mutex mutex_;
  std::deque<uint64_t> tags_;
};

// Safe to call from any thread.
class Completion {
 public:
  void Complete();
  // Whether it is complete within `wait`.
  bool Wait(Duration wait);
  // On completion, or at once after it, 8 bytes are written to `fd`, as an eventfd takes them.
  // After a call with -1 nothing is written any more.
  void Notify(int fd);
  // The same, but `tag` is pushed once, if the queue still exists.
  void Notify(const std::shared_ptr<CompletionQueue>& queue, uint64_t tag);

 private:
  void Signal();

  std::mutex mutex_;
  std::condition_variable changed_;
  bool complete_ = false;
  int fd_ = -1;
  std::vector<std::pair<std::weak_ptr<CompletionQueue>, uint64_t>> queues_;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_COMPLETION_H_

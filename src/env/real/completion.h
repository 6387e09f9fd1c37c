// An event that happens once, for threads and for event loops that wait on a descriptor.
#ifndef VLOG_ENV_REAL_COMPLETION_H_
#define VLOG_ENV_REAL_COMPLETION_H_

#include <condition_variable>
#include <mutex>

#include "base/time.h"

namespace vlog::env {

// Safe to call from any thread.
class Completion {
 public:
  void Complete();
  // Whether it is complete within `wait`.
  bool Wait(Duration wait);
  // On completion, or at once after it, 8 bytes are written to `fd`, as an eventfd takes them.
  // After a call with -1 nothing is written any more.
  void Notify(int fd);

 private:
  void Signal();

  std::mutex mutex_;
  std::condition_variable changed_;
  bool complete_ = false;
  int fd_ = -1;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_COMPLETION_H_

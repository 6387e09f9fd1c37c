#include "env/real/completion.h"

#include <unistd.h>

#include <cstdint>

namespace vlog::env {

void Completion::Complete() {
  std::lock_guard lock(mutex_);
  complete_ = true;
  changed_.notify_all();
  Signal();
}

bool Completion::Wait(Duration wait) {
  std::unique_lock lock(mutex_);
  auto complete = [this] { return complete_; };
  if (wait == Duration::max()) changed_.wait(lock, complete);
  return complete_ || (wait > Duration(0) && changed_.wait_for(lock, wait, complete));
}

void Completion::Notify(int fd) {
  std::lock_guard lock(mutex_);
  fd_ = fd;
  if (complete_) Signal();
}

void Completion::Signal() {
  uint64_t one = 1;
  // A full pipe wakes its reader all the same.
  if (fd_ >= 0) [[maybe_unused]]
    ssize_t written = ::write(fd_, &one, sizeof one);
}

}  // namespace vlog::env

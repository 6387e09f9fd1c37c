#include "env/real/disk_thread.h"

#include "env/real/quiet_thread.h"

namespace vlog::env {

DiskThread::DiskThread(const char* name) : thread_(StartQuietThread(name, [this] { Run(); })) {}

DiskThread::~DiskThread() {
  {
    std::lock_guard lock(mutex_);
    closing_ = true;
  }
  wake_.notify_one();
  thread_.join();
}

void DiskThread::Submit(async::Work work) {
  {
    std::lock_guard lock(mutex_);
    queue_.push_back(std::move(work));
  }
  wake_.notify_one();
}

void DiskThread::Run() {
  // SIGXFSZ is blocked, so a file that may not grow any further fails the write instead.
  std::unique_lock lock(mutex_);
  for (;;) {
    wake_.wait(lock, [this] { return closing_ || !queue_.empty(); });
    if (queue_.empty()) return;
    async::Work work = std::move(queue_.front());
    queue_.pop_front();
    lock.unlock();
    work();
    work = nullptr;
    lock.lock();
  }
}

}  // namespace vlog::env

#include "env/real/disk_thread.h"

#include <chrono>
#include <memory>

#include "env/real/quiet_thread.h"

// Null unless the program links mimalloc.
extern "C" [[gnu::weak]] void mi_collect(bool force) noexcept;

namespace vlog::env {
namespace {

constexpr auto kCollectEvery = std::chrono::seconds(1);

// mimalloc returns a thread's free memory to the system only within calls from that thread, so an
// idle one would keep its peak. Version 2.0 also waits until another page is freed some time later.
void CollectHeap(std::unique_ptr<char[]>& page) {
  constexpr size_t kWholePageBytes = 256 << 10;
  page.reset();
  page = std::make_unique_for_overwrite<char[]>(kWholePageBytes);
  mi_collect(/*force=*/true);
}

}  // namespace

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
  auto woken = [this] { return closing_ || !queue_.empty(); };
  std::unique_ptr<char[]> page;
  for (;;) {
    while (mi_collect != nullptr && !wake_.wait_for(lock, kCollectEvery, woken)) {
      lock.unlock();
      CollectHeap(page);
      lock.lock();
    }
    wake_.wait(lock, woken);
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

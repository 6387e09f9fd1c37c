#include "env/real/run_queue.h"

#include <boost/asio/post.hpp>
#include <utility>

namespace vlog::env {
namespace {

// Work that keeps posting work lets sockets and timers have their turn after this long.
constexpr std::chrono::microseconds kLongestRun(100);
// No thread goes to sleep and wakes up in less.
constexpr std::chrono::microseconds kShortestSleep(5);

}  // namespace

// The handler that runs the queue. A loop that is destroyed first takes the work with it, which may
// own the queue.
class RunQueue::Scheduled {
 public:
  explicit Scheduled(std::shared_ptr<RunQueue> queue) : queue_(std::move(queue)) {}
  Scheduled(Scheduled&&) noexcept = default;
  ~Scheduled() {
    if (queue_ != nullptr) queue_->Drop();
  }

  void operator()() {
    std::shared_ptr<RunQueue> queue = std::move(queue_);
    Release release(queue.get());
    queue->Run();
  }

 private:
  std::shared_ptr<RunQueue> queue_;
};

void RunQueue::Post(async::Work work) {
  {
    std::lock_guard lock(mutex_);
    posted_.push_back(std::move(work));
    if (std::exchange(claimed_, true)) return;
  }
  Schedule();
}

bool RunQueue::ClaimIfIdle() {
  Clock::time_point now = Clock::now();
  if (now - ran_until_ < kShortestSleep) return false;
  std::lock_guard lock(mutex_);
  return !std::exchange(claimed_, true);
}

void RunQueue::Schedule() { boost::asio::post(executor_, Scheduled(shared_from_this())); }

void RunQueue::Run() {
  Clock::time_point until = Clock::now() + kLongestRun;
  do {
    if (next_ == running_.size()) {
      running_.clear();
      next_ = 0;
      std::lock_guard lock(mutex_);
      if (posted_.empty()) return;
      running_.swap(posted_);
    }
    while (next_ < running_.size()) std::exchange(running_[next_++], nullptr)();
  } while (Clock::now() < until);
}

RunQueue::Release::~Release() {
  queue_->ran_until_ = Clock::now();
  {
    std::lock_guard lock(queue_->mutex_);
    queue_->claimed_ = !queue_->posted_.empty() || queue_->next_ < queue_->running_.size();
    if (!queue_->claimed_) return;
  }
  queue_->Schedule();
}

// Destroying work may post more.
void RunQueue::Drop() {
  std::exchange(running_, {}).clear();
  next_ = 0;
  for (;;) {
    std::vector<async::Work> dropped;
    std::lock_guard lock(mutex_);
    if (posted_.empty()) return;
    dropped.swap(posted_);
  }
}

}  // namespace vlog::env

#include "env/real/real_worker.h"

#include <boost/asio/post.hpp>
#include <boost/asio/prefer.hpp>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <utility>

#include "async/await_always.h"

namespace vlog::env {
namespace {

constexpr size_t kFeedBytes = 4 << 20;

class RealFeed final : public Feed {
 public:
  void Put(std::string piece) override {
    std::lock_guard lock(mutex_);
    bytes_ += piece.size();
    pieces_.push_back(std::move(piece));
    more_.notify_one();
  }
  void End(Status why) override {
    std::lock_guard lock(mutex_);
    if (!end_) end_ = std::move(why);
    more_.notify_one();
  }
  bool full() const override {
    std::lock_guard lock(mutex_);
    return bytes_ >= kFeedBytes;
  }
  StatusOr<std::string> Take() override {
    std::unique_lock lock(mutex_);
    more_.wait(lock, [this] { return !pieces_.empty() || end_; });
    if (end_ && !end_->ok()) return *end_;
    if (pieces_.empty()) return std::string();
    std::string piece = std::move(pieces_.front());
    pieces_.pop_front();
    bytes_ -= piece.size();
    return piece;
  }

 private:
  mutable std::mutex mutex_;
  std::condition_variable more_;
  std::deque<std::string> pieces_;
  size_t bytes_ = 0;
  std::optional<Status> end_;
};

}  // namespace

// What the thread and the executor share. The jobs are made and destroyed on the executor, and stay
// where they are: what they hold may know its own address.
struct RealWorker::Jobs {
  struct Job {
    async::Work call;
    async::Work ended;
    boost::asio::any_io_executor executor;  // its loop goes on until the end is told
  };
  using Queue = std::deque<std::unique_ptr<Job>>;

  static std::unique_ptr<Job> Pop(Queue& queue) {
    if (queue.empty()) return nullptr;
    std::unique_ptr<Job> first = std::move(queue.front());
    queue.pop_front();
    return first;
  }

  // On the thread.
  static void RunNext(const std::shared_ptr<Jobs>& self) {
    std::unique_lock lock(self->mutex);
    std::unique_ptr<Job> job = Pop(self->waiting);
    if (job == nullptr) return;  // dropped
    lock.unlock();
    job->call();
    boost::asio::any_io_executor executor = job->executor;
    lock.lock();
    self->ended.push_back(std::move(job));
    lock.unlock();
    boost::asio::post(executor, [self] { self->TellNext(); });
  }

  // On the executor; the worker may be gone.
  void TellNext() {
    std::unique_lock lock(mutex);
    std::unique_ptr<Job> job = Pop(ended);
    lock.unlock();
    if (job != nullptr) job->ended();
  }

  std::mutex mutex;
  Queue waiting;
  Queue ended;    // and not told
  Queue dropped;  // they may hold what the running call uses
};

RealWorker::RealWorker(async::Scheduler& scheduler)
    : Worker(scheduler), jobs_(std::make_shared<Jobs>()) {
  thread_.emplace("vlog-worker");
}

void RealWorker::DropWaiting() {
  {
    std::lock_guard lock(jobs_->mutex);
    while (!jobs_->waiting.empty()) jobs_->dropped.push_back(Jobs::Pop(jobs_->waiting));
  }
  for (const std::weak_ptr<Feed>& each : feeds_) {
    if (std::shared_ptr<Feed> feed = each.lock())
      feed->End(absl::CancelledError("the worker thread is stopping"));
  }
}

Task<void> RealWorker::Stop() {
  DropWaiting();
  return async::AwaitAlways([this](async::Work resume) { Start([] {}, std::move(resume)); });
}

RealWorker::~RealWorker() {
  DropWaiting();
  thread_.reset();  // waits for the call that runs
  Jobs::Queue dropped = std::exchange(jobs_->dropped, {});
  // Unlocked before the jobs are destroyed, whose destructors are anybody's.
  std::lock_guard lock(jobs_->mutex);
  for (auto& job : jobs_->ended) dropped.push_back(std::move(job));
  jobs_->ended.clear();
}

std::shared_ptr<Feed> RealWorker::NewFeed() {
  std::erase_if(feeds_, [](const std::weak_ptr<Feed>& feed) { return feed.expired(); });
  auto feed = std::make_shared<RealFeed>();
  feeds_.push_back(feed);
  return feed;
}

void RealWorker::Start(async::Work call, async::Work ended) {
  auto executor =
      boost::asio::prefer(scheduler_.executor(), boost::asio::execution::outstanding_work.tracked);
  auto job = std::make_unique<Jobs::Job>();
  job->call = std::move(call);
  job->ended = std::move(ended);
  job->executor = std::move(executor);
  {
    std::lock_guard lock(jobs_->mutex);
    jobs_->waiting.push_back(std::move(job));
  }
  thread_->Submit([jobs = jobs_] { Jobs::RunNext(jobs); });
}

}  // namespace vlog::env

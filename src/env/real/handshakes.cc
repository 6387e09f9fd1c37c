#include "env/real/handshakes.h"

#include <boost/asio/post.hpp>
#include <boost/asio/prefer.hpp>
#include <memory>
#include <utility>
#include "env/real/quiet_thread.h"
#include "env/start_threads.h"

namespace vlog::env {

void Handshakes::Start(Step step, Duration timeout, async::Work work,
                       const boost::asio::any_io_executor& executor, async::Work ended) {
  std::unique_lock lock(mutex_);
  if (closed_) return;
  const auto start = [this] { thread_ = StartQuietThread("vlog-handshake", [this] { Run(); }); };
  // At the limit of threads, a handshake that delays the loop is better than no connection.
  if (!thread_.joinable() && !StartThreads(start).ok()) {
    lock.unlock();
    work();
    return boost::asio::post(executor, std::move(ended));
  }
  auto tracked = boost::asio::prefer(executor, boost::asio::execution::outstanding_work.tracked);
  Job job{std::move(work), std::move(ended), std::move(tracked), Clock::now() + timeout};
  jobs_[static_cast<size_t>(step)].push_back(std::move(job));
  wake_.notify_one();
}

bool Handshakes::Full(Step step) {
  std::lock_guard lock(mutex_);
  return jobs_[static_cast<size_t>(step)].size() >= kMostWaiting;
}

void Handshakes::Close() {
  std::deque<Job> dropped[kSteps];
  {
    std::lock_guard lock(mutex_);
    closed_ = true;
    for (size_t step = 0; step < kSteps; ++step) dropped[step].swap(jobs_[step]);
  }
  wake_.notify_one();
  if (thread_.joinable()) thread_.join();
}

std::optional<size_t> Handshakes::Next(Clock::time_point now) {
  while (!open_.empty() && now - open_.front() >= kStalled) open_.pop_front();
  constexpr auto kBegin = static_cast<size_t>(Step::kBegin);
  for (size_t step = 0; step < kSteps; ++step) {
    bool crowded = step == kBegin && open_.size() >= kMostOpen;
    if (!jobs_[step].empty() && !crowded) return step;
  }
  return std::nullopt;
}

void Handshakes::Note(size_t step, Clock::time_point now) {
  if (step == static_cast<size_t>(Step::kBegin)) open_.push_back(now);
  if (step == static_cast<size_t>(Step::kGoOn) && !open_.empty()) open_.pop_front();
}

// What a job holds is destroyed on the executor, or with the loop.
void Handshakes::End(Job job) {
  const boost::asio::any_io_executor executor = std::move(job.executor);
  boost::asio::post(executor, [held = std::make_shared<Job>(std::move(job))] { held->ended(); });
}

void Handshakes::Run() {
  std::unique_lock lock(mutex_);
  while (!closed_) {
    for (std::deque<Job>& jobs : jobs_) {
      for (; !jobs.empty() && jobs.front().expires <= Clock::now(); jobs.pop_front())
        End(std::move(jobs.front()));
    }
    std::optional<size_t> step = Next(Clock::now());
    if (!step) {
      bool crowded = !jobs_[static_cast<size_t>(Step::kBegin)].empty();
      if (crowded) {
        wake_.wait_until(lock, open_.front() + kStalled);
      } else {
        wake_.wait(lock);
      }
      continue;
    }
    Note(*step, Clock::now());
    Job job = std::move(jobs_[*step].front());
    jobs_[*step].pop_front();
    lock.unlock();
    job.work();
    End(std::move(job));
    lock.lock();
  }
}

}  // namespace vlog::env

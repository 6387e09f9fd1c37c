#include "async/work_queue.h"

namespace vlog::async {

bool WorkQueue::HasRoom() {
  while (!running_.empty() && !Holds(running_.begin()->first)) running_.erase(running_.begin());
  return running_.size() < width_;
}

bool WorkQueue::Holds(Ticket ticket) const {
  auto job = running_.find(ticket);
  return job != running_.end() && scheduler_.Now() < job->second;
}

WorkQueue::Ticket WorkQueue::TryEnter() {
  if (!waiting_.empty() || !HasRoom()) return 0;
  running_[next_] = scheduler_.Now() + kLease;
  return next_++;
}

void WorkQueue::Add(std::string key, uint64_t rank, absl::AnyInvocable<void(Ticket)> start) {
  const Place place(rank, next_++);
  by_key_.emplace(key, place);
  waiting_.emplace(place, Job{std::move(key), std::move(start)});
  Pump();
}

Task<WorkQueue::Ticket> WorkQueue::Enter(std::string key, uint64_t rank) {
  if (Ticket ticket = TryEnter(); ticket != 0) co_return ticket;
  using Done = Completer<StatusOr<Ticket>>;
  auto add = [this, &key, rank](Done done) { Add(std::move(key), rank, std::move(done)); };
  StatusOr<Ticket> ticket = co_await Done::Await(scheduler_, add);
  co_return ticket.value_or(0);
}

void WorkQueue::Leave(Ticket ticket) {
  if (running_.erase(ticket) > 0) Pump();
}

void WorkQueue::Promote(const std::string& key, uint64_t worst) {
  while (!waiting_.empty()) {
    auto found = by_key_.lower_bound({key, Place(1, 0)});
    if (found == by_key_.end() || found->first != key || found->second.first > worst) return;
    Job job = std::move(waiting_.extract(found->second).mapped());
    by_key_.erase(found);
    Add(key, 0, std::move(job.start));
  }
}

void WorkQueue::Release(const std::string& key) {
  while (!waiting_.empty()) {
    auto found = by_key_.lower_bound({key, Place()});
    if (found == by_key_.end() || found->first != key) return;
    Start(found->second, next_++);
  }
}

void WorkQueue::Start(Place place, Ticket ticket) {
  Job job = std::move(waiting_.extract(place).mapped());
  by_key_.erase({job.key, place});
  scheduler_.Post([start = std::move(job.start), ticket]() mutable { start(ticket); });
}

void WorkQueue::Pump() {
  while (!waiting_.empty() && HasRoom()) {
    running_[next_] = scheduler_.Now() + kLease;
    Start(waiting_.begin()->first, next_++);
  }
  if (waiting_.empty() || std::exchange(armed_, true)) return;
  scheduler_.StartTimer(running_.begin()->second, [weak = weak_from_this()] {
    std::shared_ptr<WorkQueue> self = weak.lock();
    if (self == nullptr) return;
    self->armed_ = false;
    self->Pump();
  });
}

}  // namespace vlog::async

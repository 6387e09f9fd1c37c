// Admits a bounded number of jobs at a time, in the order of their ranks.
#ifndef VLOG_ASYNC_WORK_QUEUE_H_
#define VLOG_ASYNC_WORK_QUEUE_H_

#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "async/scheduler.h"

namespace vlog::async {

// A job loses its place after kLease, so jobs that cannot finish do not stop the others.
//
// Thread rule: the scheduler's executor. Held by shared pointer.
class WorkQueue : public std::enable_shared_from_this<WorkQueue> {
 public:
  static constexpr size_t kWidth = 32;
  static constexpr Duration kLease = std::chrono::seconds(2);
  using Ticket = uint64_t;  // never 0

  explicit WorkQueue(Scheduler& scheduler, size_t width = kWidth)
      : scheduler_(scheduler), width_(width) {}

  // 0 if the job would have to wait.
  Ticket TryEnter();
  // `start` runs later. Lower ranks go first, and equal ones in the order of the calls.
  void Add(std::string key, uint64_t rank, absl::AnyInvocable<void(Ticket)> start);
  // Either of the two. 0 if the process stops.
  Task<Ticket> Enter(std::string key, uint64_t rank);
  void Leave(Ticket ticket);
  bool Holds(Ticket ticket) const;

  // Gives rank 0 to the waiting jobs of this key whose rank is at most `worst`.
  void Promote(const std::string& key, uint64_t worst);
  // Starts the waiting jobs of this key out of turn, because they have nothing left to do.
  void Release(const std::string& key);

  size_t waiting() const { return waiting_.size(); }
  const Scheduler* scheduler() const { return &scheduler_; }

 private:
  using Place = std::pair<uint64_t, uint64_t>;  // rank and arrival
  struct Job {
    std::string key;
    absl::AnyInvocable<void(Ticket)> start;
  };
  bool HasRoom();
  void Start(Place place, Ticket ticket);
  void Pump();

  Scheduler& scheduler_;
  const size_t width_;
  std::map<Place, Job> waiting_;
  std::set<std::pair<std::string, Place>> by_key_;
  std::map<Ticket, Instant> running_;  // until when
  uint64_t next_ = 1;
  bool armed_ = false;
};

}  // namespace vlog::async

#endif  // VLOG_ASYNC_WORK_QUEUE_H_

// Linearizable answers of a leader (Raft 8, thesis 6.4, ReadIndex): a tail, or that an append was
// certainly not stored, is told once a majority has confirmed the leadership in a round that
// started after the call arrived. Rounds may overlap. Pure; part of RaftCore.
#ifndef VLOG_LOGLETS_RAFT_READ_ROUNDS_CORE_H_
#define VLOG_LOGLETS_RAFT_READ_ROUNDS_CORE_H_

#include <cstdint>
#include <deque>
#include <utility>
#include <vector>

#include "loglets/electing/replica_core.h"

namespace vlog::loglets::raft {

class ReadRounds {
 public:
  struct Waiter {
    electing::Token token;
    Status refused;  // of an append: why; OK for a tail check
  };
  // A call arrived; the round that answers it has not started.
  void Add(Waiter waiter) { waiting_.push_back(std::move(waiter)); }
  // Starts a round if somebody waits and fewer than `most` run. From now on requests carry its
  // number.
  bool Start(size_t most) {
    if (waiting_.empty() || running_.size() >= most) return false;
    running_.push_back(std::exchange(waiting_, {}));
    ++round_;
    return true;
  }
  // The newest round that started: a request that is sent now counts for it.
  uint64_t round() const { return round_; }
  // A majority has confirmed requests of this round: whom it answers.
  std::vector<Waiter> Confirmed(uint64_t round) {
    std::vector<Waiter> answered;
    for (; !running_.empty() && round_ - running_.size() < round; running_.pop_front())
      answered.insert(answered.end(), running_.front().begin(), running_.front().end());
    return answered;
  }
  // Nobody is answered any more: who waited.
  std::vector<Waiter> TakeAll() {
    std::vector<Waiter> all = Confirmed(round_);
    for (Waiter& waiter : std::exchange(waiting_, {})) all.push_back(std::move(waiter));
    return all;
  }
  bool idle() const { return running_.empty() && waiting_.empty(); }

 private:
  uint64_t round_ = 0;
  std::deque<std::vector<Waiter>> running_;  // the last one is round_
  std::vector<Waiter> waiting_;
};

}  // namespace vlog::loglets::raft

#endif  // VLOG_LOGLETS_RAFT_READ_ROUNDS_CORE_H_

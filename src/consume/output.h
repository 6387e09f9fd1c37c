// Writes a consumer's outputs and dead letters exactly once.
//
//   1. The holder commits a state with the new cursor, the records and their position.
//   2. It appends the records conditionally at that position.
//   3. Only then does it change the state again.
//
// A successor repeats step 2, and finding the same bytes there means that it is done. A paused
// predecessor can only write the same bytes at the same position.
#ifndef VLOG_CONSUME_OUTPUT_H_
#define VLOG_CONSUME_OUTPUT_H_

#include <memory>
#include <string>
#include <vector>

#include "consume/lease.h"

namespace vlog::consume {

// Thread rule: the store's executor. Store and lease outlive it. Await Close() before destroying
// it.
class Output {
 public:
  Output(virtuallog::LogStore& store, Lease& lease, std::string dead_letter_log);

  // Where the next outputs or dead letter go. REQUIRES: Settle() was OK.
  Task<StatusOr<Lsn>> NextPosition(bool dead);
  // Begins step 2 for the lease's state, which is committed. REQUIRES: it is not running.
  void Start();
  // Waits for step 2. kAborted: the lease was lost first.
  Task<Status> Settle();
  // The result of Settle(), or OK while step 2 runs.
  const Status& status() const { return status_; }
  // Gives step 2 up after two seconds; a successor does it then.
  Task<void> Close();

 private:
  struct Target {
    virtuallog::HeldLog log;
    std::unique_ptr<virtuallog::ConditionalWriter> writer;
  };

  Task<StatusOr<Target*>> TargetOf(bool dead);
  Task<void> Run();
  Task<Status> TryOnce();
  void GiveUp();

  virtuallog::LogStore& store_;
  Lease& lease_;
  const std::string dead_letter_log_;
  Target outputs_;
  Target dead_letters_;
  Status status_;
  bool given_up_ = false;
  async::TaskGroup tasks_;
};

}  // namespace vlog::consume

#endif  // VLOG_CONSUME_OUTPUT_H_

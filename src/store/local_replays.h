// Replays the journals of a worker's runs on the threads that execute them.
//
// Only results that the journal already has are given out here. The worker on the loop gets those
// calls with the next other one, and so checks that it still owns the run before any step executes.
#ifndef VLOG_STORE_LOCAL_REPLAYS_H_
#define VLOG_STORE_LOCAL_REPLAYS_H_

#include <chrono>
#include <map>
#include <memory>
#include <mutex>  // lint: allow(determinism-thread): the workers' threads are never simulated
#include <optional>
#include <vector>

#include "flow/worker.h"

namespace vlog::store {

// Thread rule: any thread.
class LocalReplays {
 public:
  void Begin(const flow::Assignment& task);
  void Forget(uint64_t ticket);
  // None: the caller passes `replayed` and the call to flow::Worker::AskAfter().
  std::optional<flow::Answer> Answer(uint64_t ticket, const flow::Call& call,
                                     std::vector<flow::Call>* replayed);

 private:
  using Clock = std::chrono::steady_clock;  // lint: allow(determinism-clock): never simulated
  using Mutex = std::mutex;                 // lint: allow(determinism-thread): see above
  using Lock = std::lock_guard<Mutex>;
  struct Execution {
    std::shared_ptr<const flow::RunState> run;
    flow::Replay replay;
    Clock::time_point asked_at;  // the worker, whose watchdog then began anew
    std::vector<flow::Call> replayed = {};
  };

  Mutex mutex_;
  std::map<uint64_t, Execution> executions_;  // until the first call that the journal lacks
};

}  // namespace vlog::store

#endif  // VLOG_STORE_LOCAL_REPLAYS_H_

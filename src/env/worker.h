// A thread of its own for calls that block: the store of a state machine, a library that knows no
// coroutines. Env::NewWorker() makes one.
#ifndef VLOG_ENV_WORKER_H_
#define VLOG_ENV_WORKER_H_

#include <memory>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "async/scheduler.h"

namespace vlog::env {

// Pieces that the executor hands to a call while it runs, so that nobody holds all of them.
class Feed {
 public:
  virtual ~Feed() = default;

  // On the executor. `piece` is not empty; nothing follows End(). Take() then says "", or `why`.
  virtual void Put(std::string piece) = 0;
  virtual void End(Status why) = 0;
  // So much is there that the call should take some first. REQUIRES of the call: it begins after
  // this was true, or after End(). Without a thread it could not wait for more.
  virtual bool full() const = 0;

  // In the call: waits for the next piece; "" is the end.
  virtual StatusOr<std::string> Take() = 0;
};

// Calls run one at a time, in the order in which they were handed over, beside the executor: what
// they touch is theirs until their end is told. Two workers run beside each other.
//
// Contract (checked by tests/contract/worker_contract_test for the real and the simulated one):
// - The ends are told on the executor, in the same order, never inside of Start().
// - Only the call itself runs on the thread: a call and what it holds are destroyed on the
// executor.
// - Once the node stops, calls may still run; their ends may not be told any more.
//
// Thread rule: all but the calls belongs to the scheduler's executor.
class Worker {
 public:
  explicit Worker(async::Scheduler& scheduler) : scheduler_(scheduler) {}
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;
  // Waits for the call that runs, and drops those that did not begin. No end is told any more.
  virtual ~Worker() = default;

  // Runs `call` there, then `ended` here, in which the worker may be destroyed.
  virtual void Start(async::Work call, async::Work ended) = 0;

  // For one call. It ends with kCancelled when the worker goes.
  virtual std::shared_ptr<Feed> NewFeed() = 0;

  // Waits for the call that runs, without blocking the executor, and even if the node stops. Other
  // calls may be dropped. Afterwards the destructor does not wait.
  virtual Task<void> Stop() { co_return; }

  // What `call` returns: a Status or a StatusOr. kCancelled: the worker went or the node stops; the
  // call may have run and may still do so, so it owns what it touches. Give a lambda a name before
  // it goes into a co_await: g++ 12 destroys temporaries there twice.
  template <typename T>
  Task<T> Call(absl::AnyInvocable<T()> call) {
    auto start = [this, call = std::move(call)](async::Completer<T> completer) mutable {
      auto result = std::make_shared<T>();
      Start(
          [call = std::move(call), result]() mutable { *result = call(); },
          [completer = std::move(completer), result]() mutable { completer(std::move(*result)); });
    };
    return async::Completer<T>::Await(scheduler_, std::move(start));
  }

 protected:
  async::Scheduler& scheduler_;
};

// Has no thread: its calls run on the executor, where nothing else goes on meanwhile, each a
// `delay` after it could begin; so late is its end told, too.
std::unique_ptr<Worker> NewLoopWorker(async::Scheduler& scheduler,
                                      absl::AnyInvocable<Duration()> delay);
// The same, but `run` makes each call, and returns how long it has taken in simulated time.
std::unique_ptr<Worker> NewLoopWorker(async::Scheduler& scheduler,
                                      absl::AnyInvocable<Duration()> delay,
                                      absl::AnyInvocable<Duration(async::Work&)> run);

}  // namespace vlog::env

#endif  // VLOG_ENV_WORKER_H_

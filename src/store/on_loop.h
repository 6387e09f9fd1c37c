// From any thread onto the thread of a loop, and the answer back.
#ifndef VLOG_STORE_ON_LOOP_H_
#define VLOG_STORE_ON_LOOP_H_

#include <future>
#include <memory>
#include <utility>

#include "async/task_group.h"
#include "env/real/real_env.h"

namespace vlog::blocking {

template <typename R>
Task<void> Deliver(Task<R> task, std::shared_ptr<std::promise<R>> promise) {
  R result = co_await std::move(task);
  promise->set_value(std::move(result));
}

// Runs `make()` on the loop's thread and waits for the task that it returns.
template <typename R, typename Make>
R RunOn(env::LoopThread& loop, Make make) {
  auto promise = std::make_shared<std::promise<R>>();
  std::future<R> future = promise->get_future();
  loop.Post([&loop, make = std::move(make), promise]() mutable {
    async::SpawnRoot(loop.executor(), Deliver<R>(make(), promise));
  });
  return future.get();
}

}  // namespace vlog::blocking

#endif  // VLOG_STORE_ON_LOOP_H_

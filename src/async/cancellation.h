// Asio's cancellation, at the boundary between an application and the library.
//
// Internal code takes kCancelled to mean shutdown, and Asio throws at the next co_await of a
// cancelled coroutine. A public call therefore does one of two things. It waits only in
// WaitOrCancel(), or it runs its work as a task of its own, which has no cancellation slot:
//
//   Task<StatusOr<Lsn>> SharedLog::CheckTail() {
//     VLOG_CO_CANCELLABLE(async::Detach(&tasks(), CheckTail()));
//     ...
//
// The inner CheckTail() has no slot, and so goes on to the body, as all internal callers do.
// Nothing may be awaited after such a call, unless IsCancelled() is false.
#ifndef VLOG_ASYNC_CANCELLATION_H_
#define VLOG_ASYNC_CANCELLATION_H_

#include <boost/asio/cancellation_state.hpp>
#include <boost/asio/this_coro.hpp>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include "async/task_group.h"
#include "base/effect_gate.h"

// If the calling coroutine can be cancelled, returns the result of this task from it.
#define VLOG_CO_CANCELLABLE(...)                                                    \
  do {                                                                              \
    const auto vlog_caller = co_await ::boost::asio::this_coro::cancellation_state; \
    if (vlog_caller.slot().is_connected()) {                                        \
      auto vlog_call = __VA_ARGS__;                                                 \
      co_return co_await std::move(vlog_call);                                      \
    }                                                                               \
  } while (false)

namespace vlog::async {

// The results of a cancelled call that has had no effect, and of one that may have some.
Status CallCancelled();
Status CancelledInDoubt();

inline bool IsCancelled(const boost::asio::cancellation_state& caller) {
  return caller.cancelled() != boost::asio::cancellation_type::none;
}

// Event::Wait(), but CallCancelled() if the caller is cancelled before it returns. A cancellation
// also wakes the other waiters.
Task<Status> WaitOrCancel(Event* event, Instant deadline = Instant::Max());

// Runs at most once, after a cancellation, while the task runs. An error is returned to the caller
// at once, and the task goes on. OK: the task will end promptly, and its result counts.
using OnCancel = absl::AnyInvocable<Status()>;

// TaskGroup::Spawn() for work that may outlive its call. Closing a cluster limits its time.
void SpawnDetached(TaskGroup* tasks, Task<void> task, Work then = nullptr);

namespace internal {

// What a caller and its task share. Only the task owns it, so a crash that drops the task drops
// the caller too.
struct DetachedCall {
  Work resume;  // the caller; null once it has returned
  OnCancel on_cancel;
  Status* left_with = nullptr;  // in the caller's frame
  bool starting = true;
  bool begun = false;
  bool finished = false;
};

// Spawns `task`, in `tasks` unless that is null, and waits for its end or for a cancellation.
Task<void> AwaitDetached(boost::asio::any_io_executor executor, TaskGroup* tasks,
                         std::shared_ptr<DetachedCall> call, Task<void> task);

template <typename T>
Task<void> Discard(T /*result*/) {
  co_return;
}

template <typename Handle>
Task<void> Discard(StatusOr<std::unique_ptr<Handle>> result) {
  if constexpr (requires { (*result)->Close().valid(); }) {
    if (result.ok()) (void)co_await (*result)->Close();
  }
  co_return;
}

template <typename T>
Task<void> RunDetached(std::shared_ptr<DetachedCall> call, Task<T> task, std::optional<T>* result) {
  if (call->resume == nullptr) co_return;
  call->begun = true;
  T value = co_await std::move(task);
  call->finished = true;
  if (call->resume == nullptr) co_return co_await Discard(std::move(value));
  result->emplace(std::move(value));
}

}  // namespace internal

// Runs `task` in `tasks`, whose owner keeps alive what the task uses. T is Status or a StatusOr.
// A handle that the task opens for a caller that has left is closed. Without `on_cancel`, the task
// ignores cancellation. `tasks` may be null if `on_cancel` returns no error.
template <typename T>
Task<T> Detach(TaskGroup* tasks, Task<T> task, OnCancel on_cancel = CallCancelled) {
  const auto caller = co_await boost::asio::this_coro::cancellation_state;
  if (on_cancel != nullptr && IsCancelled(caller)) co_return CallCancelled();
  auto executor = co_await boost::asio::this_coro::executor;
  std::optional<T> result;
  Status left_with;
  auto call = std::make_shared<internal::DetachedCall>();
  call->on_cancel = std::move(on_cancel);
  call->left_with = &left_with;
  Task<void> run = internal::RunDetached(call, std::move(task), &result);
  Task<void> wait =
      internal::AwaitDetached(std::move(executor), tasks, std::move(call), std::move(run));
  co_await std::move(wait);
  if (result) co_return *std::move(result);
  co_return left_with;
}

// Detach() for the change that `make(gate)` returns. A cancellation closes the gate, as the timeout
// of a blocking call does.
template <typename Make>
auto DetachChange(TaskGroup* tasks, Make make, SharedGate gate = nullptr) {
  if (gate == nullptr) gate = std::make_shared<EffectGate>();
  auto change = make(gate);
  return Detach(tasks, std::move(change),
                [gate] { return gate->Close() ? CallCancelled() : CancelledInDoubt(); });
}

// Runs a task that ignores cancellation, such as a Close().
inline Task<Status> Shield(Task<Status> task) { return Detach(nullptr, std::move(task), nullptr); }
Task<void> Shield(Task<void> task);

}  // namespace vlog::async

#endif  // VLOG_ASYNC_CANCELLATION_H_

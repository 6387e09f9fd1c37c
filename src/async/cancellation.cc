#include "async/cancellation.h"

#include <boost/asio/associated_cancellation_slot.hpp>
#include <boost/asio/post.hpp>

namespace vlog::async {
namespace {

using internal::DetachedCall;

void ResumeCaller(DetachedCall& call) {
  call.on_cancel = nullptr;
  if (call.resume != nullptr) std::exchange(call.resume, nullptr)();
}

void CancelCall(const std::weak_ptr<DetachedCall>& weak) {
  const std::shared_ptr<DetachedCall> call = weak.lock();
  if (call == nullptr || call->finished || call->on_cancel == nullptr) return;
  OnCancel on_cancel = std::exchange(call->on_cancel, nullptr);
  Status why = call->begun ? on_cancel() : CallCancelled();
  if (why.ok() || call->finished) return;
  *call->left_with = std::move(why);
  ResumeCaller(*call);
}

struct StartDetached {
  boost::asio::any_io_executor executor;
  TaskGroup* tasks;
  std::shared_ptr<DetachedCall> shared;
  Task<void> task;

  template <typename Handler>
  void operator()(Handler handler) {
    const std::shared_ptr<DetachedCall> call = std::move(shared);
    auto slot = boost::asio::get_associated_cancellation_slot(handler);
    // The signal may be emitted inside a callback of the library, so the rest is posted.
    if (slot.is_connected() && call->on_cancel != nullptr) {
      slot.assign([on = executor, weak = std::weak_ptr(call)](boost::asio::cancellation_type) {
        boost::asio::post(on, [weak] { CancelCall(weak); });
      });
    }
    call->resume = std::move(handler);
    Work ended = [call, on = executor] {
      if (!call->starting) return ResumeCaller(*call);
      boost::asio::post(on, [call] { ResumeCaller(*call); });
    };
    if (tasks == nullptr) {
      SpawnRoot(executor, std::move(task), std::move(ended));
    } else {
      SpawnDetached(tasks, std::move(task), std::move(ended));
    }
    call->starting = false;
  }
};

Task<Status> WithStatus(Task<void> task) {
  co_await std::move(task);
  co_return absl::OkStatus();
}

}  // namespace

Status CallCancelled() { return absl::CancelledError("the call was cancelled"); }

Status CancelledInDoubt() {
  return absl::UnknownError("the call was cancelled, but it may still take effect");
}

Task<Status> WaitOrCancel(Event* event, Instant deadline) {
  const auto caller = co_await boost::asio::this_coro::cancellation_state;
  if (IsCancelled(caller)) co_return CallCancelled();
  // Asio clears the slot when the wait ends.
  if (caller.slot().is_connected())
    caller.slot().assign([event](boost::asio::cancellation_type) { event->NotifyAll(); });
  const Status waited = co_await event->Wait(deadline);
  co_return IsCancelled(caller) ? CallCancelled() : waited;
}

void SpawnDetached(TaskGroup* tasks, Task<void> task, Work then) {
  ++tasks->scheduler().detached_calls;
  tasks->Spawn(std::move(task),
               [scheduler = &tasks->scheduler(), then = std::move(then)]() mutable {
                 --scheduler->detached_calls;
                 if (then != nullptr) then();
               });
}

Task<void> internal::AwaitDetached(boost::asio::any_io_executor executor, TaskGroup* tasks,
                                   std::shared_ptr<DetachedCall> call, Task<void> task) {
  return boost::asio::async_initiate<const boost::asio::use_awaitable_t<>&, void()>(
      StartDetached{std::move(executor), tasks, std::move(call), std::move(task)},
      boost::asio::use_awaitable);
}

Task<void> Shield(Task<void> task) { (void)co_await Shield(WithStatus(std::move(task))); }

}  // namespace vlog::async

// A wait that Scheduler::Stop() does not end.
#ifndef VLOG_ASYNC_AWAIT_ALWAYS_H_
#define VLOG_ASYNC_AWAIT_ALWAYS_H_

#include <utility>

#include "async/scheduler.h"

namespace vlog::async {

// Calls `start(resume)`, and returns when `resume`, a Work, has been called on the executor. It is
// for work on another thread that must have ended before its memory is freed.
template <typename Start>
Task<void> AwaitAlways(Start start) {
  return boost::asio::async_initiate<const boost::asio::use_awaitable_t<>&, void()>(
      [start = std::move(start)](auto handler) mutable { start(Work(std::move(handler))); },
      boost::asio::use_awaitable);
}

}  // namespace vlog::async

#endif  // VLOG_ASYNC_AWAIT_ALWAYS_H_

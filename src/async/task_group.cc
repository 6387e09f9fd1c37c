#include "async/task_group.h"

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/post.hpp>
#include <exception>

#include "async/step_counter.h"

namespace vlog::async {
namespace {

std::string ExceptionText(const std::exception_ptr& error) {
  try {
    std::rethrow_exception(error);
  } catch (const std::exception& known) {
    return known.what();
  } catch (...) {
    return "it is no std::exception";
  }
}

Task<void> PostUnlessWaited(Task<void> task, const StepCounter* counter) {
  const uint64_t first_step = counter->steps();
  co_await std::move(task);
  if (counter->steps() != first_step) co_return;
  co_await boost::asio::post(boost::asio::use_awaitable);
}

// Before Boost 1.89, co_spawn posts once more after a task that has never waited. A simulated task
// does that itself, so that a seed takes the same steps with every version.
Task<void> WithFixedSteps(const boost::asio::any_io_executor* executor, Task<void> task) {
  auto& context = boost::asio::query(*executor, boost::asio::execution::context);
  if (!boost::asio::has_service<StepCounter>(context)) return task;
  return PostUnlessWaited(std::move(task), &boost::asio::use_service<StepCounter>(context));
}

}  // namespace

void TaskGroup::Spawn(Task<void> task) { Spawn(std::move(task), nullptr); }

void TaskGroup::Spawn(Task<void> task, Work then) {
  ++active_;
  auto done = [this, then = std::move(then)](std::exception_ptr error) mutable {
    VLOG_CHECK(!error, "an exception has left a task: " + ExceptionText(error));
    if (--active_ == 0) idle_.NotifyAll();
    if (then != nullptr) then();
  };
  task = WithFixedSteps(&scheduler_.executor(), std::move(task));
  boost::asio::co_spawn(scheduler_.executor(), std::move(task), std::move(done));
}

void SpawnRoot(boost::asio::any_io_executor executor, Task<void> task, Work then) {
  auto done = [then = std::move(then)](std::exception_ptr error) mutable {
    VLOG_CHECK(!error, "an exception has left a task: " + ExceptionText(error));
    if (then != nullptr) then();
  };
  task = WithFixedSteps(&executor, std::move(task));
  boost::asio::co_spawn(std::move(executor), std::move(task), std::move(done));
}

Task<void> TaskGroup::Join() {
  // When the node stops, each wait ends at once but still as work of its own: the tasks unwind in
  // between, so this loop ends.
  while (active_ > 0) (void)co_await idle_.Wait();
}

}  // namespace vlog::async

#include "run_on.h"

namespace vlog::bench {
namespace {

Task<void> Store(boost::asio::io_context* context, Task<Status> task, Status* result) {
  *result = co_await std::move(task);
  // A measurement that failed has not closed its log, whose tasks must not run any more.
  if (!result->ok()) context->stop();
}

}  // namespace

Status RunOn(boost::asio::io_context& context, Task<Status> task) {
  Status result = absl::CancelledError("the loop ended early");
  async::SpawnRoot(context.get_executor(), Store(&context, std::move(task), &result));
  context.run();
  return result;
}

}  // namespace vlog::bench

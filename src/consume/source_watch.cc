#include "consume/source_watch.h"

#include <algorithm>
#include <utility>

namespace vlog::consume {
namespace {

constexpr Duration kSourceLookEvery = std::chrono::seconds(1);

}  // namespace

SourceWatch::SourceWatch(virtuallog::SharedLog& source, std::function<bool()> is_busy,
                         std::function<void()> looked)
    : source_(source), state_(std::make_shared<State>(source.env().scheduler())) {
  state_->is_busy = std::move(is_busy);
  state_->looked = std::move(looked);
}

void SourceWatch::Wake() {
  state_->woken = true;
  if (!state_->closed && !std::exchange(state_->running, true))
    source_.Spawn(Run(&source_, state_));
}

void SourceWatch::Close() {
  state_->closed = true;
  state_->closing.NotifyAll();
}

Task<void> SourceWatch::Run(virtuallog::SharedLog* source, std::shared_ptr<State> state) {
  while (!state->closed && state->status.ok() && !source->closing()) {
    const Status slept =
        co_await state->closing.Wait(source->env().scheduler().Now() + kSourceLookEvery);
    if (!absl::IsDeadlineExceeded(slept) || state->closed) break;
    if (!std::exchange(state->woken, false) && !state->is_busy()) break;
    const StatusOr<Lsn> point = co_await source->TrimPoint();
    if (state->closed) break;
    if (point.ok()) state->trim_point = std::max(state->trim_point, *point);
    if (absl::IsNotFound(point.status()) || absl::IsPermissionDenied(point.status()))
      state->status = point.status();
    state->looked();
  }
  state->running = false;
}

}  // namespace vlog::consume

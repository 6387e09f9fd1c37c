#include "archive/workers.h"

#include "env/start_threads.h"

namespace vlog::archive {

Task<Status> Workers::Wait(Instant deadline) {
  Status waited;
  if (!closed_) waited = co_await changed_.Wait(deadline);
  if (closed_) co_return absl::UnavailableError("the process is stopping");
  if (absl::IsDeadlineExceeded(waited))
    co_return absl::UnavailableError("the archive operation timed out");
  co_return waited;
}

Task<StatusOr<size_t>> Workers::Take(Instant deadline) {
  while (closed_ || (idle_.empty() && workers_.size() == most_)) {
    Status waited = co_await Wait(deadline);
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  if (idle_.empty()) {
    const Status started = env::StartThreads([this] { workers_.push_back(env_.NewWorker()); });
    VLOG_CO_RETURN_IF_ERROR(started);
    if (begin_ != nullptr) workers_.back()->Start(begin_, [] {});
    co_return workers_.size() - 1;
  }
  size_t slot = idle_.back();
  idle_.pop_back();
  co_return slot;
}

void Workers::Start(size_t slot, async::Work call, std::shared_ptr<bool> ended) {
  workers_[slot]->Start(std::move(call), [this, slot, ended = std::move(ended)] {
    *ended = true;
    idle_.push_back(slot);
    changed_.NotifyAll();
  });
}

void Workers::Close() {
  closed_ = true;
  changed_.NotifyAll();
}

}  // namespace vlog::archive

#include "env/retry.h"

#include <algorithm>

namespace vlog::env {

// After a long time without a failure, the next one belongs to another outage.
bool Retry::IsFresh() const {
  return failures_ == 0 || env_->scheduler().Now() - last_ > std::chrono::seconds(15);
}

Duration Retry::lasted() const { return IsFresh() ? Duration(0) : last_ - first_; }

Duration Retry::NextPause() {
  constexpr Backoff kPauses{std::chrono::milliseconds(10), std::chrono::milliseconds(200)};
  if (IsFresh()) failures_ = 0;
  last_ = env_->scheduler().Now();
  if (failures_++ == 0) first_ = last_;
  // Attempts that take long themselves need no long pause at once.
  return std::min(PauseInOutage(kPauses.After(failures_), lasted()),
                  Backoff{kPauses.first, std::chrono::hours(1)}.After(failures_));
}

Instant Retry::NextAttempt() {
  const Duration pause = NextPause();
  return last_ + Jittered(pause * 2 / 3, env_->RandomId());
}

Task<Status> Retry::Pause(Instant deadline) {
  const Instant until = std::min(NextAttempt(), deadline);
  if (news_ == nullptr) co_return co_await env_->scheduler().SleepUntil(until);
  Status waited = co_await news_->Wait(until);
  co_return absl::IsDeadlineExceeded(waited) ? absl::OkStatus() : waited;
}

Task<bool> Retry::After(Status error, Instant deadline) {
  if (!IsTransient(error) || env_->scheduler().Now() >= deadline) co_return false;
  Status paused = co_await Pause(deadline);
  co_return paused.ok();
}

}  // namespace vlog::env

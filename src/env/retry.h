// Which errors are worth another attempt, and when it is made.
#ifndef VLOG_ENV_RETRY_H_
#define VLOG_ENV_RETRY_H_

#include "async/event.h"
#include "base/backoff.h"
#include "env/env.h"

namespace vlog::env {

// What an outage causes. A write that ends in kUnknown may have taken effect, so only callers that
// can repeat it safely may retry.
inline bool IsTransient(const Status& error) {
  return absl::IsUnavailable(error) || absl::IsUnknown(error) || absl::IsDeadlineExceeded(error);
}
// The same, or a lost race or a lack of room, for callers that decide anew in each attempt.
inline bool IsRetryable(const Status& error) {
  return IsTransient(error) || absl::IsAborted(error) || absl::IsResourceExhausted(error);
}

// The pauses of one series of attempts. They double from 10 to 200 ms, and then follow
// PauseInOutage(). Jitter shortens each by up to a third.
//
// Thread rule: the Env's executor. Env and `news` outlive it.
class Retry {
 public:
  // A notification of `news`, which may be null, ends a pause.
  explicit Retry(Env& env, async::Event* news = nullptr) : env_(&env), news_(news) {}

  // Pauses after a transient error. False: the error is of another kind, the deadline has passed
  // before the pause, or the process is stopping.
  Task<bool> After(Status error, Instant deadline = Instant::Max());
  // Pauses after any failure. kCancelled: the process is stopping.
  Task<Status> Pause(Instant deadline = Instant::Max());

  // These two count a failure for callers that wait by themselves. The first has no jitter, because
  // rpc::Peers::Retry() adds it.
  Duration NextPause();
  Instant NextAttempt();
  // An attempt has succeeded.
  void Reset() { failures_ = 0; }
  // Since the first failure; 0 if there is none.
  Duration lasted() const;

 private:
  bool IsFresh() const;

  Env* env_;
  async::Event* news_;
  int64_t failures_ = 0;
  Instant first_;
  Instant last_;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_RETRY_H_

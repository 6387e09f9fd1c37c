#include "store/call.h"

#include "base/backoff.h"
#include "store/store_loop.h"

namespace vlog::blocking {

Status Op::TimedOut() const {
  const std::string advice = "; check the disk, or the cluster with 'vlog status'";
  if ((gate != nullptr && !gate->Close()) || writes())
    return absl::UnknownError("timed out, but it may still take effect" + advice);
  return absl::DeadlineExceededError("timed out" + advice);
}

Status Op::Explain(const Status& error) const {
  const bool external = absl::IsUnknown(error) || absl::IsUnavailable(error) ||
                        absl::IsDeadlineExceeded(error) || absl::IsResourceExhausted(error) ||
                        absl::IsDataLoss(error) || absl::IsInternal(error);
  if (doing == nullptr || !external) return error;
  return Annotate(error, name.empty() ? doing : absl::StrCat(doing, " '", name, "'"));
}

StoreCall::StoreCall(StoreLoop& loop, Op op) : loop_(loop), op_(std::move(op)) {
  if (op_.writes()) {
    loop.BeginWrite();
    epoch_ = loop.write_epoch();
  }
  const std::optional<Duration> timeout = loop.TimeoutOf(op_);
  if (timeout) deadline_ = loop.scheduler().Now() + *timeout + op_.wait;
  if (op_.retries()) retry_until_ = timeout ? deadline_ : loop.DefaultDeadline();
  if (op_.gate != nullptr) op_.gate->retry_until = retry_until_;
}

std::shared_ptr<StoreCall> StoreCall::Begin(StoreLoop& loop, Op op,
                                            absl::AnyInvocable<void(Status)> timed_out) {
  auto call = std::make_shared<StoreCall>(loop, std::move(op));
  if (call->deadline_ == Instant::Max()) return call;
  auto expire = [call, timed_out = std::move(timed_out)]() mutable {
    const bool creates = call->op_.gate != nullptr && !call->op_.gate->Close();
    const bool not_done =
        !call->last_error_.ok() && (call->pausing_ || !(call->op_.writes() || creates));
    Status error =
        call->End(not_done ? Annotate(call->last_error_, "timed out") : call->op_.TimedOut());
    if (timed_out) timed_out(std::move(error));
  };
  call->timer_ = loop.scheduler().StartTimer(call->deadline_, std::move(expire));
  return call;
}

Status StoreCall::End(const Status& result) {
  if (std::exchange(ended_, true)) return result;
  epoch_.reset();
  if (timer_ != 0) loop_.scheduler().CancelTimer(timer_);
  const Status outcome =
      maybe_done_ && !result.ok() ? absl::UnknownError(result.message()) : result;
  const bool passed = op_.gate != nullptr && !op_.gate->Close();
  if (op_.writes()) return op_.Explain(loop_.EndWrite(outcome));
  if (passed) return op_.Explain(outcome);
  return op_.Explain(op_.times_out() && absl::IsUnknown(result)
                         ? absl::UnavailableError(result.message())
                         : result);
}

Task<bool> StoreCall::Pause(Status error) {
  last_error_ = std::move(error);
  pausing_ = true;
  if (op_.writes() || (op_.gate != nullptr && op_.gate->passed())) {
    maybe_done_ = maybe_done_ || absl::IsUnknown(last_error_);
    if ((maybe_done_ && op_.late == Late::kOnce) || HasCause(last_error_, kCauseUnrepeatable))
      co_return false;
  }
  if (op_.writes()) {
    // The same code also reports refusals, which waiting does not change.
    Status available = co_await loop_.home().CheckAvailable();
    if (std::exchange(refused_, !env::IsTransient(available)) && refused_) co_return false;
  }
  if (!retry_) retry_ = loop_.NewRetry(op_.name);
  Status slept = co_await retry_->Pause();
  pausing_ = false;
  co_return slept.ok() && !ended_ && (op_.writes() || !loop_.closed()) &&
      loop_.scheduler().Now() < retry_until_;
}

}  // namespace vlog::blocking

#include "consume/lease.h"

#include <algorithm>

#include "consume/retryable.h"
#include "virtuallog/log_table.h"
#include "virtuallog/state_upkeep.h"

namespace vlog::consume {
namespace {

using virtuallog::ConsumerState;

// Waits are cut into pieces of this length, so that Close() need not wait longer.
constexpr Duration kLeasePiece = std::chrono::milliseconds(500);
// A standby reads the state at most this often.
constexpr Duration kLeasePause = std::chrono::milliseconds(50);
// A holder that writes more often than this notices a rival by its next write.
constexpr Duration kBusy = std::chrono::milliseconds(100);
// After a conflict, so that an operator can read the state and write it before the holder does.
constexpr Duration kYield = std::chrono::milliseconds(200);
constexpr Duration kReleaseTimeout = std::chrono::seconds(2);
// An acquisition waits so long for a trim that it has started, because its process may exit soon.
constexpr Duration kTrimWait = std::chrono::seconds(1);

Status Lost() {
  return absl::AbortedError(
      "the lease was lost: it could not be renewed, or another process took it");
}
Status LeaseClosed() { return absl::CancelledError("the lease is closed"); }

Status StillHeld(const std::string& holder, Duration left, bool on_nodes) {
  return absl::UnavailableError(
      absl::StrFormat("%s holds it; if that process has died, %s %.1f s", holder,
                      on_nodes ? "the lease ends in" : "keep this store open and try for another",
                      std::chrono::duration<double>(
                          std::chrono::ceil<std::chrono::duration<int64_t, std::deci>>(left))
                          .count()));
}

}  // namespace

Status CheckLease(Duration length) {
  if (length >= std::chrono::milliseconds(100) && length <= std::chrono::hours(1)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError("the length of a lease must be from 100 ms to one hour");
}

Task<StatusOr<std::unique_ptr<Lease>>> Lease::Open(virtuallog::LogStore& store, std::string name,
                                                   Duration length, SharedGate gate) {
  Status valid = CheckLease(length);
  VLOG_CO_RETURN_IF_ERROR(valid);
  const StatusOr<virtuallog::HeldLog> log =
      co_await HoldOrCreate(&store, name + virtuallog::kLeaseSuffix, gate);
  VLOG_CO_RETURN_IF_ERROR(log);
  co_return std::make_unique<Lease>(store, *log, length, nullptr);
}

Lease::Lease(virtuallog::LogStore& store, const virtuallog::HeldLog& log, Duration length,
             std::function<Status(ConsumerState&)> adopt)
    : store_(store),
      held_log_(log),
      log_(*log),
      length_(length),
      adopt_(std::move(adopt)),
      id_(log->env().RandomId()),
      writer_(*log),
      changed_(scheduler()),
      stop_(scheduler()),
      tasks_(scheduler()) {
  tasks_.Spawn(Renew());
}

bool Lease::held() const { return owned_ && !closing_ && log_.env().NowWithSleep() < held_until_; }

Task<Status> Lease::Acquire(Instant deadline) {
  if (std::exchange(acquiring_, true)) {
    co_return absl::InvalidArgumentError("another call is acquiring this lease already");
  }
  Status result;
  env::Retry retry(log_.env(), &stop_);
  while (!held()) {
    Instant until = std::min(deadline, scheduler().Now() + kLeasePiece);
    result = LeaseClosed();
    if (!closing_) result = co_await TryAcquire(until);
    if (result.ok()) continue;
    if (!IsRetryable(result)) break;
    result = absl::DeadlineExceededError("the lease '" + log_.name() +
                                         "' was not acquired in time: " + Message(result));
    if (scheduler().Now() >= deadline) break;
    if (scheduler().Now() < until && !closing_) (void)co_await retry.Pause(deadline);
  }
  acquiring_ = false;
  changed_.NotifyAll();
  co_return held() ? absl::OkStatus() : result;
}

Task<Status> Lease::TryAcquire(Instant deadline) {
  // Its time has run out, but a renewal may still succeed.
  if (writing_) co_return co_await changed_.Wait(deadline);
  if (owned_) co_return co_await Write();
  if (scheduler().Now() < yield_until_) co_return Lost();

  StatusOr<virtuallog::LastState> last = co_await virtuallog::ReadLastState(log_);
  VLOG_CO_RETURN_IF_ERROR(last);
  if (closing_) co_return LeaseClosed();
  if (!last->state && last->tail > Lsn()) {
    co_return absl::FailedPreconditionError(
        "the log '" + log_.name() +
        "' holds other records, or was trimmed; delete it first to use it for a lease");
  }
  tail_ = last->tail;
  state_ = std::move(last->state).value_or(ConsumerState());
  bool dead = store_.lock_id() != 0 && state_.lock_id != store_.lock_id();
  bool free = state_.holder_id == 0 || state_.holder_id == id_ || dead;
  virtuallog::StateUpkeep::Age age;
  if (!free) age = co_await log_.state_upkeep().AgeOf(last->at, last->id);
  if (closing_) co_return LeaseClosed();
  if (!free && age.at_least < state_.lease) {
    const Instant ends = scheduler().Now() + (state_.lease - age.at_least);
    std::unique_ptr<virtuallog::Reader> reader = log_.NewReader(tail_);
    Status more = co_await reader->AwaitMore(std::min(deadline, ends));
    if (!more.ok() && !IsRetryable(more)) co_return more;
    if (scheduler().Now() >= ends) co_return absl::OkStatus();
    co_return StillHeld(state_.holder, more.ok() ? state_.lease : ends - scheduler().Now(),
                        age.on_nodes);
  }
  Status adopted = adopt_ ? adopt_(state_) : absl::OkStatus();
  VLOG_CO_RETURN_IF_ERROR(adopted);
  state_.holder_id = id_;
  state_.holder = log_.env().ProcessName();
  state_.lock_id = store_.lock_id();
  state_.lease = length_;
  Lsn token = tail_;
  Status written = co_await Write();
  VLOG_CO_RETURN_IF_ERROR(written);
  token_ = token;
  co_await log_.state_upkeep().AwaitTrim(scheduler().Now() + std::min(kTrimWait, length_ / 3));
  co_return written;
}

Task<Status> Lease::Commit() {
  while (writing_) {
    Status waited = co_await changed_.Wait();
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  if (!owned_) co_return Lost();
  co_return co_await Write();
}

Task<Status> Lease::Write() {
  writing_ = true;
  wrote_at_ = scheduler().Now();
  Instant until = log_.env().NowWithSleep() + length_;
  state_.written = log_.env().WallNow();
  std::vector<std::string> record;
  const size_t bytes = record.emplace_back(virtuallog::EncodeState(state_)).size();
  StatusOr<Lsn> lsn = co_await writer_.AppendAt(tail_, std::move(record), Instant::Max());
  writing_ = false;
  if (lsn.ok()) held_until_ = until;
  SetOwned(lsn.ok());
  changed_.NotifyAll();
  if (virtuallog::TailOfConflict(lsn.status())) yield_until_ = scheduler().Now() + kYield;
  if (!lsn.ok()) co_return IsRetryable(lsn.status()) ? Lost() : lsn.status();
  tail_ = *lsn + 1;
  if (!closing_) log_.state_upkeep().Wrote(*lsn, bytes);
  co_return absl::OkStatus();
}

Task<void> Lease::Renew() {
  env::Retry retry(log_.env(), &stop_);
  while (!closing_ && !scheduler().stopping()) {
    Instant now = scheduler().Now();
    Instant due = wrote_at_ + length_ / 3;
    if (!owned_ || writing_) {
      (void)co_await changed_.Wait();
    } else if (now >= due) {
      (void)co_await Write();  // the holder finds a failure when it acquires the lease again
    } else if (now < wrote_at_ + kBusy) {
      (void)co_await stop_.Wait(std::min(due, wrote_at_ + kBusy));
    } else {
      co_await WatchForRival(std::min(due, now + kLeasePiece), &retry);
    }
  }
}

Task<void> Lease::WatchForRival(Instant until, env::Retry* retry) {
  if (watch_ == nullptr || watch_->position() != tail_) watch_ = log_.NewReader(tail_);
  Status more = co_await watch_->AwaitMore(until);
  if (more.ok() || !IsRetryable(more)) {
    if (!writing_ && watch_->position() == tail_) SetOwned(false);
  } else if (!absl::IsDeadlineExceeded(more)) {
    (void)co_await retry->Pause(until);
  }
}

void Lease::SetOwned(bool owned) {
  owned_ = owned;
  if (published_ != nullptr) *published_ = owned ? held_until_ : Instant();
}

Task<void> Lease::Release() {
  state_.holder_id = 0;
  (void)co_await Commit();  // otherwise the lease runs out
  SetOwned(false);
}

Task<void> Lease::Close() {
  if (!std::exchange(closing_, true)) {
    stop_.NotifyAll();
    changed_.NotifyAll();
    async::TimerId limit =
        scheduler().StartTimer(scheduler().Now() + kReleaseTimeout, [this] { writer_.Close(); });
    co_await Release();
    scheduler().CancelTimer(limit);
    writer_.Close();
  }
  while (acquiring_ || writing_) (void)co_await changed_.Wait();
  co_await tasks_.Join();
}

}  // namespace vlog::consume

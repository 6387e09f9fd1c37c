#include "consume/lease.h"

#include <algorithm>

#include "consume/retryable.h"
#include "virtuallog/log_table.h"
#include "virtuallog/state_upkeep.h"
#include "virtuallog/store_calls.h"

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

// Of a lease's length, how much its holder counts, and after how much it renews.
Duration CountedPart(Duration length) { return length / 5 * 4; }
Duration RenewalPart(Duration length) { return length / 5; }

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
  VLOG_CO_CANCELLABLE(DetachChange(
      store, [&](SharedGate own) { return Open(store, std::move(name), length, std::move(own)); }));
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

Instant Lease::HeldUntil() const {
  return owned_ && wanted_ && !releasing_ && !closing_ ? held_until_ : Instant();
}

bool Lease::held() const { return log_.env().NowWithSleep() < HeldUntil(); }

Task<Status> Lease::Acquire(Instant deadline) {
  if (closing_) co_return LeaseClosed();
  if (acquiring_)
    co_return absl::InvalidArgumentError("another call is acquiring this lease already");
  acquiring_ = wanted_ = true;
  deadline_ = deadline;
  if (!held() && !std::exchange(pursuing_, true)) {
    pursued_since_ = scheduler().Now();
    outcome_ = absl::UnavailableError("its log does not answer");
    tasks_.Spawn(Pursue());
  }
  const Instant limit = std::max(deadline, pursued_since_ + kLeastWait);
  Status waited;
  while (waited.ok() && pursuing_ && wanted_ && !closing_)
    waited = co_await async::WaitOrCancel(&changed_, limit);
  const bool acquired = held();
  if (!acquired) GiveUp();
  acquiring_ = false;
  Publish();
  if (closing_) changed_.NotifyAll();
  if (acquired) co_return absl::OkStatus();
  if (closing_) co_return LeaseClosed();
  if (absl::IsCancelled(waited)) co_return waited;
  if (!IsRetryable(outcome_)) co_return outcome_;
  co_return absl::DeadlineExceededError("the lease '" + log_.name() +
                                        "' was not acquired in time: " + Message(outcome_));
}

void Lease::GiveUp() {
  if (!acquiring_ || held()) return;
  wanted_ = false;
  changed_.NotifyAll();
}

Task<void> Lease::Pursue() {
  env::Retry retry(log_.env(), &stop_);
  while (wanted_ && !closing_ && !held()) {
    const Instant until = std::min(deadline_, scheduler().Now() + kLeasePiece);
    const Status tried = co_await TryAcquire(until);
    if (tried.ok()) continue;
    if (!absl::IsDeadlineExceeded(tried)) outcome_ = tried;
    if (!IsRetryable(tried) || scheduler().Now() >= deadline_) break;
    if (scheduler().Now() < until && !closing_) (void)co_await retry.Pause(deadline_);
  }
  pursuing_ = false;
  changed_.NotifyAll();
}

// OK: it has made progress, so the next attempt follows at once.
Task<Status> Lease::TryAcquire(Instant deadline) {
  // Its time has run out, but a renewal may still succeed.
  if (writing_ || releasing_)
    co_return co_await changed_.Wait(std::max(deadline, pursued_since_ + kLeastWait));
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
  if (closing_ || !wanted_) co_return absl::OkStatus();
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
  if (published_token_ != nullptr) *published_token_ = token;
  Status written = co_await Write();
  VLOG_CO_RETURN_IF_ERROR(written);
  token_ = token;
  co_await log_.state_upkeep().AwaitTrim(scheduler().Now() +
                                         std::min(kTrimWait, RenewalPart(length_)));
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
  Instant until = log_.env().NowWithSleep() + CountedPart(length_);
  state_.written = log_.env().WallNow();
  std::vector<std::string> record;
  const size_t bytes = record.emplace_back(virtuallog::EncodeState(state_)).size();
  StatusOr<Lsn> lsn = co_await writer_.AppendAt(tail_, std::move(record), Instant::Max());
  writing_ = false;
  if (lsn.ok()) held_until_ = until;
  if (lsn.ok() && log_.env().NowWithSleep() >= until) {
    outcome_ = absl::UnavailableError(
        "a write takes more than four fifths of its length; check the disks, or use a longer "
        "lease");
  }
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
    Instant due = wrote_at_ + RenewalPart(length_);
    if (!owned_ || writing_ || releasing_) {
      (void)co_await changed_.Wait();
    } else if (!wanted_) {
      BeginRelease();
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

void Lease::Publish() {
  if (published_ != nullptr) *published_ = HeldUntil();
}

void Lease::SetOwned(bool owned) {
  owned_ = owned;
  Publish();
}

void Lease::BeginRelease() {
  if (!std::exchange(releasing_, true)) tasks_.Spawn(WriteRelease());
  Publish();
}

Task<void> Lease::WriteRelease() {
  Status waited;
  while (writing_ && waited.ok()) waited = co_await changed_.Wait();
  if (owned_ && waited.ok()) {
    state_.holder_id = 0;
    (void)co_await Write();  // otherwise the lease runs out
  }
  releasing_ = false;
  SetOwned(false);
  changed_.NotifyAll();
}

Task<void> Lease::Release() {
  BeginRelease();
  VLOG_CO_CANCELLABLE(async::Shield(AwaitRelease()));
  co_await AwaitRelease();
}

Task<void> Lease::AwaitRelease() {
  const Instant limit = scheduler().Now() + kReleaseTimeout;
  for (Status waited; releasing_ && waited.ok();) waited = co_await changed_.Wait(limit);
}

Task<void> Lease::Close() {
  if (!std::exchange(closing_, true)) {
    stop_.NotifyAll();
    changed_.NotifyAll();
    BeginRelease();
  }
  VLOG_CO_CANCELLABLE(async::Shield(Close()));
  co_await AwaitRelease();
  writer_.Close();
  while (acquiring_ || writing_) (void)co_await changed_.Wait();
  co_await tasks_.Join();
}

}  // namespace vlog::consume

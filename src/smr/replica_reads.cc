#include "smr/replica_impl.h"

#include <algorithm>

#include "async/yield.h"
#include "base/send_window.h"
#include "smr/detached_read.h"

namespace vlog::smr {
namespace {

// Between two records that only tell the time; and before one, so that not all replicas write it.
constexpr Duration kTickPause = std::chrono::milliseconds(100);
constexpr uint64_t kTickSpreadMicros = 5000;
constexpr int64_t kLongestTimerMillis = 3'600'000;
constexpr int kChecksPerTrip = 16;
constexpr int kMostChecks = 4 * kChecksPerTrip;

}  // namespace

Task<Status> Replica::Impl::Await(async::Event* event, CallLimit limit) {
  const bool cancels = limit.cancelled != nullptr;
  if (cancels && (*limit.cancelled)()) co_return async::CallCancelled();
  const Instant until =
      cancels ? std::min(limit.deadline, scheduler.Now() + kLook) : limit.deadline;
  const Status waited = co_await event->Wait(until);
  if (!absl::IsDeadlineExceeded(waited)) co_return waited;
  if (until < limit.deadline) co_return absl::OkStatus();
  const std::string repair = ended() ? "" : log.DescribeRepairAt(place().position);
  co_return repair.empty() ? waited : absl::DeadlineExceededError(repair);
}

Task<Status> Replica::Impl::SyncWithin(Self self, Duration age, CallLimit limit) {
  VLOG_CO_CANCELLABLE(DetachedRead::Run(
      self->log, nullptr, limit, [&](auto, CallLimit own) { return SyncWithin(self, age, own); }));
  std::optional<FreshReads::Checked> checked = self->reads.checked;
  bool young =
      checked && age > Duration(0) && self->log.env().NowWithSleep() - checked->began <= age;
  if (!young) co_return co_await Sync(self, limit);
  while (!self->ended() && self->halted.ok() && self->place().position < checked->tail) {
    Status waited = co_await self->Await(&self->moved, limit);
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  if (self->ended()) co_return self->WhyEnded();
  co_return self->halted;
}

Task<Status> Replica::Impl::Sync(Self self, CallLimit limit) {
  VLOG_CO_CANCELLABLE(DetachedRead::Run(self->log, nullptr, limit,
                                        [&](auto, CallLimit own) { return Sync(self, own); }));
  const Instant deadline = limit.deadline;
  if (self->reads_only()) {
    co_return absl::FailedPreconditionError(
        "cannot sync with the log's tail: this replica is read-only");
  }
  if (self->ended()) co_return self->WhyEnded();
  for (env::Retry retry = self->log.NewRetry();;) {
    if (self->ended()) co_return self->WhyEnded();
    if (!self->halted.ok()) co_return self->halted;
    std::shared_ptr<FreshReads::Round> round = self->reads.Join(self->appender->next_seq());
    if (!std::exchange(self->reads.checking, true)) self->log.Spawn(Check(self));
    while (!round->result) {
      Status waited = co_await self->Await(&round->ended, limit);
      VLOG_CO_RETURN_IF_ERROR(waited);
    }
    Status result = *round->result;
    if (self->gone) co_return self->WhyEnded();  // the machine may be gone too
    if (!env::IsTransient(result)) co_return result;
    if (self->scheduler.Now() >= deadline) co_return absl::DeadlineExceededError(Message(result));
    Status slept = co_await retry.Pause(deadline);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
}

Task<void> Replica::Impl::Check(Self self) {
  // All who ask in this turn of the loop share the check.
  (void)co_await async::Yield(self->scheduler);
  while (!self->ended()) {
    std::shared_ptr<FreshReads::Round> round = self->reads.Begin();
    if (round == nullptr) break;
    // Over a long distance the checks overlap, so that no read waits for an earlier one.
    const Duration distance = DistanceOf(self->log.round_trip());
    if (++self->reads.checks >= kMostChecks || distance == Duration(0) ||
        self->wakes() <= self->MachineNow()) {
      co_await CheckFor(self, round);
    } else {
      self->log.Spawn(CheckFor(self, round));
      (void)co_await self->scheduler.Sleep(distance / kChecksPerTrip);
    }
  }
  self->reads.checking = false;
  if (self->ended()) self->reads.EndAll(self->WhyEnded());
}

Task<void> Replica::Impl::CheckFor(Self self, std::shared_ptr<FreshReads::Round> round) {
  // As fresh as a check, and it tells the time.
  bool told = self->ended();
  if (!told && self->wakes() <= self->MachineNow()) told = co_await Tick(self);
  const Instant began = self->log.env().NowWithSleep();
  StatusOr<Lsn> tail;
  if (!told) tail = co_await self->log.CheckTail();
  --self->reads.checks;
  if (self->ended()) self->reads.EndAll(self->WhyEnded());
  if (told || self->ended()) co_return;
  if (!tail.ok()) {
    FreshReads::End(*round, tail.status());
  } else {
    round->tail = *tail;
    if (*tail > self->place().position) self->Wake();
    if (!self->reads.checked || self->reads.checked->began <= began)
      self->reads.checked = {began, *tail};
  }
  self->reads.Applied(self->place().position, self->own_end);
}

Task<bool> Replica::Impl::Tick(Self self) {
  self->ticked_at = self->scheduler.Now();
  using Completer = async::Completer<StatusOr<std::string>>;
  auto start = [self](Completer completer) {
    self->Propose(RecordKind::kTick, std::string_view(), Proposer(Done(std::move(completer))));
  };
  StatusOr<std::string> told = co_await Completer::Await(self->scheduler, std::move(start));
  co_return told.ok();
}

void Replica::Impl::WakeLater() {
  if (appender == nullptr || snapshots.passive() || !started || ended()) return;
  WallTime wakes = this->wakes();
  if (wakes == woken_for) return;
  woken_for = wakes;
  if (wake_timer != 0) scheduler.CancelTimer(std::exchange(wake_timer, 0));
  if (wakes.unix_millis == INT64_MAX) return;
  WallTime now = MachineNow();
  int64_t millis = 0;
  if (wakes > now) millis = std::min(wakes.unix_millis - now.unix_millis, kLongestTimerMillis);
  StartWakeTimer(scheduler.Now() + std::chrono::milliseconds(millis));
}

void Replica::Impl::StartWakeTimer(Instant when) {
  when = std::max(when, ticked_at + kTickPause);
  when = when + std::chrono::microseconds(log.env().RandomBelow(kTickSpreadMicros));
  wake_timer = scheduler.StartTimer(when, [weak = weak_from_this()] {
    Self self = weak.lock();
    if (self == nullptr || self->ended()) return;
    self->wake_timer = 0;
    self->woken_for.reset();
    bool due = self->wakes() <= self->MachineNow();
    if (due) self->ticked_at = self->scheduler.Now();
    // Entries that wait to be applied tell the time as well.
    if (due && self->caught_up) {
      self->Propose(RecordKind::kTick, std::string_view(),
                    Proposer(Done([](const StatusOr<std::string>&) {})));
    }
    self->WakeLater();
  });
}

}  // namespace vlog::smr

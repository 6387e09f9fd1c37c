// How a replica notices that it is slow, and tells the others.
#include <algorithm>

#include "smr/replica_impl.h"

namespace vlog::smr {
namespace {

constexpr Duration kFlushBeat = std::chrono::seconds(2);
// Ending a hold that does not expire may exceed the deadline by this much.
constexpr Duration kLastBeat = std::chrono::milliseconds(100);

}  // namespace

bool Replica::Impl::IsIdle() const {
  return started && caught_up && memory.empty() && !turning && !rewound && rebuilds == nullptr &&
         proposals.count() == 0 && (images == nullptr || images->waiting_bytes() == 0) &&
         snapshots.IsIdle(view());
}

// A late event loop says nothing about a replica that waits for records, so that one checks no
// tail.
void Replica::Impl::Pulse() {
  if (ended() || options.only_status) return;
  const Instant now = scheduler.Now();
  if ((quiet || waits_since <= now - kWaited) && IsIdle()) return;
  if (snapshots.Pulse(view()) && opened && images != nullptr && !std::exchange(checking_lag, true))
    log.Spawn(MarkTail(shared_from_this()));
  Beat();
  pulse.Set(scheduler, now + kPulse, weak_from_this(), &Impl::Pulse);
}

void Replica::Impl::Wake() {
  quiet = false;
  if (sleeper != nullptr) std::exchange(sleeper, nullptr)->StopWaiting();
  if (pulse.due() != Instant::Max() || ended()) return;
  snapshots.lag().Idle(scheduler.Now());
  pulse.Set(scheduler, scheduler.Now() + kPulse, weak_from_this(), &Impl::Pulse);
}

Task<void> Replica::Impl::MarkTail(Self self) {
  LagMeter::Mark mark{Lsn(), self->scheduler.Now(), self->clock.Now()};
  StatusOr<Lsn> tail = co_await self->log.CheckTail();
  self->checking_lag = false;
  if (!tail.ok() || self->ended()) co_return;
  mark.tail = *tail;
  self->snapshots.lag().Set(mark);
  self->snapshots.lag().Applied(self->place().position);
  if (self->snapshots.lag().marked()) self->Wake();
}

void Replica::Impl::Beat() {
  if (images == nullptr) return;
  const std::optional<Heartbeat> beat = snapshots.Beat(view());
  if (!beat) return;
  AppendBeat(*beat, [weak = weak_from_this()](const StatusOr<Lsn>& lsn) {
    Self self = weak.lock();
    if (self == nullptr) return;
    self->snapshots.BeatAppended(/*repeat=*/env::IsTransient(lsn.status()));
    self->moved.NotifyAll();
  });
}

Task<void> Replica::Impl::FlushBeat(Self self, Instant deadline) {
  const Instant now = self->scheduler.Now();
  deadline = std::clamp(deadline, now + (self->snapshots.stalls() ? kLastBeat : Duration(0)),
                        now + kFlushBeat);
  self->Beat();
  while (self->snapshots.beats().in_flight()) {
    Status waited = co_await self->moved.Wait(deadline);
    if (!waited.ok()) co_return;
    self->Beat();
  }
}

// Without a timestamp, because a replica that has not started must not move the log's clock.
void Replica::Impl::AppendBeat(const Heartbeat& beat, virtuallog::RecordDone done) {
  images->Append(EncodeRecord(RecordKind::kHere, WallTime(), EncodeHeartbeat(beat)),
                 std::move(done));
}

}  // namespace vlog::smr

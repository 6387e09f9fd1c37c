// How a replica notices that it is slow, and tells the others.
#include <algorithm>

#include "base/send_window.h"
#include "smr/replica_impl.h"

namespace vlog::smr {
namespace {

constexpr Duration kPulse = std::chrono::milliseconds(500);
constexpr Duration kBeatEvery = kReplicaSilence / 6;
constexpr Duration kFlushBeat = std::chrono::seconds(2);
// Ending a hold that does not expire may exceed the deadline by this much.
constexpr Duration kLastBeat = std::chrono::milliseconds(100);

}  // namespace

void Replica::Impl::Pulse() {
  if (ended()) return;
  const Instant now = scheduler.Now();
  const bool unsure = now - current_at > kPulse || ClaimIsAlive();
  if (opened && images != nullptr && unsure && !mark && !std::exchange(marking, true))
    log.Spawn(MarkTail(shared_from_this()));
  if (!loading_from && !Lagging()) loads = 0;
  Beat();
  pulse_timer = scheduler.StartTimer(now + kPulse, [weak = weak_from_this()] {
    if (Self self = weak.lock()) self->Pulse();
  });
}

Task<void> Replica::Impl::MarkTail(Self self) {
  Mark mark{Lsn(), self->scheduler.Now(), self->clock.Now()};
  StatusOr<Lsn> tail = co_await self->log.CheckTail();
  self->marking = false;
  if (!tail.ok() || self->ended()) co_return;
  mark.tail = *tail;
  self->mark = mark;
  self->PassMark();
}

void Replica::Impl::PassMark() {
  if (!mark || place().position < mark->tail) return;
  current_at = std::max(current_at, mark->at);
  verified = mark->time;
  mark.reset();
}

bool Replica::Impl::Lagging() const {
  return scheduler.Now() - current_at > kSlowCall + kPulse + 2 * DistanceOf(log.round_trip());
}

void Replica::Impl::NoteCost(Instant began, bool of_load) {
  image_cost = scheduler.Now() - began;
  cost_is_of_load = of_load;
  const int64_t rest = of_load ? 0 : image_cost / std::chrono::milliseconds(1);
  if (image_cost >= kSlowCall) slow_until = {clock.Now().unix_millis + rest};
}

void Replica::Impl::Beat() {
  if (images == nullptr || options.alone || beating) return;
  const Lsn position = place().position;
  Heartbeat beat;
  beat.replica = id;
  beat.time = clock.Now();
  beat.blocks = stored == nullptr && (stalls || (loading_from && (!passive || loads > 1)));
  beat.loads = loads;
  if (!ended()) {
    const bool behind = Lagging() && (mark || sent.needs);
    if (opened && halted.ok() && (behind || stalls)) beat.needs = position;
    if (loading_from) beat.needs = loading_from;
    beat.loading = loading_from.has_value();
    beat.saving = (halted.ok() && claimed_at >= std::optional(position)) ||
                  (freezes > 0 && open_claim.replica == id) ||
                  (kept != nullptr && kept->writes && !kept->expected);
  }
  const bool news = beat.needs.has_value() != sent.needs.has_value() ||
                    beat.saving != sent.saving || beat.loading != sent.loading ||
                    (beat.needs && (beat.blocks != sent.blocks || beat.loads != sent.loads));
  // A hold that does not expire only has to move on with a backlog or the snapshots.
  const bool renews =
      beat.saving ||
      (beat.needs && (!beat.blocks || Lagging() || sent.needs < std::optional(place().covered())));
  const bool is_time = scheduler.Now() - sent_at >= kBeatEvery;
  if (!news && !(is_time && (renews || beat_failed))) return;

  const uint64_t applied = place().applied_bytes;
  beat.bytes = applied - std::min(applied, std::exchange(sent_bytes, applied));
  sent = beat;
  sent_at = scheduler.Now();
  beating = true;
  AppendBeat(beat, [weak = weak_from_this()](const StatusOr<Lsn>& lsn) {
    Self self = weak.lock();
    if (self == nullptr) return;
    self->beating = false;
    self->beat_failed = env::IsTransient(lsn.status());
    self->moved.NotifyAll();
  });
}

Task<void> Replica::Impl::FlushBeat(Self self, Instant deadline) {
  const Instant now = self->scheduler.Now();
  deadline = std::clamp(deadline, now + (self->stalls ? kLastBeat : Duration(0)), now + kFlushBeat);
  self->Beat();
  while (self->beating) {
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

// Appends the claims that SnapshotCore decides on.
#include <algorithm>

#include "async/cancellation.h"
#include "base/send_window.h"
#include "smr/replica_impl.h"

namespace vlog::smr {
namespace {

// All replicas see at once that an image is due.
constexpr uint64_t kClaimSpreadMillis = 1000;

}  // namespace

SnapshotCore::Options Replica::Impl::SnapshotOptions() const {
  // The time bounds a replay, which a durable store does not make.
  const bool timed = stored == nullptr || !stored->durable() ||
                     options.image_every_time != ReplicaOptions().image_every_time;
  return {.id = id,
          .every_bytes = options.image_every_bytes,
          .every_time = timed ? options.image_every_time : Duration::max(),
          .grace = options.image_grace,
          .alone = options.alone,
          .trim = options.trim,
          .keep_one = options.keep_one_image,
          .passive = options.passive,
          .on_executor = stored == nullptr};
}

SnapshotCore::View Replica::Impl::view() const {
  // The log may not outlive a replica that is gone.
  return {.place = place(),
          .now = scheduler.Now(),
          .time = clock.Now(),
          .replays_until = replays_until,
          .distance = gone ? Duration(0) : DistanceOf(log.round_trip()),
          .segment_capacity = gone ? 0 : log.segment_capacity(),
          .appends = appender != nullptr,
          .applies = opened && halted.ok() && is_whole(),
          .ended = ended()};
}

void Replica::Impl::ClaimSoon() {
  if (!started || appender == nullptr || ended()) return;
  const SnapshotCore::View now = view();
  if (snapshots.InVain(now)) DropKept();
  if (!snapshots.PlanClaim(now)) return;
  Duration spread = std::chrono::milliseconds(log.env().RandomBelow(kClaimSpreadMillis));
  if (snapshots.hurries()) spread = Duration(0);
  scheduler.StartTimer(scheduler.Now() + spread, [weak = weak_from_this()] {
    const Self self = weak.lock();
    if (self == nullptr) return;
    self->CarryOut(self->snapshots.Claim(self->view()));
    self->moved.NotifyAll();
  });
}

void Replica::Impl::Claim(const ImageClaim& claim) {
  auto claimed = [weak = weak_from_this()](const StatusOr<Lsn>& lsn) {
    Self self = weak.lock();
    if (self == nullptr) return;
    self->snapshots.Claimed(lsn, self->scheduler.Now());
    self->moved.NotifyAll();
  };
  AppendImageRecord(RecordKind::kClaim, EncodeClaim(claim), std::move(claimed));
}

Task<Status> Replica::Impl::MakeImage(Self self, Instant deadline) {
  if (self->reads_only())
    co_return absl::FailedPreconditionError("cannot take a snapshot: this replica is read-only");
  Lsn from = self->place().position;
  self->snapshots.ForgetError();
  while (!self->ended()) {
    const ClaimsCore::Claim* newest = self->place().claims.newest();
    if (newest != nullptr && newest->at >= from) co_return absl::OkStatus();
    const Status& failed = self->snapshots.error();
    if (!failed.ok() && !env::IsTransient(failed)) co_return failed;
    if (self->place().diverged()) {
      co_return absl::InternalError("the replicas have different states; see 'vlog smr status'");
    }
    Instant now = self->scheduler.Now();
    if (now >= deadline)
      co_return absl::DeadlineExceededError("timed out waiting for the snapshot to complete");
    self->Wake();
    self->snapshots.Want(from, /*caller_waits=*/true);
    self->ClaimSoon();
    Status waited = co_await async::WaitOrCancel(&self->moved, std::min(deadline, now + kLook));
    if (waited == async::CallCancelled()) co_return async::CancelledInDoubt();
    if (absl::IsCancelled(waited)) co_return waited;
  }
  co_return self->WhyEnded();
}

Task<void> Replica::Impl::FinishImage(Self self, Instant deadline) {
  VLOG_CO_CANCELLABLE(async::Shield(FinishImage(self, deadline)));
  if (self->reads_only()) co_return;
  self->Wake();
  self->snapshots.CloseBy(deadline);
  self->check_trim_at = Instant();
  while (!self->ended() && self->halted.ok() && self->scheduler.Now() < deadline) {
    self->Upkeep();
    if (!self->snapshots.IsAwaited(self->view()) && !self->checking_trim) co_return;
    co_await Look(self, std::min(kLook, deadline - self->scheduler.Now()));
  }
}

}  // namespace vlog::smr

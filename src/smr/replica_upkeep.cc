// What a replica checks now and then: its clock, the trim point, and whether the log has diverged.
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "smr/image_room.h"
#include "smr/image_search.h"
#include "smr/replica_impl.h"
#include "virtuallog/machine_log.h"

namespace vlog::smr {
namespace {

constexpr Duration kCheckClockEvery = std::chrono::minutes(1);
constexpr Duration kCheckTrimEvery = std::chrono::seconds(10);
constexpr Duration kFirstRecordTimeout = std::chrono::seconds(1);
// Another replica's clock may be this far ahead without a warning, if there is no other limit.
constexpr Duration kUsualLead = std::chrono::seconds(4);

int64_t WholeSeconds(Duration time) { return time / std::chrono::seconds(1); }

}  // namespace

void Replica::Impl::Upkeep() {
  if (!started || ended() || options.only_status) return;
  bool diverged = place().diverged();
  if (place().position >= replays_until && std::exchange(told_diverged, diverged) != diverged) {
    Warn(diverged
             ? absl::StrFormat("the replicas have DIVERGED, and this one is %016x. No snapshot "
                               "is approved and nothing is trimmed; see 'vlog smr status'",
                               id.value())
             : "the divergence is resolved");
  }
  if (appender == nullptr) return;
  ClaimSoon();
  Instant now = scheduler.Now();
  if (now >= check_trim_at && !checking_trim) {
    checking_trim = true;
    check_trim_at = now + kCheckTrimEvery;
    log.Spawn(CheckTrim(shared_from_this()));
  }
  if (now >= check_room_at) {
    check_room_at = Instant::Max();
    log.Spawn(CheckRoom(shared_from_this()));
  }
  if (now >= check_clock_at) {
    check_clock_at = Instant::Max();
    log.Spawn(CheckClockAgain(shared_from_this()));
  }
}

// The other checks of an idle replica wait for that of the trim point.
Instant UpkeepState::NextUpkeep(Instant now) const {
  return async::TickAfter(check_trim_at > now ? check_trim_at : now + kCheckTrimEvery);
}

// ---- the clock ----

Task<Status> Replica::Impl::CheckClock(Self self) {
  StatusOr<ClockVerdict> verdict = ClockVerdict();
  Duration skew = self->options.max_clock_skew;
  if (self->log.clocks() && skew > Duration(0)) {
    loglets::NodeClocks nodes = co_await self->log.clocks()();
    verdict = JudgeClock(self->clock.ReadEpoch(), nodes, skew);
  }
  self->check_clock_at = self->scheduler.Now() + kCheckClockEvery;
  VLOG_CO_RETURN_IF_ERROR(verdict);
  if (!verdict->epoch) co_return absl::OkStatus();
  self->clock.SetEpoch(*verdict->epoch);
  self->clock_confirmed = true;
  bool warned = !std::exchange(self->clock_warning, verdict->warning).empty();
  if (!warned && !verdict->warning.empty()) self->Warn(verdict->warning);
  co_return absl::OkStatus();
}

Task<void> Replica::Impl::CheckClockAgain(Self self) {
  Status checked = co_await CheckClock(self);
  if (self->ended()) co_return;
  if (absl::IsFailedPrecondition(checked)) {
    self->Warn(Message(checked) + "; keeping the last confirmed time");
  }
  self->WarnOfLead();
}

void Replica::Impl::WarnOfLead() {
  Duration lead = clock.Lead();
  if (options.only_status || lead <= std::max(2 * options.max_clock_skew, kUsualLead)) return;
  Warn(absl::StrCat("the log's clock is ", WholeSeconds(lead),
                    " s ahead of this host's. If this host's clock is correct, call RebaseClock(), "
                    "or start vlog-kv with --rebase-clock"));
}

Status Replica::Impl::CheckDowntime() const {
  bool checks = options.max_downtime > Duration(0) && !clock_confirmed && !reads_only();
  Duration down = std::chrono::milliseconds(clock.Now().unix_millis - place().time.unix_millis);
  if (!checks || place().time == WallTime() || down <= options.max_downtime) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "by this host's clock the last record is ", WholeSeconds(down),
      " s old, which exceeds the maximum downtime of ", WholeSeconds(options.max_downtime),
      " s; correct the clock, or raise that limit"));
}

// ---- trims ----

Task<void> Replica::Impl::CheckRoom(Self self) {
  const uint64_t bytes = self->ended() ? 0 : RoomToCheck(self->place(), self->clock.Now());
  Status room = co_await CheckImageRoom(&self->log, bytes);
  self->check_room_at = self->scheduler.Now() + kCheckTrimEvery;
  if (!room.ok() && self->room_error.ok()) self->Warn(Message(room));
  self->room_error = std::move(room);
}

Task<void> Replica::Impl::CheckTrim(Self self) {
  Status trimmed = co_await TrimToSafePoint(self);
  self->checking_trim = false;
  self->moved.NotifyAll();
  if (self->ended()) co_return;
  bool is_news = !trimmed.ok() && trimmed.code() != self->trim_error.code();
  if (is_news) self->Warn("the log cannot be trimmed and keeps growing: " + Message(trimmed));
  self->trim_error = std::move(trimmed);
}

Task<Status> Replica::Impl::TrimToSafePoint(Self self) {
  Instant deadline = self->scheduler.Now() + kFirstRecordTimeout;
  StatusOr<virtuallog::FirstRecord> first =
      co_await virtuallog::ReadFirstRecord(self->log, self->place().position, deadline);
  if (!first.ok() || self->ended()) co_return self->trim_error;

  auto covered = [&] {
    const ClaimsCore::Claim* newest = self->place().claims.newest();
    return first->trim_point <= (newest == nullptr ? Lsn() : newest->at);
  };
  if (!covered()) {
    // The image that covers it may be one that this replica has not reached yet.
    const CallLimit limit{self->scheduler.Now() + kFirstRecordTimeout};
    Status fresh = co_await Sync(self, limit);
    if (!fresh.ok()) co_return self->trim_error;
  }
  if (!covered() && self->snapshots.Want(first->trim_point, /*caller_waits=*/false)) {
    self->Wake();
    self->Warn(absl::StrCat(
        "the log was trimmed up to ", first->trim_point.value(),
        ", which no snapshot covers. Keep this replica running until 'vlog smr status' shows one"));
  }

  // A snapshot does not hold the heartbeats; they follow its claim.
  if (self->place().position < self->replays_until) co_return self->trim_error;
  const Lsn safe = self->snapshots.TakeTrim(self->place());
  if (safe <= first->trim_point) co_return absl::OkStatus();
  if (first->foreign == true) {
    co_return absl::FailedPreconditionError(
        "the log begins with another application's records, which a replica never trims");
  }
  StatusOr<Lsn> trimmed = co_await self->log.TrimToCursors(safe);
  co_return trimmed.status();
}

}  // namespace vlog::smr

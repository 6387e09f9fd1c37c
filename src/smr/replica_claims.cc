// When a replica claims a snapshot.
#include <algorithm>

#include "smr/replica_impl.h"

namespace vlog::smr {
namespace {

// All replicas see at once that an image is due.
constexpr uint64_t kClaimSpreadMillis = 1000;
// A claimant may take this many times as long to save as this replica, without any record.
constexpr int kSlowerClaimant = 4;
constexpr Duration kPauseAfterRefusal = std::chrono::seconds(2);
constexpr Duration kClosingGrace = std::chrono::seconds(2);
// Applying may cost this many times as much as the last image before the next one is due.
constexpr int kApplyPerImageCost = 10;
// A passive replica claims at this multiple of the threshold.
constexpr uint64_t kPassiveDue = 4;
// Heartbeats are no commands, but must not fill the log either.
constexpr uint64_t kBeatsPerImage = 10'000;

}  // namespace

Duration Replica::Impl::Grace() const {
  if (options.alone) return Duration(0);
  return closes_by ? std::min(options.image_grace, kClosingGrace) : options.image_grace;
}

bool Replica::Impl::ClaimIsAlive() const {
  if (place().claims.undecided() != open_claim.claim) return false;
  // In a directory, a claim from before this replica's start is of a process that has exited.
  if (options.alone && open_claim.replica != id && open_claim.claim < replays_until) return false;
  // At the log's limit only the snapshot's own records count. Whoever takes over learns what a save
  // costs, so the fastest replica keeps its claim.
  const bool log_wins = TooMuchToReplay() || beats >= kBeatsPerImage;
  const bool given_up = open_saves_no_more && place().format >= 2;  // format 1 awaits a comparer
  const Duration cost = given_up || (log_wins && cost_is_of_load) ? Duration(0) : image_cost;
  const WallTime heard = log_wins ? open_heard : std::max(open_heard, open_beat);
  // What this replica has not read yet is not silence.
  const WallTime now = std::max(place().time, verified);
  const Duration patience = kReplicaSilence + options.image_grace + kSlowerClaimant * cost;
  return now.unix_millis - heard.unix_millis < patience / std::chrono::milliseconds(1);
}

uint64_t Replica::Impl::ImageEvery() const {
  constexpr uint64_t kImagesPerSegment = 32;  // up to 20 intervals are untrimmed at once
  uint64_t capacity = log.segment_capacity();
  if (capacity == 0) return options.image_every_bytes;
  return std::min(options.image_every_bytes, capacity / kImagesPerSegment);
}

bool Replica::Impl::ClaimDue() {
  const Place& now = place();
  const ClaimsCore::Claim* newest = now.claims.newest();
  if (wanted && newest != nullptr && newest->at >= *wanted) {
    wanted.reset();
    hurries = false;
  }
  uint64_t uncovered = now.claims.commands() - (newest == nullptr ? 0 : newest->commands);
  bool due = uncovered >= std::max(ImageEvery(), now.claims.image_bytes()) ||
             apply_time >= std::max(options.image_every_time, kApplyPerImageCost * image_cost) ||
             beats >= kBeatsPerImage;
  if (passive) due = uncovered >= kPassiveDue * std::max(ImageEvery(), now.claims.image_bytes());
  // Nothing is written into a log that holds only another application's records.
  due = wanted || (due && now.foreign_records != now.position.value());
  if (!due || ClaimIsAlive()) {
    due_since.reset();
    return false;
  }
  const Instant time = scheduler.Now();
  if (!due_since) due_since = time;
  // A backlog may hold another replica's snapshot.
  const bool behind = now.position < replays_until || claimed_at >= std::optional(now.position) ||
                      (Lagging() && current_at < *due_since && !options.alone);
  const bool works = freezes > 0 || (kept != nullptr && kept->writes);
  // All replicas would save for a snapshot that this one cannot finish.
  const bool leaves = closes_by && time + 2 * image_cost > *closes_by;
  return !behind && !works && !leaves && halted.ok() && !now.diverged() &&
         time >= claim_pause_until;
}

void Replica::Impl::ClaimSoon() {
  if (!started || appender == nullptr || ended()) return;
  // No end will come for this state.
  bool in_vain = kept != nullptr && !kept->writes && !kept->expected && !ClaimIsAlive();
  if (in_vain) DropKept();
  if (claiming || !ClaimDue()) return;
  claiming = true;
  Duration spread = std::chrono::milliseconds(log.env().RandomBelow(kClaimSpreadMillis));
  if (hurries || closes_by || options.alone) spread = Duration(0);
  scheduler.StartTimer(scheduler.Now() + spread, [weak = weak_from_this()] {
    if (Self self = weak.lock()) self->Claim();
  });
}

void Replica::Impl::Claim() {
  claiming = !ended() && ClaimDue();
  if (!claiming) return moved.NotifyAll();
  auto claimed = [weak = weak_from_this()](const StatusOr<Lsn>& lsn) {
    Self self = weak.lock();
    if (self == nullptr) return;
    self->claiming = false;
    self->claim_error = lsn.status();
    self->log_full = self->log_full || absl::IsResourceExhausted(lsn.status());
    if (lsn.ok()) self->claimed_at = *lsn;
    if (!lsn.ok()) self->claim_pause_until = self->scheduler.Now() + kPauseAfterRefusal;
    self->moved.NotifyAll();
  };
  // Only a claim that says so takes over from an abandoned one.
  ImageClaim claim{id, ImageEvery(), /*asked=*/place().claims.undecided().has_value()};
  AppendImageRecord(RecordKind::kClaim, EncodeClaim(claim), std::move(claimed));
}

bool Replica::Impl::TooMuchToReplay() const {
  if (!started || !options.trim) return false;
  const ClaimsCore& claims = place().claims;
  const ClaimsCore::Claim* newest = claims.newest();
  uint64_t covered = newest == nullptr ? uncovered_from : newest->commands;
  uint64_t due = std::max(options.image_every_bytes, claims.image_bytes());
  uint64_t uncovered = claims.commands() - std::min(covered, claims.commands());
  return uncovered > UntrimmedLimit(due);
}

Task<Status> Replica::Impl::MakeImage(Self self, Instant deadline) {
  if (self->reads_only())
    co_return absl::FailedPreconditionError("cannot take a snapshot: this replica is read-only");
  Lsn from = self->place().position;
  self->claim_error = absl::OkStatus();
  while (!self->ended()) {
    const ClaimsCore::Claim* newest = self->place().claims.newest();
    if (newest != nullptr && newest->at >= from) co_return absl::OkStatus();
    if (!self->claim_error.ok() && !env::IsTransient(self->claim_error))
      co_return self->claim_error;
    if (self->place().diverged()) {
      co_return absl::InternalError("the replicas have different states; see 'vlog smr status'");
    }
    Instant now = self->scheduler.Now();
    if (now >= deadline)
      co_return absl::DeadlineExceededError("timed out waiting for the snapshot to complete");
    self->wanted = std::max(self->wanted.value_or(from), from);
    self->hurries = true;
    self->ClaimSoon();
    Status waited = co_await self->moved.Wait(std::min(deadline, now + kLook));
    if (absl::IsCancelled(waited)) co_return waited;
  }
  co_return self->WhyEnded();
}

Task<void> Replica::Impl::FinishImage(Self self, Instant deadline) {
  if (self->reads_only()) co_return;
  self->closes_by = deadline;
  self->check_trim_at = Instant();
  while (!self->ended() && self->halted.ok() && self->scheduler.Now() < deadline) {
    self->Upkeep();
    // The claimant of format 1 waits for the replica that compares.
    bool works = self->kept != nullptr && (self->kept->writes || self->kept->elects);
    bool own = self->open_claim.replica == self->id && self->ClaimIsAlive();
    bool claims = self->claiming || self->claimed_at >= std::optional(self->place().position);
    if (!works && !own && !claims && !self->checking_trim) co_return;
    co_await Look(self, std::min(kLook, deadline - self->scheduler.Now()));
  }
}

}  // namespace vlog::smr

#include "smr/snapshot_core.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_format.h"

namespace vlog::smr {
namespace {

// A claimant may take this many times as long to save as this replica, without any record.
constexpr int kSlowerClaimant = 4;
constexpr Duration kPauseAfterRefusal = std::chrono::seconds(2);
constexpr Duration kClosingGrace = std::chrono::seconds(2);
// Applying may cost this many times as much as the last snapshot before the next one is due.
constexpr int kApplyPerImageCost = 10;
// A passive replica claims at this multiple of the threshold.
constexpr uint64_t kPassiveDue = 4;

}  // namespace

void SnapshotCore::SpentApplying(Duration time) {
  apply_time_ += time;
  stalls_ = stalls_ || (options_.on_executor && time >= kSlowCall);
}

SnapshotCore::Output SnapshotCore::Take(const View& view, const Applied& applied) {
  if (applied.heartbeat) {
    open_.Heard(*applied.heartbeat, view.place.time, view.time);
    return {};
  }
  const ImageWord& word = applied.step.word;
  if (applied.claim_counts()) return OnClaim(view, word, applied.image == RecordKind::kResolve);
  if (!applied.step.range) open_.Heard(word.claim, view.place.time);
  const bool own = word.replica == options_.id;
  const bool of_work = phase_ != Phase::kIdle && work_.claim.claim == word.claim;
  switch (*applied.image) {
    case RecordKind::kHere:
      if (!of_work || phase_ != Phase::kOffered) return {};
      if (own) phase_ = Phase::kReading;
      return {.drop = !own, .read = own};
    case RecordKind::kEnd:
      if (of_work) expected_ = applied.step.sum;
      if (of_work && writes()) phase_ = Phase::kWritten;
      return Judge(view);
    case RecordKind::kGood:
      if (!applied.step.counts) return {};
      stats_.image_time = view.place.machine_time();
      open_.Approved(word.claim);
      if (written_ == word.claim) ++stats_.made;
      return {.check_trim = own};
    case RecordKind::kDiffers:
    case RecordKind::kMismatch:
      if (written_ == word.claim || (own && compared_ == word.claim)) ++stats_.differing;
      return {};
    case RecordKind::kWanted:
      // A replica before lost entries asks again and again while the snapshot is on its way.
      if (ClaimIsAlive(view) && open_.at() >= applied.step.range->to) return {};
      if (view.place.position > view.replays_until) wanted_ = view.place.position;
      return {};
    default:
      return {};
  }
}

// The latest claim wins, so that two claimants never approve their own snapshots.
SnapshotCore::Output SnapshotCore::OnClaim(const View& view, const ImageWord& claim,
                                           bool resolves) {
  const ClaimWatch before = open_;
  open_.Open(claim);
  open_.Heard(claim.claim, view.place.time);
  apply_time_ = Duration(0);
  Output out;
  if (!started() || claim.claim < view.replays_until) return out;
  if (attempts() > 1) {
    out.warning = absl::StrFormat(
        "the snapshot that replica %016x claimed at entry %d was not completed, so replica %016x "
        "begins attempt %d; see 'vlog smr status'",
        before.claimant().value(), before.at().value(), claim.replica.value(), attempts());
  }
  if (!view.appends || (view.place.diverged() && !resolves)) return out;
  out.drop = true;
  const bool own = claim.replica == options_.id;
  // A slow replica that saved for every claim would never catch up.
  if (!own && (resolves || options_.passive || view.place.time < slow_until_)) return out;
  for (Heartbeat beat : view.place.heartbeats.all()) {
    beat.relayed = true;
    if (own && beat.needs) out.relay.push_back(beat);
  }
  ++freezes_;
  out.freeze = true;
  return out;
}

bool SnapshotCore::TooMuchToReplay(const Place& place) const {
  if (!started() || !options_.trim) return false;
  const ClaimsCore& claims = place.claims;
  const uint64_t covered =
      claims.newest() == nullptr ? *uncovered_from_ : claims.newest()->commands;
  const uint64_t uncovered = claims.commands() - std::min(covered, claims.commands());
  return uncovered > UntrimmedLimit(std::max(options_.every_bytes, claims.image_bytes()));
}

bool SnapshotCore::IsAwaited(const View& view) const {
  // The claimant of format 1 waits for the replica that compares.
  return writes() || (phase_ != Phase::kIdle && work_.elects) || claiming_ || ClaimIsAhead(view) ||
         (open_.claimant() == options_.id && ClaimIsAlive(view));
}

uint64_t SnapshotCore::EveryBytes(uint64_t segment_capacity) const {
  constexpr uint64_t kImagesPerSegment = 32;  // up to 20 intervals are untrimmed at once
  if (segment_capacity == 0) return options_.every_bytes;
  return std::min(options_.every_bytes, segment_capacity / kImagesPerSegment);
}

// ---- claims ----

bool SnapshotCore::ClaimIsAlive(const View& view) const {
  if (view.place.claims.undecided() != open_.at()) return false;
  // In a directory, a claim from before this replica's start is of a process that has exited.
  if (options_.alone && open_.claimant() != options_.id && open_.at() < view.replays_until)
    return false;
  // At the log's limit only the snapshot's own records count. A replica that takes over learns what
  // a save costs, so the fastest one keeps its claim.
  const bool log_wins = TooMuchToReplay(view.place) || open_.too_many_beats();
  const bool given_up = open_.given_up() && view.place.format >= 2;  // format 1 awaits a comparer
  const Duration cost = given_up || (log_wins && cost_is_of_load_) ? Duration(0) : cost_;
  const WallTime heard = log_wins ? open_.last_record() : open_.last_sign();
  // What this replica has not read yet is not silence.
  const WallTime now = std::max(view.place.time, lag_.verified());
  const Duration patience = kReplicaSilence + options_.grace + kSlowerClaimant * cost;
  return now.unix_millis - heard.unix_millis < patience / std::chrono::milliseconds(1);
}

bool SnapshotCore::ClaimDue(const View& view) {
  const Place& place = view.place;
  const ClaimsCore::Claim* newest = place.claims.newest();
  if (wanted_ && newest != nullptr && newest->at >= *wanted_) {
    wanted_.reset();
    caller_waits_ = false;
  }
  const uint64_t uncovered = place.claims.commands() - (newest == nullptr ? 0 : newest->commands);
  const uint64_t threshold =
      std::max(EveryBytes(view.segment_capacity), place.claims.image_bytes());
  bool due = uncovered >= threshold || open_.too_many_beats() ||
             apply_time_ >= std::max(options_.every_time, kApplyPerImageCost * cost_);
  if (options_.passive) due = uncovered >= kPassiveDue * threshold;
  // Nothing is written into a log that holds only another application's records.
  due = wanted_ || (due && place.foreign_records != place.position.value());
  if (!due || ClaimIsAlive(view)) {
    due_since_.reset();
    return false;
  }
  if (!due_since_) due_since_ = view.now;
  // A backlog may hold another replica's snapshot.
  const bool behind = place.position < view.replays_until || ClaimIsAhead(view) ||
                      (Lagging(view) && lag_.current_at() < *due_since_ && !options_.alone);
  const bool works = freezes_ > 0 || writes();
  // All replicas would save for a snapshot that this one cannot finish.
  const bool leaves = closes_by_ && view.now + 2 * cost_ > *closes_by_;
  return !behind && !works && !leaves && view.applies && !place.diverged() &&
         view.now >= pause_until_;
}

bool SnapshotCore::Want(Lsn from, bool caller_waits) {
  caller_waits_ = caller_waits_ || caller_waits;
  if (wanted_ >= std::optional(from)) return false;
  wanted_ = from;
  return true;
}

bool SnapshotCore::PlanClaim(const View& view) {
  if (claiming_) return false;
  claiming_ = ClaimDue(view);
  return claiming_;
}

std::optional<ImageClaim> SnapshotCore::Claim(const View& view) {
  claiming_ = !view.ended && ClaimDue(view);
  if (!claiming_) return std::nullopt;
  // Only a claim that says so takes over from an abandoned one.
  return ImageClaim{options_.id, EveryBytes(view.segment_capacity),
                    /*asked=*/view.place.claims.undecided().has_value()};
}

void SnapshotCore::Claimed(const StatusOr<Lsn>& at, Instant now) {
  claiming_ = false;
  error_ = at.status();
  NoteRoom(error_);
  if (at.ok()) claimed_at_ = *at;
  if (!at.ok()) pause_until_ = now + kPauseAfterRefusal;
}

// ---- the frozen state ----

SnapshotCore::Output SnapshotCore::Frozen(const View& view, const Freezing& freezing,
                                          const Status& result) {
  --freezes_;
  if (view.ended || phase_ != Phase::kIdle) return {};
  work_ = freezing;
  expected_.reset();
  if (!result.ok()) return Failed(result);
  NoteCost(view, freezing.began, /*of_load=*/false);
  phase_ = work_.elects ? Phase::kOffered : Phase::kReading;
  if (work_.claim.replica == options_.id) phase_ = Phase::kWriting;
  if (phase_ == Phase::kOffered) return {.say = Word{RecordKind::kHere, work_.claim.claim}};
  return {.write = writes(), .read = !writes()};
}

SnapshotCore::Output SnapshotCore::Failed(const Status& why) {
  if (work_.claim.replica == options_.id) error_ = why;
  return {.warning = "no snapshot was taken: " + Message(why)};
}

SnapshotCore::Output SnapshotCore::Read(const View& view, ImageSum sum) {
  phase_ = Phase::kRead;
  own_sum_ = sum;
  return Judge(view);
}

SnapshotCore::Output SnapshotCore::Judge(const View& view) {
  if (phase_ != Phase::kRead || !expected_) return {};
  const ClaimsCore::Claim* claim = view.place.claims.Find(work_.claim.claim);
  const bool same = expected_ == own_sum_;
  // A verdict that decides nothing any more still tells the operator who agrees with whom.
  if (same && claim != nullptr && !claim->good && view.place.diverged()) return {.drop = true};
  compared_ = work_.claim.claim;
  const RecordKind differs = work_.elects ? RecordKind::kDiffers : RecordKind::kMismatch;
  return {.say = Word{same ? RecordKind::kGood : differs, *compared_}, .drop = true};
}

std::optional<Duration> SnapshotCore::GraceLeft(const View& view, Instant written_at) const {
  const ClaimsCore::Claim* claim = view.place.claims.Find(work_.claim.claim);
  if (claim == nullptr || claim->good || (view.place.diverged() && !work_.resolves))
    return std::nullopt;
  // In format 1 a late `differs` would revoke the snapshot after a trim has relied on it.
  if (work_.elects && view.place.claims.Answered(claim->at))
    return ClaimIsAlive(view) ? std::optional(Duration::max()) : std::nullopt;
  if (work_.resolves || options_.alone) return Duration(0);
  const Duration grace = closes_by_ ? std::min(options_.grace, kClosingGrace) : options_.grace;
  return std::max(Duration(0), written_at + grace - view.now);
}

bool SnapshotCore::InVain(const View& view) const {
  return phase_ != Phase::kIdle && !writes() && !expected_ && !ClaimIsAlive(view);
}

void SnapshotCore::NoteCost(const View& view, Instant began, bool of_load) {
  cost_ = view.now - began;
  cost_is_of_load_ = of_load;
  const int64_t rest = of_load ? 0 : cost_ / std::chrono::milliseconds(1);
  if (cost_ >= kSlowCall) slow_until_ = {view.time.unix_millis + rest};
}

// ---- loading ----

uint32_t SnapshotCore::BeginLoad(Lsn claim) {
  loading_from_ = claim;
  return ++loads_;
}

void SnapshotCore::EndLoad(const View& view, Instant began) {
  loading_from_.reset();
  NoteCost(view, began, /*of_load=*/true);
}

void SnapshotCore::Loaded(const Place& place) {
  open_.Loaded();
  beats_.Loaded();
  apply_time_ = Duration(0);
  stats_.image_time = place.machine_time();
}

// ---- heartbeats, holds and trims ----

bool SnapshotCore::Pulse(const View& view) {
  if (!loading_from_ && !Lagging(view)) loads_ = 0;
  return !lag_.marked() && (view.now - lag_.current_at() > kPulse || ClaimIsAlive(view));
}

std::optional<Heartbeat> SnapshotCore::Beat(const View& view) {
  if (options_.alone) return std::nullopt;
  const std::optional<Lsn> held = beats_.sent().needs;
  Heartbeat beat;
  beat.replica = options_.id;
  beat.time = view.time;
  beat.blocks = options_.on_executor && (stalls_ || (loading_from_ && HoldsForLoad()));
  beat.loads = loads_;
  if (!view.ended) {
    const bool behind = Lagging(view) && (lag_.marked() || held);
    if (view.applies && (behind || stalls_)) beat.needs = view.place.position;
    if (loading_from_) beat.needs = loading_from_;
    beat.loading = loading_from_.has_value();
    beat.saving = (view.applies && ClaimIsAhead(view)) || phase_ == Phase::kWriting ||
                  (freezes_ > 0 && open_.claimant() == options_.id);
  }
  // A hold that does not expire only has to move on with a backlog or the snapshots.
  const bool moves = !beat.blocks || Lagging(view) || held < std::optional(view.place.covered());
  return beats_.Offer(beat, beat.saving || (beat.needs && moves), view.place.applied_bytes,
                      view.now);
}

Lsn SnapshotCore::TakeTrim(const Place& place) {
  // A full log would never reach the limit that ends a hold.
  const Lsn safe = std::exchange(log_full_, false) ? place.covered() : place.safe_trim();
  return options_.trim && (!options_.passive || written_) ? safe : Lsn();
}

}  // namespace vlog::smr

#include "smr/snapshot_core.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_format.h"
#include "base/check.h"

namespace vlog::smr {
namespace {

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
  const bool of_work = phase_ != Phase::kIdle && work_.claim == word.claim;
  switch (*applied.image) {
    case RecordKind::kHere:
      if (!of_work || phase_ != Phase::kOffered) return {};
      phase_ = own ? Phase::kReading : Phase::kIdle;
      return {.drop = !own, .read = own};
    case RecordKind::kDigest:
      if (!of_work) return {};
      work_.expected = applied.step.sum;
      work_.theirs = work_.expected ? Comparison::kDigest : Comparison::kNothing;
      return {};
    case RecordKind::kEnd:
      if (!of_work) return {};
      work_.ended = true;
      if (work_.theirs == Comparison::kBytes) work_.expected = applied.step.sum;
      if (phase_ == Phase::kWriting) phase_ = Phase::kWritten;
      return Judge(view);
    case RecordKind::kGood:
      if (!applied.step.counts) return {};
      stats_.image_time = view.place.machine_time();
      open_.Approved(word.claim);
      history_.Approved();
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
  open_.Open(claim, view.place.time);
  apply_time_ = Duration(0);
  Output out;
  if (!started() || claim.claim < view.replays_until) return out;
  if (attempts() > 1) {
    const uint64_t last = before.claimant().value();
    out.warning = absl::StrFormat(
        "the snapshot that %s claimed at entry %d was not completed, so replica %016x begins "
        "attempt %d; see 'vlog smr status'",
        last == 0 ? "a replica" : absl::StrFormat("replica %016x", last), before.at().value(),
        claim.replica.value(), attempts());
  }
  if (!view.appends || !view.applies || (view.place.diverged() && !resolves)) return out;
  out = End(std::move(out));
  const bool own = claim.replica == options_.id;
  if (!own && (resolves || options_.passive || !history_.Compares(view.place.time))) return out;
  for (Heartbeat beat : view.place.heartbeats.all()) {
    beat.relayed = true;
    if (own && beat.needs) out.relay.push_back(beat);
  }
  out = Begin(view, own ? Role::kWriter : Role::kComparer, claim.claim, std::move(out));
  work_.resolves = resolves;
  return out;
}

double SnapshotCore::Fullness(const Place& place) const {
  if (!started() || !options_.trim) return 0;
  const ClaimsCore& claims = place.claims;
  const uint64_t covered =
      claims.newest() == nullptr ? *uncovered_from_ : claims.newest()->commands;
  const uint64_t uncovered = claims.commands() - std::min(covered, claims.commands());
  const uint64_t limit = UntrimmedLimit(std::max(options_.every_bytes, claims.image_bytes()));
  return static_cast<double>(uncovered) / static_cast<double>(limit);
}

bool SnapshotCore::IsAwaited(const View& view) const {
  // The claimant of format 1 waits for the replica that compares.
  return (phase_ != Phase::kIdle && (!Is(Role::kComparer) || work_.elects)) || claiming_ ||
         ClaimIsAhead(view) || (open_.claimant() == options_.id && ClaimIsAlive(view));
}

uint64_t SnapshotCore::EveryBytes(uint64_t segment_capacity) const {
  constexpr uint64_t kImagesPerSegment = 32;  // up to 20 intervals are untrimmed at once
  if (segment_capacity == 0) return options_.every_bytes;
  return std::min(options_.every_bytes, segment_capacity / kImagesPerSegment);
}

// ---- claims ----

bool SnapshotCore::ClaimIsAlive(const View& view) const {
  if (view.place.claims.undecided() != open_.at()) return false;
  if (open_.claimant() == options_.id && !Is(Role::kWriter) && written_ != open_.at()) return false;
  // In a directory, a claim from before this replica's start is of a process that has exited.
  if (options_.alone && open_.claimant() != options_.id && open_.at() < view.replays_until)
    return false;
  // At the log's limit only the snapshot's own records count. A replica that takes over learns what
  // a save costs, so the fastest one keeps its claim.
  const bool log_wins = TooMuchToReplay(view.place) || open_.too_many_beats();
  const bool given_up = open_.given_up() && view.place.format >= 2;  // format 1 awaits a comparer
  const Duration cost =
      given_up || (log_wins && history_.cost_is_of_load()) ? Duration(0) : history_.cost();
  const WallTime heard = log_wins ? open_.last_record() : open_.last_sign();
  // What this replica has not read yet is not silence.
  const WallTime now = std::max(view.place.time, lag_.verified());
  const Duration patience = kReplicaSilence + options_.grace + kSlowerClaimant * cost;
  return now.unix_millis - heard.unix_millis < patience / std::chrono::milliseconds(1);
}

// At half the limit, so that the new snapshot can end before commands are refused.
bool SnapshotCore::Overtakes(const View& view) const {
  const bool ready = phase_ == Phase::kIdle || phase_ == Phase::kRead;
  return ready && open_.claimant() != options_.id && Fullness(view.place) > 0.5 &&
         open_.IsSlow(view.place.claims, history_.bytes(), history_.cost(),
                      std::max(view.place.time, lag_.verified()));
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
             apply_time_ >= std::max(options_.every_time, kApplyPerImageCost * history_.cost());
  if (options_.passive) due = uncovered >= kPassiveDue * threshold;
  // Nothing is written into a log that holds only another application's records.
  due = wanted_ || (due && place.foreign_records != place.position.value());
  if (!due || (ClaimIsAlive(view) && !Overtakes(view))) {
    due_since_.reset();
    return false;
  }
  if (!due_since_) due_since_ = view.now;
  // A backlog may hold another replica's snapshot.
  const bool behind = place.position < view.replays_until || ClaimIsAhead(view) ||
                      (Lagging(view) && lag_.current_at() < *due_since_ && !options_.alone);
  const bool works =
      phase_ == Phase::kFreezing || Is(Role::kWriter) || Is(Role::kRehearser) || loading_from_;
  // All replicas would save for a snapshot that this one cannot finish.
  const bool leaves = closes_by_ && view.now + 2 * history_.cost() > *closes_by_;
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

SnapshotCore::Output SnapshotCore::Claim(const View& view) {
  claiming_ = false;
  if (view.ended || !ClaimDue(view)) return {};
  if (history_.MustRehearse(view.place.claims))
    return Begin(view, Role::kRehearser, kMaxLsn, End({}));
  claiming_ = true;
  // Only a claim that says so takes over from another one.
  const bool asked = view.place.claims.undecided().has_value();
  return {.claim = ImageClaim{options_.id, EveryBytes(view.segment_capacity), asked}};
}

void SnapshotCore::Claimed(const StatusOr<Lsn>& at, Instant now) {
  claiming_ = false;
  error_ = at.status();
  NoteRoom(error_);
  if (at.ok()) claimed_at_ = *at;
  if (!at.ok()) pause_until_ = now + kPauseAfterRefusal;
}

// ---- the frozen state ----

SnapshotCore::Output SnapshotCore::Begin(const View& view, Role role, Lsn claim, Output out) {
  phase_ = Phase::kFreezing;
  work_ = {role, claim, view.now, view.place.owner, view.place.format < 2};
  out.freeze = claim;
  out.saves = role != Role::kComparer;
  return out;
}

SnapshotCore::Output SnapshotCore::Frozen(const View& view, Comparison comparison) {
  VLOG_CHECK(phase_ == Phase::kFreezing, "only the latest freeze is reported");
  if (Is(Role::kComparer) && comparison == Comparison::kNothing) return End({});
  work_.own = comparison;
  work_.elects = work_.elects && comparison == Comparison::kBytes;
  history_.Took(view.now - work_.began, /*of_load=*/false, view.time);
  phase_ = work_.elects ? Phase::kOffered : Phase::kReading;
  if (!Is(Role::kComparer)) phase_ = Is(Role::kWriter) ? Phase::kWriting : Phase::kRehearsing;
  if (phase_ == Phase::kOffered) return {.say = Word{RecordKind::kHere, work_.claim}};
  return {.write = Is(Role::kWriter), .read = !Is(Role::kWriter)};
}

SnapshotCore::Output SnapshotCore::Failed(const View& view, const Status& why) {
  if (!Is(Role::kComparer)) error_ = why;
  pause_until_ = view.now + history_.Failed();
  return End({.warning = "no snapshot was taken: " + Message(why)});
}

SnapshotCore::Output SnapshotCore::Read(const View& view, ImageSum sum) {
  if (Is(Role::kRehearser) || work_.own == Comparison::kBytes) history_.ReadWhole(sum.bytes);
  if (Is(Role::kRehearser)) return End({});
  phase_ = Phase::kRead;
  work_.sum = sum;
  return Judge(view);
}

SnapshotCore::Output SnapshotCore::Judge(const View& view) {
  if (phase_ != Phase::kRead || !work_.ended) return {};
  // During an upgrade, two programs may compare different things.
  if (work_.own != work_.theirs) return End({});
  const ClaimsCore::Claim* claim = view.place.claims.Find(work_.claim);
  const bool same = work_.expected == work_.sum;
  // A verdict that decides nothing any more still tells the operator who agrees with whom.
  if (same && claim != nullptr && !claim->good && view.place.diverged()) return End({});
  compared_ = work_.claim;
  const Word differs{work_.elects ? RecordKind::kDiffers : RecordKind::kMismatch, work_.claim};
  return End({.say = same ? Approval(view.place) : differs});
}

SnapshotCore::Word SnapshotCore::Approval(const Place& place) const {
  const ClaimsCore::Claim* claim = place.claims.Find(work_.claim);
  const bool intact = claim != nullptr && claim->sum && open_.at() == work_.claim;
  return {RecordKind::kGood, work_.claim, intact && place.owner == work_.owner};
}

std::optional<Duration> SnapshotCore::GraceLeft(const View& view, Instant written_at) const {
  const ClaimsCore::Claim* claim = view.place.claims.Find(work_.claim);
  if (claim == nullptr || claim->good || (view.place.diverged() && !work_.resolves))
    return std::nullopt;
  // In format 1 a late `differs` would revoke the snapshot after a trim has relied on it.
  if (work_.elects && view.place.claims.Answered(claim->at))
    return ClaimIsAlive(view) ? std::optional(Duration::max()) : std::nullopt;
  if (work_.resolves || options_.alone || work_.own == Comparison::kNothing) return Duration(0);
  // Commands do not wait for the verdict of a replica that was too slow to write.
  if (attempts() > 1 && !work_.elects && TooMuchToReplay(view.place)) return Duration(0);
  const Duration grace = closes_by_ ? std::min(options_.grace, kClosingGrace) : options_.grace;
  return std::max(Duration(0), written_at + grace - view.now);
}

bool SnapshotCore::InVain(const View& view) const {
  return Is(Role::kComparer) && phase_ != Phase::kFreezing && !work_.ended && !ClaimIsAlive(view);
}

// ---- loading ----

uint32_t SnapshotCore::BeginLoad(Lsn claim) {
  loading_from_ = claim;
  return ++loads_;
}

void SnapshotCore::EndLoad(const View& view, Instant began) {
  loading_from_.reset();
  history_.Took(view.now - began, /*of_load=*/true, view.time);
}

void SnapshotCore::Loaded(const Place& place) {
  open_.Loaded();
  beats_.Loaded();
  apply_time_ = Duration(0);
  stats_.image_time = place.machine_time();
}

// ---- heartbeats, holds and trims ----

bool SnapshotCore::IsIdle(const View& view) const {
  const bool claims = view.appends && (phase_ != Phase::kIdle || claiming_ || wanted_ ||
                                       due_since_ || ClaimIsAhead(view) || ClaimIsAlive(view));
  const bool holds = loading_from_ || loads_ > 0 || (stalls_ && !options_.alone) || !beats_.idle();
  return view.applies && !view.ended && !claims && !holds && !lag_.marked();
}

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
    beat.saving = (view.applies && ClaimIsAhead(view)) || (Is(Role::kWriter) && !work_.ended);
  }
  // A hold that does not expire only has to move on with a backlog or the snapshots.
  const bool moves =
      !beat.blocks || Lagging(view) || held < std::optional(view.place.covered(options_.keep_one));
  return beats_.Offer(beat, beat.saving || (beat.needs && moves), view.place.applied_bytes,
                      view.now);
}

Lsn SnapshotCore::TakeTrim(const Place& place) {
  // A full log would never reach the limit that ends a hold.
  const Lsn safe = std::exchange(log_full_, false) ? place.covered(options_.keep_one)
                                                   : place.safe_trim(options_.keep_one);
  return options_.trim && (!options_.passive || written_) ? safe : Lsn();
}

}  // namespace vlog::smr

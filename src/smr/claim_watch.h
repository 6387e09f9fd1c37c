// Follows the signs of life of the last claim that counted. Pure.
#ifndef VLOG_SMR_CLAIM_WATCH_H_
#define VLOG_SMR_CLAIM_WATCH_H_

#include <algorithm>
#include <cmath>

#include "smr/place.h"

namespace vlog::smr {

// A cautious estimate of the time for one chunk, at 32 MiB/s.
inline constexpr Duration kChunkTime = std::chrono::milliseconds(2);
// A claimant may take this many times as long to save as this replica.
inline constexpr int kSlowerClaimant = 4;

// All times are those of the log's clock.
class ClaimWatch {
 public:
  void Open(const ImageWord& claim, WallTime applied) {
    attempts_ = claim.replica == ReplicaId() ? 0 : attempts_ + 1;  // an operator withdraws an order
    claim_ = claim;
    began_ = heard_ = applied;
    beat_ = WallTime();
    given_up_ = false;
    beats_ = 0;
    knows_claimant_ = true;
  }
  // For a place from a store, which may stand behind a claim that this process has not seen. It
  // holds neither the claimant nor the time of its last record.
  void Resume(const Place& place) {
    const ClaimsCore& claims = place.claims;
    const ClaimsCore::Claim* claim = claims.Find(claims.undecided().value_or(kMaxLsn));
    if (claim == nullptr || (claim->at <= at() && at() != Lsn())) return;
    // Frequent restarts must not keep a dead replica's claim alive until the log is full.
    const uint64_t limit = UntrimmedLimit(std::max(claims.every(), claims.image_bytes()));
    const bool alive = claims.commands() - claim->commands < limit / 2 ||
                       std::ranges::any_of(place.heartbeats.all(), [&](const Heartbeat& beat) {
                         return beat.saving && !beat.SilentAt(place.time);
                       });
    Open({claim->at, ReplicaId()}, place.time);
    if (!alive) heard_ = WallTime();
    attempts_ = 1;
    knows_claimant_ = false;
  }
  // A record of this claim's snapshot was applied.
  void Heard(Lsn claim, WallTime applied) {
    if (claim == claim_.claim) heard_ = applied;
  }
  void Heard(const Heartbeat& beat, WallTime applied, WallTime now) {
    ++beats_;
    if (beat.relayed || (knows_claimant_ ? beat.replica != claim_.replica : !beat.saving)) return;
    given_up_ = !beat.saving && beat_ != WallTime();
    // A time far ahead would keep a dead replica's claim alive.
    if (beat.saving) beat_ = std::max(std::min(beat.time, now), applied);
  }
  void Approved(Lsn claim) { attempts_ = claim < claim_.claim ? 1 : 0; }
  void Loaded() { attempts_ = 0; }

  // Whether a replica that reads about `bytes` in the time `cost` would finish long before the
  // claimant. Each attempt gets twice as long, in case it is the log that is slow.
  [[nodiscard]] bool IsSlow(const ClaimsCore& claims, uint64_t bytes, Duration cost,
                            WallTime now) const {
    using Seconds = std::chrono::duration<double>;
    const ClaimsCore::Claim* claim = claims.Find(at());
    if (claim == nullptr || claim->sum) return false;
    const uint64_t chunks = std::max(bytes, claims.image_bytes()) / kChunkBytes;
    const double done = claim->chunks;
    const double all = std::max(done, static_cast<double>(chunks));
    const Seconds own = cost + all * kChunkTime;
    const Seconds taken = std::chrono::milliseconds(now.unix_millis - began_.unix_millis);
    const bool ends_sooner = done < all && taken * (all - done) < own * done;
    return !ends_sooner &&
           taken > (Seconds(2) + kSlowerClaimant * own) * std::exp2(attempts_ - 1.0);
  }

  [[nodiscard]] Lsn at() const { return claim_.claim; }
  [[nodiscard]] ReplicaId claimant() const { return claim_.replica; }
  [[nodiscard]] WallTime last_record() const { return heard_; }
  [[nodiscard]] WallTime last_sign() const { return std::max(heard_, beat_); }
  // The claimant says that it saves no more.
  [[nodiscard]] bool given_up() const { return given_up_; }
  // The number of claims since the newest snapshot.
  [[nodiscard]] uint32_t attempts() const { return attempts_; }
  // Heartbeats are no commands, but must not fill the log either.
  [[nodiscard]] bool too_many_beats() const { return beats_ >= kBeatsPerImage; }

 private:
  static constexpr uint64_t kBeatsPerImage = 10'000;

  ImageWord claim_;
  WallTime began_;
  WallTime heard_;
  WallTime beat_;
  bool given_up_ = false;
  bool knows_claimant_ = true;
  uint32_t attempts_ = 0;
  uint64_t beats_ = 0;  // of all replicas, since the claim
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_CLAIM_WATCH_H_

// Decides which of a replica's heartbeats are worth appending. Pure.
#ifndef VLOG_SMR_BEAT_PACER_H_
#define VLOG_SMR_BEAT_PACER_H_

#include <algorithm>
#include <optional>
#include <utility>

#include "smr/heartbeats.h"

namespace vlog::smr {

class BeatPacer {
 public:
  // Returns `beat` if it has news, or if it `renews` something that is about to expire. Appended()
  // follows. `applied` is Place::applied_bytes.
  std::optional<Heartbeat> Offer(Heartbeat beat, bool renews, uint64_t applied, Instant now) {
    constexpr Duration kEvery = kReplicaSilence / 6;
    const bool news = beat.needs.has_value() != sent_.needs.has_value() ||
                      beat.saving != sent_.saving || beat.loading != sent_.loading ||
                      (beat.needs && (beat.blocks != sent_.blocks || beat.loads != sent_.loads));
    const bool due = now - sent_at_ >= kEvery && (renews || phase_ == Phase::kFailed);
    if (in_flight() || (!news && !due)) return std::nullopt;
    beat.bytes = applied - std::min(applied, std::exchange(sent_bytes_, applied));
    sent_ = beat;
    sent_at_ = now;
    phase_ = Phase::kInFlight;
    return beat;
  }
  void Appended(bool repeat) { phase_ = repeat ? Phase::kFailed : Phase::kSent; }
  // A snapshot was loaded, so the count of applied bytes begins again.
  void Loaded() { sent_bytes_ = 0; }

  [[nodiscard]] bool in_flight() const { return phase_ == Phase::kInFlight; }
  [[nodiscard]] bool idle() const { return phase_ == Phase::kSent && sent_.idle(); }
  [[nodiscard]] const Heartbeat& sent() const { return sent_; }

 private:
  enum class Phase { kSent, kInFlight, kFailed };

  Phase phase_ = Phase::kSent;
  Heartbeat sent_;
  Instant sent_at_;
  uint64_t sent_bytes_ = 0;
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_BEAT_PACER_H_

// Measures how far a replica is behind the log's tail, in time. Pure.
#ifndef VLOG_SMR_LAG_METER_H_
#define VLOG_SMR_LAG_METER_H_

#include <algorithm>
#include <optional>

#include "base/ids.h"
#include "smr/retry.h"

namespace vlog::smr {

inline constexpr Duration kPulse = std::chrono::milliseconds(500);

class LagMeter {
 public:
  // The result of a tail check, and when that began.
  struct Mark {
    Lsn tail;
    Instant at;
    WallTime time;
  };

  void Set(Mark mark) { mark_ = mark; }
  void Applied(Lsn position) {
    if (!mark_ || position < mark_->tail) return;
    current_at_ = std::max(current_at_, mark_->at);
    verified_ = mark_->time;
    mark_.reset();
  }
  // The replica had nothing to apply at this moment.
  void Idle(Instant at) {
    if (!mark_) current_at_ = at;
  }

  // It knows of a tail that it has not reached.
  [[nodiscard]] bool marked() const { return mark_.has_value(); }
  // All that the log held at this moment is applied.
  [[nodiscard]] Instant current_at() const { return current_at_; }
  // The same by tail checks alone, because a quiet reader may be disconnected.
  [[nodiscard]] WallTime verified() const { return verified_; }
  [[nodiscard]] bool Lagging(Instant now, Duration distance) const {
    return now - current_at_ > kSlowCall + kPulse + 2 * distance;
  }

 private:
  Instant current_at_;
  WallTime verified_;
  std::optional<Mark> mark_;
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_LAG_METER_H_

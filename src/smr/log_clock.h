// The log's clock as one replica reads it, and the check of its wall clock against the nodes'.
#ifndef VLOG_SMR_LOG_CLOCK_H_
#define VLOG_SMR_LOG_CLOCK_H_

#include <cstdint>
#include <optional>

#include "env/env.h"
#include "loglets/factory.h"

namespace vlog::smr {

// The later of two times: one wall clock reading, continued by the monotonic clock, and the highest
// timestamp that was applied. The latter runs 0.1 % slow, so rounding and drift cannot add up.
class LogClock {
 public:
  explicit LogClock(env::Env& env) : env_(env), epoch_(ReadEpoch()) {}

  // The timestamp for a record.
  [[nodiscard]] WallTime Now() const;
  // By how much that is ahead of the wall clock reading and the offset.
  [[nodiscard]] Duration Lead() const;
  // A record with this timestamp was applied now; `offset` is Place::clock_offset.
  void Reached(WallTime time, int64_t offset = 0);

  // An epoch is the wall clock minus Env::NowWithSleep().
  [[nodiscard]] Duration ReadEpoch() const;
  void SetEpoch(Duration epoch) { epoch_ = epoch; }

 private:
  [[nodiscard]] Duration Wall(Instant now) const { return now.since_start() + epoch_ + offset_; }
  [[nodiscard]] Duration At(Instant now) const;

  env::Env& env_;
  Duration epoch_;
  Duration offset_{0};
  Duration reached_{0};
  Instant reached_at_;
};

struct ClockVerdict {
  std::optional<Duration> epoch;  // to use; none: the nodes do not tell the time
  std::string warning = {};       // if that is not this host's
};

// This host's epoch if most nodes that answered confirm it, or else the one that most of them, and
// at least two, agree on. kUnavailable: more nodes must answer. kFailedPrecondition: all have.
StatusOr<ClockVerdict> JudgeClock(Duration own, const loglets::NodeClocks& nodes, Duration skew);

}  // namespace vlog::smr

#endif  // VLOG_SMR_LOG_CLOCK_H_

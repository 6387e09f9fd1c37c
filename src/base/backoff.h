// The retry policy, and timeouts that adapt to their own expiries. Pure.
#ifndef VLOG_BASE_BACKOFF_H_
#define VLOG_BASE_BACKOFF_H_

#include <algorithm>
#include <cstdint>

#include "base/time.h"

namespace vlog {

// Pauses that double from `first` up to `longest`.
struct Backoff {
  Duration first;
  Duration longest;

  // After this many failures in a row, from 1.
  constexpr Duration After(int64_t failures) const {
    Duration pause = first;
    for (; failures > 1 && pause < longest; --failures) pause *= 2;
    return std::min(pause, longest);
  }
  // After a pause of `last`, which is 0 before the first failure.
  constexpr Duration Following(Duration last) const {
    return std::min(std::max(2 * last, first), longest);
  }
};

// The pause between attempts or polls after an outage has `lasted` so long. It prolongs the outage
// by at most a quarter, and by at most two seconds.
constexpr Duration PauseInOutage(Duration usual, Duration lasted) {
  return std::max(usual, std::min<Duration>(lasted / 4, std::chrono::seconds(2)));
}

// Adds up to a half, so that processes that failed together do not retry together.
inline Duration Jittered(Duration pause, uint64_t random) {
  return pause + Duration(random % (static_cast<uint64_t>(pause.count()) / 2 + 1));
}

// A timeout that doubles after an expiry, and halves for each kDecay without one.
class GrowingBound {
 public:
  static constexpr int kMostDoublings = 4;
  static constexpr Duration kDecay = std::chrono::seconds(15);

  GrowingBound() = default;
  // The time for a halving doubles up to `slowest` while waits keep expiring after one, so that a
  // fault which recurs causes ever fewer expiries.
  explicit GrowingBound(Duration slowest) : slowest_(slowest) {}

  Duration Of(Duration usual, Instant now) const { return usual * (1 << DoublingsAt(now)); }
  // A wait that began at `began` has expired. Waits that overlap count once.
  void Expired(Instant began, Instant now) {
    if (began < expired_at_) return;
    const int left = DoublingsAt(now);
    if (now - expired_at_ > decay_ * (doublings_ + 1)) {
      decay_ = kDecay;
    } else if (left < doublings_) {
      decay_ = std::min(2 * decay_, slowest_);
    }
    doublings_ = std::min(left + 1, kMostDoublings);
    expired_at_ = now;
  }

 private:
  int DoublingsAt(Instant now) const {
    return doublings_ -
           static_cast<int>(std::clamp<int64_t>((now - expired_at_) / decay_, 0, doublings_));
  }

  int doublings_ = 0;
  Instant expired_at_;
  Duration decay_ = kDecay;
  Duration slowest_ = kDecay;
};

// Limits the requests that a process makes only in case it has missed something.
class PollBudget {
 public:
  bool Take(Instant now) {
    if (paid_until_ > now + kBurst) return false;
    paid_until_ = std::max(paid_until_, now) + kEach;
    return true;
  }

 private:
  static constexpr Duration kEach = std::chrono::milliseconds(10);
  static constexpr Duration kBurst = std::chrono::seconds(1);
  Instant paid_until_;
};

// How long a reader's request may wait at a replica, after `idle` without a record.
inline Duration WatchTime(Duration usual, Duration idle) {
  return std::clamp(idle / 8, usual, 10 * usual);
}

}  // namespace vlog

#endif  // VLOG_BASE_BACKOFF_H_

// How long a candidate waits for its votes. Pure.
#ifndef VLOG_LOGLETS_ELECTING_ELECTION_BACKOFF_H_
#define VLOG_LOGLETS_ELECTING_ELECTION_BACKOFF_H_

#include <algorithm>

#include "base/time.h"

namespace vlog::loglets::electing {

class ElectionBackoff {
 public:
  static constexpr Duration kLongest = std::chrono::seconds(20);

  [[nodiscard]] Duration Of(Duration usual) const {
    return std::max(usual, std::min(usual * (1 << doublings_), kLongest));
  }
  // A quorum was reachable, but its votes were not stored in time.
  void TooLate() { doublings_ = std::min(doublings_ + 1, kMostDoublings); }
  // A leader was elected, or a member has returned that may vote sooner.
  void Reset() { doublings_ = 0; }

 private:
  static constexpr int kMostDoublings = 8;
  int doublings_ = 0;
};

}  // namespace vlog::loglets::electing

#endif  // VLOG_LOGLETS_ELECTING_ELECTION_BACKOFF_H_

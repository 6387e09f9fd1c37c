// How late something has been during the last seconds. Pure.
#ifndef VLOG_RPC_LATENESS_H_
#define VLOG_RPC_LATENESS_H_

#include <vector>

#include "base/time.h"

namespace vlog::rpc {

// The figures are those at the last sample, so they hold during a silence.
class Lateness {
 public:
  static constexpr Duration kNoise = std::chrono::milliseconds(10);  // counts as 0
  static constexpr Duration kMemory = std::chrono::seconds(8);

  // Something has waited for `late` until `now`.
  void Add(Duration late, Instant now);

  Duration peak() const { return peak_; }
  // What two waits have reached that did not overlap. A single pause does not show here.
  Duration recurring() const { return recurring_; }
  // The same, if the second wait has just ended.
  Duration current() const { return current_; }

 private:
  struct Wait {
    Instant ended;
    Duration late;
    Duration recurring;
  };

  std::vector<Wait> waits_;  // oldest first, and at most ten for each second
  Duration peak_{0};
  Duration recurring_{0};
  Duration current_{0};
};

}  // namespace vlog::rpc

#endif  // VLOG_RPC_LATENESS_H_

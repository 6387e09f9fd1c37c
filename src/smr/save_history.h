// What a replica has learned from its own saves and loads. Pure.
#ifndef VLOG_SMR_SAVE_HISTORY_H_
#define VLOG_SMR_SAVE_HISTORY_H_

#include <algorithm>

#include "base/backoff.h"
#include "smr/claims_core.h"
#include "smr/retry.h"

namespace vlog::smr {

class SaveHistory {
 public:
  // A freeze or a load has ended at `time` of the log's clock.
  void Took(Duration cost, bool of_load, WallTime time) {
    cost_ = cost;
    of_load_ = of_load;
    const int64_t rest = of_load ? 0 : cost / std::chrono::milliseconds(1);
    if (cost >= kSlowCall) slow_until_ = {time.unix_millis + rest};
  }
  void SpentReading(Duration time) { cost_ += time; }
  void ReadWhole(uint64_t bytes) {
    last_ = Last::kWhole;
    bytes_ = bytes;
  }
  // Returns the pause before the next attempt. Attempts take at most a fifth of the machine's time.
  Duration Failed() {
    last_ = Last::kFailed;
    pause_ = Backoff{std::chrono::seconds(2), std::chrono::minutes(1)}.Following(pause_);
    return std::max(pause_, of_load_ ? Duration(0) : 4 * cost_);
  }
  void Approved() { pause_ = Duration(0); }

  // Whether it has to read a whole image before it claims. Abandoned snapshots may be those of its
  // own earlier processes.
  [[nodiscard]] bool MustRehearse(const ClaimsCore& claims) const {
    return last_ == Last::kFailed || (last_ == Last::kNone && claims.Unfinished().size() > 1);
  }
  // Of reading the last frozen state, or of loading a snapshot if that was later.
  [[nodiscard]] Duration cost() const { return cost_; }
  [[nodiscard]] bool cost_is_of_load() const { return of_load_; }
  // Of the last image that was read to its end.
  [[nodiscard]] uint64_t bytes() const { return bytes_; }
  // A slow replica that saved for every claim would never catch up.
  [[nodiscard]] bool Compares(WallTime claimed) const { return claimed >= slow_until_; }

 private:
  enum class Last { kNone, kWhole, kFailed };

  Last last_ = Last::kNone;
  Duration cost_{0};
  bool of_load_ = false;
  uint64_t bytes_ = 0;
  WallTime slow_until_;
  Duration pause_{0};
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_SAVE_HISTORY_H_

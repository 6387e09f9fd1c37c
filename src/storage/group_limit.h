// How many bytes one group commit may take. Pure.
//
// A larger group spreads the fsync's latency over more bytes, but a seal waits behind it. The limit
// therefore doubles as long as a group takes little longer than one of the smallest limit, which
// holds at any latency and fails at a low bandwidth.
#ifndef VLOG_STORAGE_GROUP_LIMIT_H_
#define VLOG_STORAGE_GROUP_LIMIT_H_

#include <algorithm>

#include "base/time.h"

namespace vlog::storage {

class GroupLimit {
 public:
  explicit GroupLimit(uint64_t most) : most_(most) {}

  [[nodiscard]] uint64_t bytes() const { return std::min(limit_, most_); }
  // `full`: the limit has kept an entry out of this group.
  void Wrote(uint64_t size, bool full, Duration took) {
    if (!full && size <= kLeast) return;
    // The first sample may have been slow by chance.
    const Duration allows = took + took / 2 + kSlack;
    allowed_ = limit_ == kLeast ? allows : std::min(allowed_, allows);
    slow_ = took > allowed_ ? slow_ + 1 : 0;
    if (++groups_ == kMeasureEvery || took > kMostShared * allowed_) {
      *this = GroupLimit(most_);
    } else if (slow_ >= kMostShared) {
      limit_ /= 2;
      grows_ = false;
    } else if (slow_ == 0 && grows_ && full && limit_ < most_) {
      limit_ *= 2;
    }
  }

 private:
  // Two batches of 512 KiB fit, with their headers.
  static constexpr uint64_t kLeast = (1 << 20) + (64 << 10);
  static constexpr Duration kSlack = std::chrono::milliseconds(20);
  // The fsyncs of a checkpoint or a new file can delay a few groups in a row, or one severalfold.
  static constexpr int kMostShared = 3;
  static constexpr int kMeasureEvery = 32;  // large groups

  uint64_t most_;
  uint64_t limit_ = kLeast;
  Duration allowed_{0};
  int groups_ = 0;
  int slow_ = 0;  // groups in a row
  bool grows_ = true;
};

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_GROUP_LIMIT_H_

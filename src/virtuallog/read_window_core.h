// How many bytes one reader may have buffered or on their way. Pure.
#ifndef VLOG_VIRTUALLOG_READ_WINDOW_CORE_H_
#define VLOG_VIRTUALLOG_READ_WINDOW_CORE_H_

#include <algorithm>

#include "base/time.h"

namespace vlog::virtuallog {

// The window grows while the reader takes it within about two round trips, and shrinks while the
// reader or its link is much slower.
class ReadWindow {
 public:
  static constexpr size_t kLeast = size_t{4} << 10;
  static constexpr size_t kUsual = size_t{64} << 10;
  static constexpr size_t kMostLocal = size_t{4} << 20;
  static constexpr size_t kMost = size_t{16} << 20;
  // Of all readers of a process together.
  static constexpr size_t kProcess = size_t{64} << 20;

  // `in_use`: of kProcess.
  ReadWindow(size_t in_use, Instant now)
      : least_(in_use < kProcess / 4 ? kUsual : kLeast), bytes_(least_), since_(now) {}

  [[nodiscard]] size_t bytes() const { return bytes_; }
  // There are batches of this size.
  void Fit(size_t batch) {
    least_ = std::clamp(2 * batch, least_, kMost);
    bytes_ = std::max(bytes_, least_);
  }
  // True: it is time to adapt.
  bool Took(size_t bytes) { return 2 * (taken_ += bytes) >= bytes_; }
  // `bytes` were taken last. `distance` is 0 on a local network.
  void Adapt(size_t bytes, Duration distance, Instant now) {
    constexpr Duration kLocalTime = std::chrono::milliseconds(20);
    constexpr size_t kGrowth = 4;
    const Duration quick = distance + distance / 2 + kLocalTime;
    if (now - since_ <= quick)
      bytes_ =
          std::min(kGrowth * std::max(bytes_, bytes), distance > Duration(0) ? kMost : kMostLocal);
    if (now - since_ > 8 * quick) bytes_ /= 2;
    // A reader that stops has then wasted no more than it has read.
    total_ = std::min(total_ + taken_, kMost);
    bytes_ = std::clamp(bytes_, least_, least_ + total_);
    taken_ = 0;
    since_ = now;
  }

 private:
  size_t least_;
  size_t bytes_;
  size_t taken_ = 0;
  size_t total_ = 0;
  Instant since_;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_READ_WINDOW_CORE_H_

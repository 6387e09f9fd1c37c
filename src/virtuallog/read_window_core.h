// How many bytes one reader may have buffered or on their way. Pure.
#ifndef VLOG_VIRTUALLOG_READ_WINDOW_CORE_H_
#define VLOG_VIRTUALLOG_READ_WINDOW_CORE_H_

#include <algorithm>

#include "base/time.h"

namespace vlog::virtuallog {

// The window grows by what the reader takes while further records wait, so a reader that stops has
// wasted no more than it has read. The part of it that is in transit is limited to what has lately
// arrived within kTransitTime, so that pushes do not queue for long in front of acknowledgements.
class ReadWindow {
 public:
  static constexpr size_t kLeast = size_t{4} << 10;
  static constexpr size_t kUsual = size_t{64} << 10;
  static constexpr size_t kMost = size_t{16} << 20;
  // Of all readers of a process together.
  static constexpr size_t kProcess = size_t{64} << 20;
  static constexpr Duration kTransitTime = std::chrono::milliseconds(400);

  // `in_use`: of kProcess.
  ReadWindow(size_t in_use, Instant now)
      : least_(in_use < kProcess / 4 ? kUsual : kLeast), bytes_(least_), arrived_at_(now) {}

  [[nodiscard]] size_t bytes() const { return bytes_; }
  [[nodiscard]] size_t in_transit() const { return least_ + arrived_; }
  // There are batches of this size.
  void Fit(size_t batch) {
    least_ = std::clamp(2 * batch, least_, kMost);
    bytes_ = std::max(bytes_, least_);
  }
  void Grow(size_t taken) { bytes_ = std::min(bytes_ + taken, kMost); }
  // A known `distance` only adds to the time.
  void Arrived(size_t bytes, Duration distance, Instant now) {
    const std::chrono::duration<double> time = kTransitTime + 2 * distance;
    const double share = time / (time + (now - arrived_at_));
    arrived_ = static_cast<size_t>(static_cast<double>(arrived_ + bytes) * share);
    arrived_at_ = now;
  }

 private:
  size_t least_;
  size_t bytes_;
  size_t arrived_ = 0;
  Instant arrived_at_;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_READ_WINDOW_CORE_H_

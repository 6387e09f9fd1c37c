// How many bytes one reader may have buffered or on their way. Pure.
#ifndef VLOG_VIRTUALLOG_READ_WINDOW_CORE_H_
#define VLOG_VIRTUALLOG_READ_WINDOW_CORE_H_

#include <algorithm>

#include "base/round_trip.h"
#include "base/transit_window.h"

namespace vlog::virtuallog {

// The window grows by what the reader takes while further records wait, so a reader that stops has
// wasted no more than it has read. The part of it that is in transit is limited by a
// TransitWindow, so that pushes do not queue for long in front of acknowledgements.
class ReadWindow {
 public:
  static constexpr size_t kLeast = size_t{4} << 10;
  static constexpr size_t kUsual = size_t{64} << 10;
  static constexpr size_t kMost = size_t{16} << 20;
  // Of all readers of a process together.
  static constexpr size_t kProcess = size_t{64} << 20;

  // `in_use`: of kProcess.
  ReadWindow(size_t in_use, Instant now)
      : least_(in_use < kProcess / 4 ? kUsual : kLeast), bytes_(least_), transit_(now) {}

  [[nodiscard]] size_t bytes() const { return bytes_; }
  [[nodiscard]] size_t in_transit() const { return least_ + transit_.bytes(); }
  // There are batches of this size.
  void Fit(size_t batch) {
    least_ = std::clamp(2 * batch, least_, kMost);
    bytes_ = std::max(bytes_, least_);
  }
  void Grow(size_t taken) { bytes_ = std::min(bytes_ + taken, kMost); }
  // Bytes per second, of late.
  [[nodiscard]] double rate() const { return transit_.rate(); }
  // These bytes arrived `after` they were asked for, with nothing in front of them. The part of
  // that time which the `rate` does not explain is the route's length.
  void Probed(size_t bytes, Duration after, double rate) {
    route_ =
        std::min<Seconds>(after - Seconds(static_cast<double>(bytes) / rate), RoundTrip::kLongest);
  }
  // A known `distance` only adds to the time.
  void Arrived(size_t bytes, Duration distance, Instant now) {
    transit_.Arrived(bytes, std::max<Seconds>(distance, route_), Duration(0), now);
  }

 private:
  using Seconds = std::chrono::duration<double>;

  Seconds route_{0};
  size_t least_;
  size_t bytes_;
  TransitWindow transit_;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_READ_WINDOW_CORE_H_

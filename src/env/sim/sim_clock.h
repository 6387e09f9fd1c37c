// The monotonic clock of a simulated machine, which may run fast or slow. Pure.
#ifndef VLOG_ENV_SIM_SIM_CLOCK_H_
#define VLOG_ENV_SIM_SIM_CLOCK_H_

#include <algorithm>
#include <cstdint>

#include "absl/numeric/int128.h"
#include "base/time.h"

namespace vlog::env {

struct SimClock {
  // What it reads at this time of the world.
  [[nodiscard]] Instant Read(Instant world) const {
    return percent == 0 && reading == since ? world
                                            : Scale(world, since, reading, 100 + percent, 100);
  }
  // The first time of the world at which it reads `local` or more.
  [[nodiscard]] Instant When(Instant local) const {
    if (percent == 0 && reading == since) return local;
    const Instant before = Scale(local, reading, since, 100, 100 + percent);
    return before == Instant::Max() || Read(before) >= local ? before : before + Duration(1);
  }

  int percent = 0;  // by how much it is fast
  Instant since;    // the time of the world at which it got that rate
  Instant reading;  // at that time

 private:
  static Instant Scale(Instant time, Instant from, Instant to, int times, int over) {
    if (time == Instant::Max()) return time;
    const absl::int128 passed = absl::int128((std::max(time, from) - from).count()) * times / over;
    if (passed >= (Instant::Max() - to).count()) return Instant::Max();
    return to + Duration(static_cast<int64_t>(passed));
  }
};

}  // namespace vlog::env

#endif  // VLOG_ENV_SIM_SIM_CLOCK_H_

// The load of all clients together over time. Operations of an open loop are numbered from 0,
// and the clients take them in turn. Pure.
#ifndef VLOG_SIM_MEASURE_SCHEDULE_H_
#define VLOG_SIM_MEASURE_SCHEDULE_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "base/time.h"
#include "sim/measure/arrivals.h"
#include "sim/scenario/event.h"

namespace vlog::measure {

// Nothing is due before the first call of Set(), whose `now` never goes back.
class Schedule {
 public:
  // The operations of an open loop are evenly spaced, unless this is called first.
  void UsePoissonArrivals(uint64_t seed) { poisson_.emplace(seed); }
  // An open loop has a rate per second, and a closed one a number of operations in flight.
  void Set(Instant now, double rate, uint64_t outstanding);
  void Set(Instant now, const scenario::Load& load);

  // Instant::Max() if a closed loop began before its turn.
  Instant DueAt(uint64_t operation) const;
  // How many were due before `now`.
  uint64_t CountDue(Instant now) const;
  // The first operation of the client `index` that was not due before `now`.
  uint64_t NextOf(uint32_t index, uint32_t clients, Instant now) const {
    const uint64_t past = CountDue(now);
    return past + (index + clients - past % clients) % clients;
  }
  // Whether the client `index`, from 0, has less than its share of a closed loop in flight.
  bool HasRoom(uint32_t index, uint32_t clients, uint64_t open) const {
    return open * clients + index < outstanding_;
  }
  bool open_loop() const { return outstanding_ == 0; }

 private:
  struct Step {
    Instant from;
    double position;  // at `from`, in operations
    double rate;
  };

  double PositionAt(Instant now) const;

  std::vector<Step> steps_;
  mutable std::optional<PoissonArrivals> poisson_;  // in positions
  uint64_t outstanding_ = 0;
};

}  // namespace vlog::measure

#endif  // VLOG_SIM_MEASURE_SCHEDULE_H_

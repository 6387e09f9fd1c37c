#include "sim/measure/schedule.h"

#include <algorithm>
#include <cmath>

namespace vlog::measure {

void Schedule::Set(Instant now, double rate, uint64_t outstanding) {
  steps_.push_back({now, PositionAt(now), rate});
  outstanding_ = rate > 0 ? 0 : outstanding;
}

void Schedule::Set(Instant now, const scenario::Load& load) {
  if (const auto* rate = std::get_if<scenario::Rate>(&load.load))
    return Set(now, rate->a_second.value(), 0);
  Set(now, 0, std::get<scenario::Outstanding>(load.load).records);
}

double Schedule::PositionAt(Instant now) const {
  auto later = std::ranges::upper_bound(steps_, now, {}, &Step::from);
  if (later == steps_.begin()) return 0;
  const Step& step = *std::prev(later);
  return step.position + step.rate * static_cast<double>((now - step.from).count()) / 1e9;
}

Instant Schedule::DueAt(uint64_t operation) const {
  constexpr double kMostNanos = 1e18;
  if (steps_.empty()) return Instant::Max();
  const double position = poisson_ ? poisson_->TimeOf(operation) : static_cast<double>(operation);
  const Step& step = *std::prev(std::ranges::upper_bound(steps_, position, {}, &Step::position));
  if (step.rate == 0) return Instant::Max();
  return step.from +
         Duration(std::llround(std::min((position - step.position) * 1e9 / step.rate, kMostNanos)));
}

uint64_t Schedule::CountDue(Instant now) const {
  if (poisson_) return poisson_->CountBefore(PositionAt(now));
  return static_cast<uint64_t>(std::ceil(PositionAt(now)));
}

}  // namespace vlog::measure

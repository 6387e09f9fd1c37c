// The times of a Poisson process of rate 1 that begins with an arrival at 0. They depend only on
// the seed, in whatever order they are asked for. Pure.
#ifndef VLOG_SIM_MEASURE_ARRIVALS_H_
#define VLOG_SIM_MEASURE_ARRIVALS_H_

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <random>
#include <vector>

namespace vlog::measure {

class PoissonArrivals {
 public:
  explicit PoissonArrivals(uint64_t seed) : seed_(seed) {}

  double TimeOf(uint64_t arrival) {
    while (starts_.size() <= arrival / kBlock) Extend();
    return BlockAt(arrival / kBlock)[arrival % kBlock];
  }
  uint64_t CountBefore(double time) {
    while (starts_.back() <= time) Extend();
    const auto index =
        static_cast<size_t>(std::ranges::upper_bound(starts_, time) - starts_.begin()) - 1;
    const std::vector<double>& times = BlockAt(index);
    return index * kBlock +
           static_cast<size_t>(std::ranges::lower_bound(times, time) - times.begin());
  }

 private:
  // Only the start of each block is kept, and the rest is drawn again when it is needed.
  static constexpr size_t kBlock = 1024;

  void Extend() { starts_.push_back(BlockAt(starts_.size() - 1).back()); }
  // With the start of the next block.
  const std::vector<double>& BlockAt(size_t index) {
    std::vector<double>& times = cached_.at(index % cached_.size());
    if (!times.empty() && times.front() == starts_[index]) return times;
    std::mt19937_64 seeded(seed_ + index * 0x9e3779b97f4a7c15);
    times.assign(1, starts_[index]);
    while (times.size() <= kBlock)
      times.push_back(times.back() - std::log1p(-static_cast<double>(seeded() >> 11) * 0x1.0p-53));
    return times;
  }

  uint64_t seed_;
  std::vector<double> starts_ = {0};
  std::array<std::vector<double>, 64> cached_;
};

}  // namespace vlog::measure

#endif  // VLOG_SIM_MEASURE_ARRIVALS_H_

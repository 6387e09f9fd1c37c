// A histogram of latencies. Pure.
#ifndef VLOG_SIM_MEASURE_LATENCY_H_
#define VLOG_SIM_MEASURE_LATENCY_H_

#include <algorithm>
#include <bit>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"

namespace vlog::measure {

inline double Millis(Duration time) {
  return std::chrono::duration<double, std::milli>(time).count();
}

// As result files have them: counts by bucket, where bucket b stands for 2^(b / 8) microseconds.
using LatencyRows = std::map<int, uint64_t>;
inline constexpr int kBucketsPerOctave = 8;
inline constexpr int kFineBucketsPerOctave = 32;  // of a whole variant
std::string RowsJson(const LatencyRows& rows);

// Each power of two has 2^bits buckets, which are allocated when it is first used. A bucket keeps
// its largest value, so a quantile is a value that occurred: never below the true one, and by
// default at most 0.4% above it.
class Latencies {
 public:
  Latencies() = default;
  explicit Latencies(int bits) : bits_(bits) {}

  // For the `unanswered` ones among them, the latency is a lower bound.
  void Record(Duration latency, uint64_t count = 1, uint64_t unanswered = 0) {
    const auto value = static_cast<uint64_t>(std::max<int64_t>(latency.count(), 0));
    const auto octave = static_cast<size_t>(std::bit_width(value >> bits_));
    if (octaves_.size() <= octave || octaves_[octave].empty()) Allocate(octave);
    Bucket& bucket =
        octaves_[octave][(octave == 0 ? value : value >> (octave - 1)) & ((1U << bits_) - 1)];
    bucket.count += count;
    bucket.unanswered += unanswered;
    bucket.largest = std::max(bucket.largest, latency);
    count_ += count;
  }
  void Add(const Latencies& other);

  uint64_t count() const { return count_; }
  // The value of rank ceil(share * count); 0 if there is none.
  Duration Quantile(double share) const {
    return Find(share, /*only_answered=*/false).value_or(Duration(0));
  }
  // The same with the unanswered ones counted as Duration::max().
  Duration WorstQuantile(double share) const {
    return Find(share, /*only_answered=*/true).value_or(Duration::max());
  }
  LatencyRows Rows(int buckets_per_octave = kBucketsPerOctave) const;

 private:
  struct Bucket {
    uint64_t count = 0;
    uint64_t unanswered = 0;
    Duration largest{0};
  };

  std::optional<Duration> Find(double share, bool only_answered) const;
  void Allocate(size_t octave);

  int bits_ = 8;
  uint64_t count_ = 0;
  std::vector<std::vector<Bucket>> octaves_;
};

inline double MillisAt(const Latencies& latencies, double share) {
  return Millis(latencies.Quantile(share));
}

}  // namespace vlog::measure

#endif  // VLOG_SIM_MEASURE_LATENCY_H_

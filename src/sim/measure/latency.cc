#include "sim/measure/latency.h"

#include <cmath>

#include "absl/strings/str_cat.h"
#include "base/json_text.h"

namespace vlog::measure {

std::string RowsJson(const LatencyRows& rows) {
  JsonArray json;
  for (const auto& [bucket, count] : rows) json.Raw(absl::StrCat("[", bucket, ",", count, "]"));
  return json.Finish();
}

void Latencies::Allocate(size_t octave) {
  octaves_.resize(std::max(octaves_.size(), octave + 1));
  octaves_[octave].resize(size_t{1} << bits_);
}

void Latencies::Add(const Latencies& other) {
  for (const std::vector<Bucket>& buckets : other.octaves_) {
    for (const Bucket& bucket : buckets) {
      if (bucket.count > 0) Record(bucket.largest, bucket.count, bucket.unanswered);
    }
  }
}

std::optional<Duration> Latencies::Find(double share, bool only_answered) const {
  const auto rank =
      static_cast<uint64_t>(std::max(std::ceil(share * static_cast<double>(count_)), 1.0));
  uint64_t seen = 0;
  for (const std::vector<Bucket>& buckets : octaves_) {
    for (const Bucket& bucket : buckets) {
      seen += bucket.count - (only_answered ? bucket.unanswered : 0);
      if (seen >= rank) return bucket.largest;
    }
  }
  return std::nullopt;
}

LatencyRows Latencies::Rows(int buckets_per_octave) const {
  LatencyRows rows;
  for (const std::vector<Bucket>& buckets : octaves_) {
    for (const Bucket& bucket : buckets) {
      if (bucket.count == 0) continue;
      const double micros = std::max(Millis(bucket.largest) * 1000, 1.0);
      rows[static_cast<int>(std::lround(buckets_per_octave * std::log2(micros)))] += bucket.count;
    }
  }
  return rows;
}

}  // namespace vlog::measure

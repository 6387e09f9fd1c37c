// How metrics show histograms; the class itself is in base.
#ifndef VLOG_SERVER_HISTOGRAM_H_
#define VLOG_SERVER_HISTOGRAM_H_

#include "base/histogram.h"

namespace vlog::server {

using vlog::Histogram;
using vlog::HistogramScale;
using vlog::kNanoseconds;

// Recorded and shown in bytes, from 64 B to 64 MiB.
inline constexpr HistogramScale kBytes{1, 6, 26};
// Small counts, such as records in a batch: from 1 to 1 Mi.
inline constexpr HistogramScale kCounts{1, 0, 20};

}  // namespace vlog::server

#endif  // VLOG_SERVER_HISTOGRAM_H_

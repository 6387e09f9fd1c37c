// A run with all its messages, for 'vlog report'.
#ifndef VLOG_TOOLS_VLOG_BENCH_DRAWING_H_
#define VLOG_TOOLS_VLOG_BENCH_DRAWING_H_

#include <string>

#include "sim/trace/frames.h"
#include "vlog/bench/result.h"

namespace vlog::cli::bench {

// As vlog-trace/1. The result keeps its appends.
std::string DrawingOf(const Result& result, trace::SeenFrames frames);

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_DRAWING_H_

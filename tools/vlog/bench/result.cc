#include "vlog/bench/result.h"

#include <algorithm>

namespace vlog::cli::bench {

Duration Grace(Duration time) { return std::chrono::milliseconds(300) + time / 100; }

double GotPerSecond(const Result& result) {
  double seconds = std::chrono::duration<double>(result.took).count();
  return static_cast<double>(result.measure.acked()) / std::max(seconds, 1e-9);
}

bool RateReached(const Result& result) {
  const Setup& setup = result.setup;
  if (setup.rate == 0) return true;
  return !result.fell_behind && result.failed == 0 && result.took <= setup.time + Grace(setup.time);
}

bool LostIsKnown(const Result& result) { return result.read_back.ok() || result.findings.lost > 0; }

std::optional<Pause> PauseOf(const Result& result, const DoneEvent& event) {
  const Pause& pause = result.measure.pauses().pause(*event.measured);
  if (pause.length == Duration(0)) return std::nullopt;
  return pause;
}

std::optional<Duration> FirstAppend(const Result& result, const DoneEvent& swap) {
  for (const SeenSegment& segment : result.measure.segments()) {
    bool first = segment.index == swap.segment && segment.first_ack;
    if (first) return std::max(*segment.first_ack - swap.times.written, Duration(0));
  }
  return std::nullopt;
}

std::vector<const DoneEvent*> SwapsByPause(const Result& result) {
  std::vector<const DoneEvent*> swaps;
  for (const DoneEvent& event : result.events) {
    bool done = event.swap() && event.status.ok();
    if (done && PauseOf(result, event)) swaps.push_back(&event);
  }
  std::stable_sort(swaps.begin(), swaps.end(), [&result](const DoneEvent* a, const DoneEvent* b) {
    return PauseOf(result, *a)->length > PauseOf(result, *b)->length;
  });
  return swaps;
}

}  // namespace vlog::cli::bench

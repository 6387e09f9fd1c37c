#include "vlog/bench/measure.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace vlog::cli::bench {

void Measure::Start(Instant now) {
  started_ = now;
  acks_.Start(now);
  latency_series_.Start(now);
  pauses_.Start(now);
}

void Measure::NoteAck(const Ack& ack, Instant now) {
  Duration latency = std::max(now - ack.due, Duration(0));
  auto nanoseconds = static_cast<uint64_t>(latency.count());
  acks_.Add(now);
  latency_series_.Add(latency, now);
  latency_.Record(nanoseconds);
  recent_.Record(nanoseconds);
  samples_.Note(latency, now);
  SeenSegment& segment = SegmentOf(ack.lsn);
  if (!segment.first_ack) segment.first_ack = now;
  by_kind_.try_emplace(segment.kind, kLatencyScale).first->second.Record(nanoseconds);
  pauses_.NoteAck(ack.sent, now);
  for (size_t i = 0; i < unsettled_.size();) {
    if (!pauses_.settled(unsettled_[i])) {
      ++i;
      continue;
    }
    samples_.Settle(unsettled_[i], now);
    unsettled_.erase(unsettled_.begin() + static_cast<ptrdiff_t>(i));
  }
}

SeenSegment& Measure::SegmentOf(Lsn lsn) {
  VLOG_CHECK(!segments_.empty(), "the first segment is noted before the first acknowledgement");
  size_t at = segments_.size() - 1;
  while (at > 0 && segments_[at].base > lsn) --at;
  return segments_[at];
}

void Measure::NoteSegment(SegmentIndex index, Lsn base, const std::string& kind, Instant now) {
  if (!segments_.empty() && index <= segments_.back().index) return;
  segments_.push_back(SeenSegment{index, base, kind, now});
}

size_t Measure::BeginEvent(PauseFinder::Until until, Instant now) {
  samples_.Begin(now);
  unsettled_.push_back(pauses_.Begin(until, now));
  return unsettled_.back();
}

void Measure::Finish(Instant now) { pauses_.Finish(now); }

Histogram Measure::TakeRecent() { return std::exchange(recent_, Histogram(kLatencyScale)); }

}  // namespace vlog::cli::bench

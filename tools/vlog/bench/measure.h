// What a run measures while it goes on, fed by each acknowledgement. Pure: time comes in as an
// argument.
#ifndef VLOG_TOOLS_VLOG_BENCH_MEASURE_H_
#define VLOG_TOOLS_VLOG_BENCH_MEASURE_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "sim/trace/pause_finder.h"
#include "vlog/bench/ack_samples.h"
#include "vlog/bench/ack_series.h"
#include "vlog/bench/latency.h"

namespace vlog::cli::bench {

using trace::Pause;
using trace::PauseFinder;

// A record that was acknowledged.
struct Ack {
  Instant due;   // from here its latency counts
  Instant sent;  // the same, but in an open loop whose generator was late
  Lsn lsn;
};

// A segment of the chain, when this process heard of it.
struct SeenSegment {
  SegmentIndex index;
  Lsn base;
  std::string kind;
  Instant from;
  std::optional<Instant> first_ack = {};
};

// Events are numbered from 0.
class Measure {
 public:
  void Start(Instant now);
  void NoteAck(const Ack& ack, Instant now);
  // Does nothing if it is known. REQUIRES: its index is above those before it.
  void NoteSegment(SegmentIndex index, Lsn base, const std::string& kind, Instant now);
  size_t BeginEvent(PauseFinder::Until until, Instant now);
  void EndEvent(size_t event, Instant now) { pauses_.End(event, now); }
  void BeginPhase(const std::string& name, Instant now) { pauses_.BeginPhase(name, now); }
  // As PauseFinder::Finish().
  void Finish(Instant now);

  Instant started() const { return started_; }
  uint64_t acked() const { return latency_.count(); }
  const AckSeries& acks() const { return acks_; }
  const LatencySeries& latency_series() const { return latency_series_; }
  // In nanoseconds: of all records, and by the kind of the segment that holds them.
  const Histogram& latency() const { return latency_; }
  const std::map<std::string, Histogram>& latency_by_kind() const { return by_kind_; }
  // Of what was acknowledged since the last call.
  Histogram TakeRecent();
  const PauseFinder& pauses() const { return pauses_; }
  const AckSamples& samples() const { return samples_; }
  const std::vector<SeenSegment>& segments() const { return segments_; }

 private:
  SeenSegment& SegmentOf(Lsn lsn);

  Instant started_;
  AckSeries acks_;
  LatencySeries latency_series_;
  Histogram latency_{kLatencyScale};
  Histogram recent_{kLatencyScale};
  std::map<std::string, Histogram> by_kind_;
  PauseFinder pauses_;
  AckSamples samples_;
  std::vector<size_t> unsettled_;  // events of which samples_ does not know that they are over
  std::vector<SeenSegment> segments_;
};

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_MEASURE_H_

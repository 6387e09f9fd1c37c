// The counts and latencies of one operation: in the whole run, by phase, by loglet type and over
// time. Its memory does not grow with the number of operations. Pure.
#ifndef VLOG_SIM_MEASURE_SERIES_H_
#define VLOG_SIM_MEASURE_SERIES_H_

#include <string>
#include <vector>

#include "base/ids.h"
#include "sim/measure/figures.h"
#include "sim/measure/latency.h"
#include "sim/trace/pause_finder.h"

namespace vlog::measure {

// One operation, or `count` equal ones.
struct Sample {
  enum class Outcome {
    kAnswered,
    kAbandoned,  // the run or its client ended first, so its latency is its age
    kFailed,     // it is never answered, so its latency lasts to the end of the run
  };
  Instant due;
  Instant ended;
  Outcome outcome = Outcome::kAnswered;
  uint64_t count = 1;
  uint64_t bytes = 0;
  Instant sent = due;  // later, if it had to wait for the generator
  Lsn lsn = {};        // of a write
};

// Named periods, each of which lasts until the next begins. Names may repeat.
class Periods {
 public:
  struct Period {
    Instant from;
    size_t name;  // in names()
  };

  void Begin(const std::string& name, Instant now);
  const Period& At(Instant time) const;
  // By name, the time within [from, to).
  std::vector<Duration> Lengths(Instant from, Instant to) const;
  const std::vector<std::string>& names() const { return names_; }
  const std::vector<Period>& all() const { return all_; }

 private:
  std::vector<std::string> names_ = {""};  // the first is for the time before any period
  std::vector<Period> all_ = {{Instant(), 0}};
};

// What the series of one run share.
struct RunTimes {
  Instant start;
  Instant warm;                  // the end of the warm-up
  Instant end = Instant::Max();  // as planned, until the run has ended
  Periods phases;
  Periods kinds;  // a period for each segment
};

struct Tally {
  Latencies latency;
  uint64_t unanswered = 0;
  uint64_t answered = 0;
  uint64_t bytes = 0;

  void Add(const Tally& other);
};

class Series {
 public:
  static constexpr size_t kMostTicks = 300;

  // One that ended `late`, after the run, adds no throughput. REQUIRES: it was due within the run.
  void Add(const Sample& sample, const RunTimes& times, bool late = false);
  // For stalls. None begins before `since`, and the one that spans the end of the run lasts until
  // the next answer.
  void NoteAnswer(Instant sent, Instant now, Instant since, const RunTimes& times);
  void EndStall(Instant now, Instant since, const RunTimes& times);
  void FinishStalls(Instant now, Instant since, const RunTimes& times);
  // An operation that does not hold back the load was this old at the end.
  void NoteBacklog(Duration age) { backlog_age_ = std::max(backlog_age_, age); }

  OperationFigures Summarize(Operation operation, const RunTimes& times) const;
  // After the warm-up.
  Tally all() const;
  const std::vector<Tally>& kinds() const { return kinds_; }
  // Ticks last 100 ms, and double whenever there would be too many.
  const std::vector<Tally>& timeline() const { return timeline_; }
  Duration tick() const { return tick_; }
  trace::PauseFinder& pauses() { return pauses_; }
  const trace::PauseFinder& pauses() const { return pauses_; }

 private:
  Tally& TickAt(Duration since_start) {
    const Duration end = tick_ * static_cast<int64_t>(timeline_.size());
    return since_start < end && since_start >= end - tick_ ? timeline_.back()
                                                           : FindTick(since_start);
  }
  Tally& FindTick(Duration since_start);
  // Returns when the stall that ends `now` began.
  Instant NoteStall(Instant now, Instant since, const RunTimes& times);
  bool IsSaturated(const RunTimes& times) const;

  std::vector<Tally> phases_;  // these two by the names of their periods
  std::vector<Tally> kinds_;
  std::vector<Tally> timeline_;
  Duration tick_ = std::chrono::milliseconds(100);
  trace::PauseFinder pauses_;
  Duration stall_{0};
  Duration backlog_age_{0};
};

}  // namespace vlog::measure

#endif  // VLOG_SIM_MEASURE_SERIES_H_

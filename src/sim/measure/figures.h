// What one run measured, simulated or real, as plain values.
#ifndef VLOG_SIM_MEASURE_FIGURES_H_
#define VLOG_SIM_MEASURE_FIGURES_H_

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "base/coding.h"
#include "base/json_text.h"
#include "base/time.h"
#include "sim/scenario/scenario.h"
#include "sim/trace/run_event.h"

namespace vlog::measure {

using scenario::Operation;

// A load generator that is later than this at p99 makes the times of a run too long.
inline constexpr double kLateMillis = 5;
inline constexpr double kLateEventMillis = 50;

// One operation in a part of the run.
struct Slice {
  std::string name;  // of the phase or loglet type
  Duration period{0};
  // Of the operations that were due in the period, whenever and however they ended.
  uint64_t due = 0;
  uint64_t unanswered = 0;  // including the failed ones
  std::array<Duration, scenario::kPercentiles.size()> latency = {};
  // Of the operations that succeeded in the period.
  uint64_t answered = 0;
  uint64_t bytes = 0;
  // As `latency`, but the unanswered operations count as Duration::max() instead of with their age.
  std::array<Duration, scenario::kPercentiles.size()> worst = {};

  double PerSecond(uint64_t count) const {
    return period <= Duration(0)
               ? 0
               : static_cast<double>(count) * 1e9 / static_cast<double>(period.count());
  }
  double rate() const { return PerSecond(answered); }
  // Under their names in CSV and JSON.
  std::vector<std::pair<std::string, double>> Values() const;
};

// A row of LatencyRows, with kFineBucketsPerOctave.
struct HistogramRow {
  int64_t bucket = 0;
  uint64_t count = 0;
};

struct OperationFigures {
  Operation operation = Operation::kAppend;
  Slice all;               // after the warm-up
  Duration stall{0};       // the longest one after the warm-up
  bool saturated = false;  // its backlog was growing at the end
  std::vector<Slice> phases;
  std::vector<Slice> kinds;
  std::vector<Slice> timeline;          // from the start of the run
  std::vector<HistogramRow> histogram;  // of `all`

  // `all` and the others, with names such as "read", "read in busy" and "read on raft".
  std::vector<Slice> Rows() const;
};

struct HostBytes {
  std::string host;
  uint64_t sent = 0;
  uint64_t received = 0;
  uint64_t written = 0;  // to its disk
  uint64_t queued = 0;   // at its peak, in its journal and its connections
};

struct Traffic {
  bool counted = false;
  uint64_t requests = 0;
  uint64_t record_bytes = 0;  // see Resends
  uint64_t resent_bytes = 0;

  Traffic Since(const Traffic& before) const {
    return {counted, requests - before.requests, record_bytes - before.record_bytes,
            resent_bytes - before.resent_bytes};
  }
};

// The start of a phase or segment, for timelines.
struct Mark {
  Duration at{0};
  std::string text;
};

// What became of the occurrences of a scenario's events.
struct EventCounts {
  uint64_t due = 0;
  uint64_t failed = 0;
  uint64_t unstarted = 0;
  uint64_t skipped = 0;  // by the rules for lifecycle procedures and stale disks
  uint64_t late = 0;     // began more than kLateEventMillis after they were due

  std::vector<std::pair<const char*, uint64_t>> Values() const {
    return {{"events_due", due},
            {"events_failed", failed},
            {"events_unstarted", unstarted},
            {"events_skipped", skipped},
            {"events_late", late}};
  }
  // "" if all have succeeded on time.
  std::string Text() const;
};

// At the start of a run; 0: not known.
struct Replication {
  uint32_t nodes = 0;
  uint32_t replicas = 0;
  uint32_t write_quorum = 0;
};

struct Figures {
  std::vector<OperationFigures> operations = {{}};  // the writes, then the others that occurred
  std::vector<Mark> marks;
  std::vector<trace::RunEvent> happened;  // by time
  trace::EventTotals totals;              // of that list, which a comparison keeps for one run only
  std::vector<HostBytes> hosts;           // of a simulation: nodes, then clients
  Traffic traffic;
  Duration generator_late{0};  // at p99, on a real machine
  EventCounts events;
  std::string failed_event;                // one of them, with the reason
  std::vector<std::string> never_applied;  // the events of lines of which no occurrence succeeded
  Replication replication;

  const OperationFigures& writes() const { return operations.front(); }
  void SetHappened(std::vector<trace::RunEvent> all);
  // Null if none occurred.
  const OperationFigures* Find(Operation operation) const;
  bool rate_reached() const;
  // In the unit of its expectation; none if it was not measured.
  std::optional<double> CostOf(scenario::CostAtMost::What what) const;
};

// The scenario, below comments with the version, the machine and the replication.
std::string OriginText(const std::string& scenario, const Replication& replication);

// Adds the fields `operations` and `marks`.
void AddOperations(const Figures& figures, JsonObject* json);

// Between two processes of one program.
void PutFigures(std::string* out, const Figures& figures);
Figures GetFigures(Decoder& in);

}  // namespace vlog::measure

#endif  // VLOG_SIM_MEASURE_FIGURES_H_

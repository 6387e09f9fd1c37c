// What came of one run of a scenario, as plain values that can go from one process to another.
#ifndef VLOG_SIM_RUNNER_RUN_REPORT_H_
#define VLOG_SIM_RUNNER_RUN_REPORT_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "sim/measure/figures.h"
#include "sim/runner/machine_trials.h"

namespace vlog::testing {

inline constexpr char kCrash[] = "a crash";
inline constexpr char kNoProgress[] = "livelock";
inline constexpr const char* kNotDeterministic = "not deterministic";

// Of one kind of fault.
struct FaultCount {
  uint64_t fired = 0;
  uint64_t during_swaps = 0;
  uint64_t acked_after = 0;  // appends since it fired first
  void Add(const FaultCount& other) {
    fired += other.fired;
    during_swaps += other.during_swaps;
    acked_after += other.acked_after;
  }
};

struct RunReport {
  // What was broken, the same words each time: a rule of the checker, an expectation, "a CHECK".
  // "": nothing.
  std::string rule;
  std::string why;    // of this run
  uint64_t line = 0;  // of the scenario's file, which was not met; 0: none
  Duration ended{0};  // of virtual time since the start: when it showed, or all of it
  uint64_t trace_hash = 0;
  uint64_t steps = 0;
  uint64_t acked = 0;
  uint64_t failed = 0;  // appends, including those with an unknown outcome
  uint64_t swaps = 0;
  Duration longest_pause{0};
  measure::Figures figures;
  // What happened, as lines of a scenario: `1.25s kill 2 for 120ms`, with the number of the event
  // in the scenario that it comes from.
  std::vector<std::pair<uint64_t, std::string>> happened;
  std::map<std::string, FaultCount> faults;
  std::map<std::string, uint64_t> swaps_by_kinds;  // "raft to paxos", after a segment with records
  std::string history;                             // if it was asked for: JSON lines
  std::string trace;                               // the same: vlog-trace/1
  std::optional<MachineFinding> machine;           // set by the parent process, and not encoded
  std::string timeline;                            // of a service; the same

  bool ok() const { return rule.empty(); }
  // By any process, whereas `swaps` counts those of the scenario's events.
  uint64_t SwapsUnderLoad() const {
    uint64_t sum = 0;
    for (const auto& [kinds, count] : swaps_by_kinds) sum += count;
    return sum;
  }
  // Notes the first failure.
  void Fail(std::string broken, std::string reason) {
    if (!ok()) return;
    rule = std::move(broken);
    why = std::move(reason);
  }
};

std::string Encode(const RunReport& report);
// kDataLoss: these bytes are none.
StatusOr<RunReport> DecodeRunReport(std::string_view data);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_RUN_REPORT_H_

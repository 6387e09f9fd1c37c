// What came of one scenario with many seeds, added up, and how it is told to a person. Pure.
#ifndef VLOG_SIM_RUNNER_PLAY_RESULT_H_
#define VLOG_SIM_RUNNER_PLAY_RESULT_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "sim/runner/run_report.h"
#include "sim/scenario/scenario.h"

namespace vlog::testing {

struct BrokenRule {
  uint64_t seeds = 0;  // that broke it
  uint64_t seed = 0;   // the lowest of them
  RunReport report;    // of that one
};

class PlayResult {
 public:
  // The scenario outlives the result.
  PlayResult(std::string file, const scenario::Scenario& scenario)
      : file_(std::move(file)), scenario_(scenario), happened_(scenario.events.size()) {}

  void Add(uint64_t seed, const RunReport& report);
  // A second run with this seed was another one.
  void AddUnlike(uint64_t seed, const std::string& timeline = "");
  // What no single run can tell: an event that happened with no seed. After the last Add().
  void Finish();

  bool ok() const { return broken_.empty() && missing_.empty(); }
  // Of a tool: 0, 1 (not as the scenario expects) or 4 (a promise of the log was broken).
  int exit_code() const;
  uint64_t seeds() const { return seeds_; }
  uint64_t failed() const { return failed_; }
  // The one with the lowest seed; null: none.
  const BrokenRule* FirstFailure() const;
  [[nodiscard]] bool HasBroken(const std::string& rule) const { return broken_.contains(rule); }
  const std::map<std::string, FaultCount>& faults() const { return faults_; }
  // Some lines, each with its end.
  std::string Text() const;
  // What happened, if there was only one seed.
  [[nodiscard]] std::string EventText() const { return trace::EventLines(events_); }

 private:
  std::string Text(const std::string& rule, const BrokenRule& broken) const;

  // "FILE:7: "; "" without a line.
  std::string Place(size_t line) const;

  const std::string file_;
  const scenario::Scenario& scenario_;
  uint64_t seeds_ = 0;
  uint64_t first_seed_ = 0;
  uint64_t failed_ = 0;
  uint64_t acked_ = 0;
  uint64_t failed_appends_ = 0;
  trace::EventTotals totals_;
  std::vector<trace::RunEvent> events_;  // while there is only one seed
  Duration longest_pause_{0};
  uint64_t pause_seed_ = 0;
  std::vector<uint64_t> happened_;  // of the scenario's events
  std::map<std::string, FaultCount> faults_;
  std::map<std::string, BrokenRule> broken_;  // by rule
  std::vector<size_t> missing_;               // events that never happened
};

// "race.vlog" or "race.vlog, kind=raft".
std::string NameOf(const std::string& file, const scenario::Scenario& scenario);
// Not as expected, as against a promise of the log that was broken.
bool IsExpectation(const std::string& rule);
std::string Milliseconds(Duration time);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_PLAY_RESULT_H_

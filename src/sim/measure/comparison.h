// The figures of many runs, side by side for the variants of each scenario file, as CSV and as
// vlog-comparison/1 for 'vlog report'. Pure.
#ifndef VLOG_SIM_MEASURE_COMPARISON_H_
#define VLOG_SIM_MEASURE_COMPARISON_H_

#include <array>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "sim/measure/figures.h"
#include "sim/measure/latency.h"
#include "sim/scenario/scenario.h"

namespace vlog::measure {

struct ComparedRun {
  uint64_t seed = 0;
  bool ok = true;
  uint64_t failed = 0;  // writes
  Figures figures;
  std::string started = {};  // of real processes: when the load began, in ISO 8601
};

struct Variant {
  std::vector<scenario::Choice> choices;
  std::string kind;                        // of the first segment
  Duration period{0};                      // that is to be measured
  std::vector<std::string> left_out = {};  // lines that the program could not run or check
  std::vector<ComparedRun> runs = {};      // by seed
  std::string scenario = {};  // its text, or the command line of a benchmark without a plan
  std::string mode = {};      // as Scenario::ModeName()
  std::map<Operation, LatencyRows> histograms = {};  // of all runs, with kFineBucketsPerOctave

  std::string Label() const;
  // A run that ended in its warm-up is left out. Only the lowest seed keeps its timelines and
  // its list of events.
  void Add(ComparedRun run);
};

struct ComparedFile {
  std::string name;
  bool simulated = true;
  std::vector<Variant> variants = {};
  std::string version = {};
  std::string machine = {};
};

// One row for each run.
std::string ComparisonCsv(const std::vector<ComparedFile>& files);
std::string ComparisonJson(const std::vector<ComparedFile>& files);

// A figure of a whole run, under one name in CSV and JSON.
struct Column {
  std::string key;
  std::string heading;  // in a table; "": it is not shown there
  std::function<std::optional<double>(const ComparedRun&)> value;  // none: not measured
  bool of_load = false;                                            // it stands in a second table
};
std::vector<Column> Columns();

inline constexpr std::array<std::pair<const char*, uint64_t HostBytes::*>, 4> kHostColumns = {
    {{"sent", &HostBytes::sent},
     {"received", &HostBytes::received},
     {"written", &HostBytes::written},
     {"queued", &HostBytes::queued}}};

}  // namespace vlog::measure

#endif  // VLOG_SIM_MEASURE_COMPARISON_H_

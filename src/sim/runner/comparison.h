// The figures of many runs, side by side for the variants of each scenario file: as tables for
// people, as CSV, and as vlog-comparison/1 for 'vlog report'. Pure.
#ifndef VLOG_SIM_RUNNER_COMPARISON_H_
#define VLOG_SIM_RUNNER_COMPARISON_H_

#include <string>
#include <vector>

#include "sim/runner/run_report.h"
#include "sim/scenario/scenario.h"

namespace vlog::testing {

class Comparison {
 public:
  // The variants and runs that follow belong to this file, and to this variant.
  void BeginFile(std::string file) { files_.push_back({std::move(file), {}}); }
  void BeginVariant(const scenario::Scenario& scenario);
  // A run that ended before it measured anything is left out.
  void Add(uint64_t seed, const RunReport& report);

  // Of the last file: the median over the seeds, with the lowest and the highest value. "" if
  // nothing was measured.
  std::string Table(bool of_load = false) const;
  // The same for the bytes of each host.
  std::string HostTable() const;

  // Of all files. One row for each run.
  std::string Csv() const;
  std::string Json() const;

  struct Run {
    uint64_t seed = 0;
    bool ok = true;
    uint64_t failed = 0;
    Figures figures;
  };
  struct Variant {
    scenario::Scenario scenario;
    std::vector<Run> runs;  // by seed
  };

 private:
  struct File {
    std::string name;
    std::vector<Variant> variants;
  };

  std::vector<File> files_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_COMPARISON_H_

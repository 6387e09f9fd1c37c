// Adds up the faults and swaps of a simulation's seeds, and describes them in the brief format of
// the built-in simulations. Pure.
#ifndef VLOG_SIM_RUNNER_SEED_TALLY_H_
#define VLOG_SIM_RUNNER_SEED_TALLY_H_

#include <map>
#include <string>
#include <vector>

#include "sim/runner/run_report.h"
#include "sim/runner/sim.h"

namespace vlog::testing {

class SeedTally {
 public:
  // In the brief format, one seed in so many runs twice and must hash equal.
  static constexpr uint64_t kRepeatEvery = 50;

  // `kinds`: the loglet types that it swaps to. `swaps_a_pair`: see PlayOptions.
  SeedTally(std::string name, const std::vector<std::string>& kinds, uint64_t swaps_a_pair);

  // Returns the seed's line.
  std::string Add(uint64_t seed, const RunReport& report);
  [[nodiscard]] bool has_pairs() const { return !pairs_.empty(); }
  [[nodiscard]] bool HasAllPairs() const;
  [[nodiscard]] std::string Summary() const;
  // A line for each thing that the seeds should have covered and did not. `built_in` may be null.
  [[nodiscard]] std::string Gaps(const SimScenario* built_in, bool timed) const;

 private:
  using Counts = std::map<std::string, uint64_t>;
  static std::string Text(const Counts& counts);

  const std::string name_;
  const uint64_t swaps_a_pair_;
  uint64_t seeds_ = 0;
  uint64_t failures_ = 0;
  uint64_t acked_ = 0;
  uint64_t swaps_ = 0;
  uint64_t repeated_ = 0;
  Counts faults_;
  Counts pairs_;  // swaps
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_SEED_TALLY_H_

// Simulated runs: a scenario and a seed make a run, a run makes a verdict.
#ifndef VLOG_SIM_RUNNER_SIM_H_
#define VLOG_SIM_RUNNER_SIM_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace vlog::testing {

struct SimScenario {
  std::string name;
  std::string about;
  enum class World {
    kEmbedded,  // one process and its disk: file metastore, local loglets
    kCluster,   // a scenario file
  };
  World world = World::kEmbedded;
  int lives = 5;
  uint64_t steps_a_life = 6000;  // about
  bool crashes = true;           // else each life stops in good order
  bool failed_syncs = false;
  bool full_disk = false;
  bool slow_disk = false;
  bool bit_rot = false;
  bool recycling = false;  // small segments that are used again and again, equal records
  // Fault counters that must be above zero over all seeds of a run.
  std::vector<std::string> expected_faults;
  bool rivals = false;    // the writers append conditionally
  std::string text = {};  // of the scenario file
};

const std::vector<SimScenario>& SimScenarios();
// Also by the names that SimScenarios() leaves out, such as cluster-kinds. Null if there is none.
const SimScenario* FindSimScenario(const std::string& name);

// With fewer swaps under load a run proves too little.
inline constexpr uint64_t kLeastSwaps = 2;

struct SimVerdict {
  bool ok = true;
  std::string why;                   // what was violated, with the explanation
  std::vector<std::string> history;  // if `keep_history`
  uint64_t trace_hash = 0;
  uint64_t steps = 0;
  uint64_t acked = 0;
  uint64_t swaps_under_load = 0;
  std::map<std::string, uint64_t> faults;

  // Notes the first failure; returns false.
  bool Fail(std::string reason) {
    ok = false;
    if (why.empty()) why = std::move(reason);
    return false;
  }
};

// Same scenario and seed: same verdict and same trace hash, in every process.
// REQUIRES: it is no scenario file.
SimVerdict RunSim(const SimScenario& scenario, uint64_t seed, bool keep_history);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_SIM_H_

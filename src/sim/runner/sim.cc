#include "sim/runner/sim.h"

#include "absl/strings/str_split.h"
#include "base/check.h"
#include "sim/runner/embedded_sim.h"

namespace vlog::testing {
namespace {

constexpr auto kCluster = SimScenario::World::kCluster;

// One process and its disk.
std::vector<SimScenario> SmallWorlds() {
  return {
      {.name = "crashes",
       .about = "process crashes and restarts that lose or tear unsynced writes",
       .expected_faults = {"crash", "crash while opening", "torn write", "lost unsynced write",
                           "lost name change"}},
      {.name = "full-disk",
       .about = "an intermittently full disk, with process crashes",
       .full_disk = true,
       .expected_faults = {"crash", "disk full"}},
      {.name = "slow-disk",
       .about = "an intermittently slow disk, with process crashes",
       .slow_disk = true,
       .expected_faults = {"crash", "slow disk"}},
      {.name = "failed-syncs",
       .about = "fsync failures that lose the affected writes, with process crashes",
       .failed_syncs = true,
       .expected_faults = {"crash", "failed sync"}},
      {.name = "bit-rot",
       .about = "journal corruption (bit flips) while the process is down",
       .bit_rot = true,
       .expected_faults = {"crash", "bit rot"}},
      {.name = "recycled",
       .about = "frequent reuse of small journal files, with process crashes",
       .lives = 30,
       .steps_a_life = 1200,
       .recycling = true,
       .expected_faults = {"crash", "torn write"}},
      {.name = "rivals",
       .about = "'full-disk' with writers that append conditionally and take the log over",
       .full_disk = true,
       .expected_faults = {"crash", "disk full", "conflict", "take-over"},
       .rivals = true},
      {.name = "calm", .about = "clean shutdowns and restarts, without faults", .crashes = false},
  };
}

// The first line of a file describes it, and the second names the faults that must occur.
std::vector<SimScenario> MakeScenarios() {
  const std::vector<std::pair<std::string, std::string>> files = {
#include "sim/runner/built_in.inc"
  };
  std::vector<SimScenario> all = SmallWorlds();
  for (const auto& [name, text] : files) {
    std::vector<std::string> lines = absl::StrSplit(text, '\n');
    std::vector<std::string> faults = absl::StrSplit(lines[1].substr(sizeof "# Covers:"), "; ");
    all.push_back({.name = name,
                   .about = lines[0].substr(2),
                   .world = kCluster,
                   .expected_faults = faults,
                   .text = text});
  }
  return all;
}

}  // namespace

const std::vector<SimScenario>& SimScenarios() {
  static const std::vector<SimScenario> all = MakeScenarios();
  return all;
}

const SimScenario* FindSimScenario(const std::string& name) {
  const std::map<std::string, std::string> aliases = {{"quorum-lossy", "quorum"},
                                                      {"cluster-lossy", "cluster"},
                                                      {"cluster-kinds", "cluster"},
                                                      {"cluster-certificates", "cluster"},
                                                      {"cluster-kinds-disks", "cluster-disks"}};
  const std::string& wanted = aliases.contains(name) ? aliases.at(name) : name;
  for (const SimScenario& scenario : SimScenarios()) {
    if (scenario.name == wanted) return &scenario;
  }
  return nullptr;
}

SimVerdict RunSim(const SimScenario& scenario, uint64_t seed, bool keep_history) {
  VLOG_CHECK(scenario.world != kCluster, "RunExperiment() runs scenario files");
  return RunEmbeddedSim(scenario, seed, keep_history);
}

}  // namespace vlog::testing

// Plays the scenarios of a file and tells a person what came of them: the verdict, which line was
// not met, how to see the same run again, and the smallest scenario that fails in the same way.
#ifndef VLOG_SIM_RUNNER_PLAY_H_
#define VLOG_SIM_RUNNER_PLAY_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "sim/measure/comparison.h"
#include "sim/runner/lab_kinds.h"
#include "sim/runner/play_result.h"
#include "sim/runner/seed_runs.h"
#include "sim/runner/seed_tally.h"

namespace vlog::testing {

struct PlayOptions {
  std::string program;  // as it was called
  std::vector<std::string> files;
  std::vector<std::string> set;  // "kind=raft"
  uint64_t first = 1;            // seed
  uint64_t seeds = 10;
  int jobs = 0;              // 0: as many as there are processors
  std::string replay;        // the key of a run, which the same program and file must have
  std::string trace;         // a file for the first run that failed, or else the first one
  std::string history;       // the same
  std::string smallest;      // a file for the scenario that shrinking finds
  std::string csv = {};      // a file for the figures of all runs
  std::string results = {};  // the same, for 'vlog report'
  bool by_host = false;      // also print the bytes of each host
  Duration shrink_for{0};    // 0: not at all
  bool coverage = false;     // tell all kinds of faults; one that never fired is a failure
  bool brief = false;        // the files are built-in simulations, and each gets one line
  bool all = false;          // they are all there are, so those that the program lacks are skipped
  bool one_seed = false;     // in the brief format, the seed's line replaces the summary
  double seconds = 0;        // no seed of a simulation starts later; 0: no limit
  bool stop_at_failure = false;
  // Of each ordered pair of the scenario's kinds: once there were so many, no more seeds are run,
  // and fewer over all seeds are a failure. 0: all seeds are run.
  uint64_t swaps_a_pair = 0;
  std::vector<std::string> cluster_flags = {};  // that were given, and need a simulated cluster
};

inline constexpr char kMachineWorkload[] = "machine";
// The only built-in simulation of a service.
inline constexpr const char* kServiceSchedule = "random";

// As scenario::ParseScenarios(), for this program. A user's machine runs in every scenario, and
// replaces the workloads of a built-in one.
StatusOr<std::vector<scenario::Scenario>> ReadScenarios(std::string_view text,
                                                        const std::string& file,
                                                        const std::vector<std::string>& set,
                                                        const LabKinds& kinds);

class Play {
 public:
  Play(LabKinds kinds, PlayOptions options);
  // Returns the exit code: 0; 1: not as expected; 2: a file, a choice or a key is wrong; 4: a
  // promise of the log was broken.
  int Run();

 private:
  int PlayFile(const std::string& file);
  int Replay(const std::string& file, const std::vector<scenario::Scenario>& all);
  int PlayScenario(const std::string& file, const scenario::Scenario& scenario, uint64_t first,
                   uint64_t seeds);
  // Of the current file.
  std::function<RunReport(uint64_t seed)> Runner(const scenario::Scenario& scenario,
                                                 RunOptions options) const;
  SeedRuns::NextSeed Seeds(uint64_t first, uint64_t count, const PlayResult& result,
                           const SeedTally& tally) const;
  void TellSeed(const std::string& line, uint64_t seed, const RunReport& report) const;
  bool on_directory() const { return built_in_ != nullptr && built_in_->text.empty(); }
  bool brief() const { return options_.brief || on_directory(); }
  bool wants_figures() const {
    return !brief() || options_.by_host || !options_.csv.empty() || !options_.results.empty();
  }
  void TellHowToRepeat(const std::string& file, const scenario::Scenario& scenario, uint64_t seed);
  // What was asked for of the run with this seed, if it is the first that failed, or the first
  // of all.
  Status WriteRun(const std::string& file, const scenario::Scenario& scenario, uint64_t seed,
                  bool failed);
  // `seeds`: that were played.
  void TellSmallest(const scenario::Scenario& scenario, const BrokenRule& broken, uint64_t seeds);
  Status WriteSmallest(const scenario::Scenario& smallest, const std::string& head = "") const;
  Status WriteFigures() const;
  int TellCoverage() const;
  SeedRuns Runs() const;

  const LabKinds kinds_;
  const PlayOptions options_;
  std::map<std::string, FaultCount> faults_;
  std::vector<measure::ComparedFile> compared_;
  bool written_ = false;  // the files of a run
  bool failure_written_ = false;
  bool measures_ = false;                  // the current file does
  const SimScenario* built_in_ = nullptr;  // the current file, if it is one
  uint64_t seeds_run_ = 0;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_PLAY_H_

#include "sim/runner/built_in_runs.h"

#include <cstdio>

#include "absl/strings/str_format.h"
#include "base/user_text.h"
#include "env/real/child_runs.h"
#include "sim/runner/experiment.h"
#include "sim/runner/play.h"
#include "sim/runner/sim.h"

namespace vlog::testing {
namespace {

constexpr uint64_t kMinAcked = 200;       // of a seed, on average
constexpr uint64_t kRepeatEvery = 50;     // one seed in so many runs twice and must hash equal
constexpr uint64_t kMostFailures = 5;     // then it is plain enough
constexpr uint64_t kSeedsForFaults = 20;  // fewer need not show every fault
// A time limit ends a run at any count, and 20 arbitrary seeds can miss a fault by chance.
constexpr uint64_t kTimedSeedsForFaults = 200;
// With fewer swaps, chance alone can leave a pair of kinds out.
constexpr uint64_t kSwapsToExpectAPair = 20;

using Tally = std::map<std::string, uint64_t>;

std::string TallyText(const Tally& tally) {
  std::string text;
  for (const auto& [name, count] : tally) absl::StrAppend(&text, "  ", name, " ", count);
  return text;
}

RunReport ReportOfVerdict(const SimVerdict& verdict) {
  RunReport report;
  if (!verdict.ok) report.Fail("violation", verdict.why);
  report.trace_hash = verdict.trace_hash;
  report.steps = verdict.steps;
  report.acked = verdict.acked;
  report.swaps = verdict.swaps_under_load;
  for (const auto& [name, count] : verdict.faults) report.faults[name].fired = count;
  for (const std::string& line : verdict.history) absl::StrAppend(&report.history, line, "\n");
  return report;
}

// All seeds of one simulation.
class ScenarioRunner {
 public:
  // `file` is null unless it is a scenario file.
  ScenarioRunner(const SimScenario& scenario, const scenario::Scenario* file, const SimRun& run,
                 const LabKinds& kinds)
      : scenario_(scenario),
        file_(file),
        run_(run),
        options_{kinds, run.trace, false, "", /*traffic=*/false},
        next_(run.first) {
    std::vector<std::string> types;
    if (file != nullptr) types = KindsOfSwaps(*file, kinds);
    if (types.size() < 2) return;
    for (const std::string& from : types) {
      for (const std::string& to : types) pairs_[absl::StrCat(from, " to ", to)] = 0;
    }
  }

  bool Run() {
    SeedRuns(options_, run_.jobs)
        .Run([this](uint64_t seed) { return Judge(seed); }, [this] { return TakeSeed(); },
             [this](uint64_t seed, const RunReport& report) {
               Note(seed, report);
               return true;
             });
    return run_.one_seed ? failures_ == 0 : Report();
  }
  uint64_t seeds_run() const { return seeds_run_; }

 private:
  RunReport RunSeed(uint64_t seed) const {
    if (file_ == nullptr) return ReportOfVerdict(RunSim(scenario_, seed, run_.trace));
    RunReport report = RunExperiment(*file_, seed, options_);
    report.swaps = 0;
    for (const auto& [kinds, count] : report.swaps_by_kinds) report.swaps += count;
    return report;
  }

  RunReport Judge(uint64_t seed) const {
    RunReport report = RunSeed(seed);
    if (report.ok() && seed % kRepeatEvery == 0 && RunSeed(seed).trace_hash != report.trace_hash)
      report.Fail("not deterministic",
                  "a second run with the same seed has a different trace hash");
    return report;
  }

  std::optional<uint64_t> TakeSeed() {
    bool enough = failures_ >= (run_.stop_at_failure ? 1 : kMostFailures);
    bool late = run_.seconds > 0 &&
                env::ProgramTime() - began_ > std::chrono::duration<double>(run_.seconds);
    if (run_.swaps_a_pair > 0 && HasAllPairs()) return std::nullopt;
    if (enough || late || next_ >= run_.first + run_.seeds) return std::nullopt;
    if (run_.stop_at_failure) absl::PrintF("running %u\n", next_);
    std::fflush(stdout);
    return next_++;
  }

  void Note(uint64_t seed, const RunReport& report) {
    ++seeds_run_;
    failures_ += report.ok() ? 0 : 1;
    acked_ += report.acked;
    swaps_ += report.swaps;
    repeated_ += seed % kRepeatEvery == 0 ? 1 : 0;
    Tally faults;
    for (const auto& [name, count] : report.faults) faults_[name] += faults[name] = count.fired;
    for (const auto& [kinds, count] : report.swaps_by_kinds) {
      if (pairs_.contains(kinds)) pairs_[kinds] += count;
    }
    if (report.ok() && !run_.one_seed) return;
    absl::PrintF("%sseed %u  %s  %s  hash %016x  acked %u  swaps %u  steps %u%s%s\n",
                 report.history, seed, scenario_.name, report.ok() ? "ok" : "FAILED",
                 report.trace_hash, report.acked, report.swaps, report.steps, TallyText(faults),
                 pairs_.empty() ? "" : TallyText(report.swaps_by_kinds));
    if (report.ok()) return;
    absl::PrintF("  %s: %s\n  replay: %s --scenario %s --seed %u --trace\n", report.rule,
                 PrintableLines(report.why), run_.program, scenario_.name, seed);
    if (file_ != nullptr)
      absl::PrintF("  shrink: %s %s --seed %u\n", run_.program, scenario_.name, seed);
  }

  bool HasAllPairs() const {
    uint64_t least = std::max<uint64_t>(run_.swaps_a_pair, 1);
    return std::ranges::all_of(pairs_, [least](const auto& pair) { return pair.second >= least; });
  }

  bool Report() {
    bool ok = failures_ == 0;
    auto fail = [&](const std::string& why) {
      absl::PrintF("%-14s FAILED: %s\n", scenario_.name, why);
      ok = false;
    };
    absl::PrintF("%-14s %s  seeds %u  acked %u  swaps %u  repeated %u%s\n", scenario_.name,
                 ok ? "ok" : "FAILED", seeds_run_, acked_, swaps_, repeated_, TallyText(faults_));
    if (!pairs_.empty())
      absl::PrintF("%-14s swaps under load%s\n", scenario_.name, TallyText(pairs_));
    // A user's machine has replaced the workloads that cause some of the faults.
    const bool many = ok &&
                      seeds_run_ >= (run_.seconds > 0 ? kTimedSeedsForFaults : kSeedsForFaults) &&
                      !options_.kinds.workloads.contains(kMachineWorkload);
    for (const std::string& fault : scenario_.expected_faults) {
      if (many && faults_[fault] == 0) fail("the fault '" + fault + "' fired in no seed");
    }
    const bool swaps =
        scenario_.text.empty() || scenario_.text.find("swap to") != std::string::npos;
    if (many && (acked_ < kMinAcked * seeds_run_ || (swaps && swaps_ < kLeastSwaps * seeds_run_)))
      fail("vacuous: too few appends or swaps under load for the runs to test anything");
    bool due = run_.swaps_a_pair > 0 || (many && swaps_ >= kSwapsToExpectAPair * pairs_.size());
    if (due && !HasAllPairs())
      fail(absl::StrCat("some pairs of loglet types were swapped fewer than ",
                        std::max<uint64_t>(run_.swaps_a_pair, 1), " times"));
    std::fflush(stdout);
    return ok;
  }

  const SimScenario& scenario_;
  const scenario::Scenario* const file_;
  const SimRun& run_;
  const RunOptions options_;
  const Instant began_ = env::ProgramTime();
  uint64_t next_;
  uint64_t seeds_run_ = 0;
  uint64_t failures_ = 0;
  uint64_t acked_ = 0;
  uint64_t swaps_ = 0;
  uint64_t repeated_ = 0;
  Tally faults_;
  Tally pairs_;  // swaps
};

}  // namespace

StatusOr<bool> RunBuiltIn(const SimRun& run, const LabKinds& kinds) {
  const Instant began = env::ProgramTime();
  bool ok = true;
  uint64_t seeds = 0;
  for (const SimScenario& scenario : SimScenarios()) {
    if (!run.name.empty() && scenario.name != run.name) continue;
    StatusOr<std::vector<scenario::Scenario>> file = std::vector<scenario::Scenario>();
    if (!scenario.text.empty()) {
      file = ReadScenarios(scenario.text, scenario.name, {}, kinds);
    } else if (kinds.workloads.contains(kMachineWorkload)) {
      file = absl::InvalidArgumentError(scenario.name +
                                        ": it has no cluster to run a state machine on");
    }
    bool may_lack = scenario.text.empty() || !kinds.workloads.contains("kv");
    if (!file.ok() && (!run.name.empty() || !may_lack)) return file.status();
    if (!file.ok()) {
      absl::PrintF("skipped: %s\n", Message(file.status()));
      continue;
    }
    ScenarioRunner runner(scenario, file->empty() ? nullptr : file->data(), run, kinds);
    ok &= runner.Run();
    seeds += runner.seeds_run();
  }
  double spent = std::chrono::duration<double>(env::ProgramTime() - began).count();
  if (!run.one_seed)
    absl::PrintF("simulated %u seeds in %.0f s: %.1f seeds a second\n", seeds, spent,
                 static_cast<double>(seeds) / spent);
  return ok;
}

}  // namespace vlog::testing

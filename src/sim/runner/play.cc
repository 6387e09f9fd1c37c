#include "sim/runner/play.h"

#include <algorithm>
#include <cstdio>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "base/user_text.h"
#include "env/real/child_runs.h"
#include "env/real/machine.h"
#include "env/real/text_file.h"
#include "sim/measure/tables.h"
#include "sim/runner/coverage.h"
#include "sim/runner/experiment.h"
#include "sim/runner/run_key.h"
#include "sim/runner/service_run.h"
#include "sim/runner/shrink.h"
#include "sim/runner/shrink_run.h"
#include "sim/runner/sim.h"
#include "sim/runner/status_line.h"
#include "sim/scenario/check.h"
#include "sim/scenario/draw.h"
#include "sim/scenario/parse.h"

namespace vlog::testing {
namespace {

constexpr int kUsage = 2;
constexpr uint64_t kSeedsForARepeat = 10;  // fewer are for a quick look
constexpr uint64_t kMostBriefFailures = 5;

void Say(const std::string& text) {
  std::fputs(PrintableLines(text).c_str(), stdout);
  std::fflush(stdout);
}

int Refuse(const std::string& why) {
  std::fprintf(stderr, "%s\n", PrintableLines(why).c_str());
  return kUsage;
}

std::string Indented(const std::string& text) {
  return "    " + absl::StrReplaceAll(text, {{"\n", "\n    "}});
}

SeedRuns::NextSeed From(uint64_t first, uint64_t count) {
  return [seed = first, end = first + count]() mutable -> std::optional<uint64_t> {
    return seed < end ? std::optional<uint64_t>(seed++) : std::nullopt;
  };
}

void Warn(const std::string& file, const std::string& what) {
  std::fprintf(stderr, "%s: warning: %s\n", PrintableLines(file).c_str(), what.c_str());
}

RunReport ReportOfVerdict(const SimVerdict& verdict) {
  RunReport report;
  if (!verdict.ok) report.Fail("violation", verdict.why);
  report.trace_hash = verdict.trace_hash;
  report.steps = verdict.steps;
  report.acked = verdict.acked;
  report.swaps_by_kinds["local to local"] = verdict.swaps_under_load;
  for (const auto& [name, count] : verdict.faults) report.faults[name].fired = count;
  for (const std::string& line : verdict.history) absl::StrAppend(&report.history, line, "\n");
  return report;
}

// Whether a file goes to the standard output.
bool IsOutputTaken(const PlayOptions& options) {
  return options.history == "-" || options.trace == "-";
}

// Files from before `crash` existed relied on `kill` for their power losses.
}  // namespace

Play::Play(LabKinds kinds, PlayOptions options)
    : kinds_(std::move(kinds)), options_(std::move(options)) {}

SeedRuns Play::Runs() const {
  const int usual = options_.stop_at_failure ? 1 : env::Processors();
  return SeedRuns({kinds_, false, false, ""}, options_.jobs > 0 ? options_.jobs : usual);
}

std::function<RunReport(uint64_t)> Play::Runner(const scenario::Scenario& scenario,
                                                RunOptions options) const {
  const auto once = [this, &scenario, options = std::move(options)](uint64_t seed) {
    return on_directory() ? ReportOfVerdict(RunSim(*built_in_, seed, options.history))
                          : RunExperiment(scenario, seed, options);
  };
  return [this, once](uint64_t seed) {
    RunReport report = once(seed);
    const bool repeats = brief() && report.ok() && seed % SeedTally::kRepeatEvery == 0;
    if (repeats && once(seed).trace_hash != report.trace_hash)
      report.Fail(kNotDeterministic, "a second run with the same seed has a different trace hash");
    return report;
  };
}

SeedRuns::NextSeed Play::Seeds(uint64_t first, uint64_t count, const PlayResult& result,
                               const SeedTally& tally) const {
  return [&, next = From(first, count),
          began = std::optional<Instant>()]() mutable -> std::optional<uint64_t> {
    const uint64_t most = options_.stop_at_failure ? 1 : brief() ? kMostBriefFailures : UINT64_MAX;
    const bool late = options_.seconds > 0 && began &&
                      env::ProgramTime() - *began > std::chrono::duration<double>(options_.seconds);
    const bool covered = options_.swaps_a_pair > 0 && tally.has_pairs() && tally.HasAllPairs();
    if (result.failed() >= most || late || covered) return std::nullopt;
    began = began.value_or(env::ProgramTime());
    const std::optional<uint64_t> seed = next();
    if (seed && options_.stop_at_failure) Say(absl::StrCat("running ", *seed, "\n"));
    return seed;
  };
}

int Play::Run() {
  const Instant began = env::ProgramTime();
  int code = 0;
  for (const std::string& file : options_.files) {
    compared_.push_back(
        {.name = file, .version = env::ThisVersion(), .machine = env::ThisMachine().Text()});
    measures_ = false;
    int played = PlayFile(file);
    if (played == kUsage) return kUsage;
    code = std::max(code, played);
    if (on_directory()) {
      compared_.pop_back();
      continue;
    }
    std::string tables = (brief() || (kinds_.service != nullptr && !measures_)
                              ? ""
                              : Tables(compared_.back(), measures_)) +
                         (options_.by_host ? HostTable(compared_.back()) : "");
    if (!tables.empty() && !IsOutputTaken(options_)) Say(tables + "\n");
    if (Status written = WriteFigures(); !written.ok()) return Refuse(Message(written));
  }
  const double spent = std::chrono::duration<double>(env::ProgramTime() - began).count();
  if (options_.brief && !options_.one_seed)
    Say(absl::StrFormat("simulated %u seeds in %.0f s: %.1f seeds a second\n", seeds_run_, spent,
                        static_cast<double>(seeds_run_) / spent));
  return options_.coverage && !compared_.empty() ? std::max(code, TellCoverage()) : code;
}

int Play::PlayFile(const std::string& file) {
  StatusOr<std::string> text;
  if (!options_.brief) text = env::ReadUserFile(file, scenario::kMostFileMib);
  if (!text.ok() && kinds_.service != nullptr && file == kServiceSchedule)
    text = Declared(*kinds_.service).RandomSchedule();
  built_in_ = text.ok() || kinds_.service != nullptr ? nullptr : FindSimScenario(file);
  if (built_in_ != nullptr) text = built_in_->text;
  const bool bare = file.find_first_of("./") == std::string::npos;
  if (!text.ok())
    return Refuse(Message(text.status()) + (bare ? "; --list names the built-in simulations" : ""));
  StatusOr<std::vector<scenario::Scenario>> all =
      absl::InvalidArgumentError(file + ": it has no cluster to run a state machine on");
  if (on_directory() && !kinds_.workloads.contains(kMachineWorkload)) {
    for (const std::string& flag : options_.cluster_flags)
      Warn(file, flag + " has no effect, because this simulation has no cluster");
    return PlayScenario(file, scenario::Scenario(), options_.first, options_.seeds);
  }
  if (!on_directory())
    all = ReadScenarios(*text, file,
                        built_in_ == nullptr ? options_.set : std::vector<std::string>(), kinds_);
  if (!all.ok() && options_.all && (on_directory() || !kinds_.workloads.contains("kv"))) {
    Say("skipped: " + Message(all.status()) + "\n");
    return 0;
  }
  if (!all.ok()) return Refuse(Message(all.status()));
  for (const scenario::Scenario& each : *all) {
    measures_ = measures_ || each.Measures();
    Status size = scenario::CheckSize(each);
    if (!size.ok()) return Refuse(file + ": " + Message(size));
  }
  if (Status written = WriteFigures(); !written.ok()) return Refuse(Message(written));
  if (!options_.replay.empty()) return Replay(file, *all);
  int code = 0;
  for (const scenario::Scenario& each : *all) {
    int played = PlayScenario(file, each, options_.first, options_.seeds);
    if (played == kUsage) return kUsage;
    if (Status written = WriteFigures(); !written.ok()) return Refuse(Message(written));
    code = std::max(code, played);
  }
  return code;
}

int Play::Replay(const std::string& file, const std::vector<scenario::Scenario>& all) {
  StatusOr<RunKey> key = ParseRunKey(options_.replay);
  if (!key.ok()) return Refuse(Message(key.status()));
  StatusOr<uint32_t> program = ChecksumOfProgram();
  if (!program.ok()) return Refuse(Message(program.status()));
  if (key->program != *program) {
    return Refuse(
        "the replay key is from a different build, so this program cannot reproduce the run");
  }
  auto same = [&](const scenario::Scenario& each) { return ChecksumOf(each) == key->scenario; };
  auto found = std::find_if(all.begin(), all.end(), same);
  if (found == all.end())
    return Refuse(file + ": the scenario differs from the one in the replay key");
  return PlayScenario(file, *found, key->seed, 1);
}

int Play::PlayScenario(const std::string& file, const scenario::Scenario& scenario, uint64_t first,
                       uint64_t seeds) {
  PlayResult result(file, scenario);
  SeedRuns runs = Runs();
  StatusLine status;
  std::optional<std::pair<uint64_t, uint64_t>> repeated;  // a seed, and its trace hash
  const bool has_service = kinds_.service != nullptr;
  std::vector<measure::Variant>& variants = compared_.back().variants;
  variants.push_back({scenario.choices, scenario.log.kind, scenario.end - scenario.warmup});
  variants.back().mode = scenario.ModeName();
  variants.back().scenario = on_directory() ? "" : scenario::Print(scenario);
  SeedTally tally(NameOf(file, scenario), KindsOfSwaps(scenario, kinds_), options_.swaps_a_pair);
  if (options_.swaps_a_pair > 0 && !tally.has_pairs())
    Warn(file,
         "--swaps-a-pair has no effect, because it does not swap between several loglet types");
  const bool has_machine = kinds_.workloads.contains(kMachineWorkload);
  // In the brief format, the history comes before the seed's line.
  const bool prints_history = brief() && options_.one_seed && options_.history == "-";
  runs.EchoOutput(seeds == 1 && !brief());
  const auto run = Runner(scenario, {kinds_, prints_history, false, "", wants_figures()});
  runs.Run(run, Seeds(first, seeds, result, tally), [&](uint64_t seed, const RunReport& report) {
    // Of a service, a failure is the run that most needs to replay.
    if (seed == first && !repeated) repeated = {seed, report.trace_hash};
    if (has_service && !report.ok() && result.ok()) repeated = {seed, report.trace_hash};
    ++seeds_run_;
    result.Add(seed, report);
    if (wants_figures()) variants.back().Add({seed, report.ok(), report.failed, report.figures});
    TellSeed(tally.Add(seed, report), seed, report);
    if (brief()) return true;
    status.Show(absl::StrCat(NameOf(file, scenario), ": ", result.seeds(), " of ", seeds,
                             " seeds, ", result.failed(), " failed"));
    return report.rule != kNoProgress;
  });
  const bool repeats = has_service
                           ? !result.HasBroken(kNotDeterministic) && !result.HasBroken(kNoProgress)
                           : result.ok() && (result.seeds() >= kSeedsForARepeat || has_machine);
  if (!brief() && repeats && repeated) {
    Runs().Run(scenario, From(repeated->first, 1), [&](uint64_t seed, const RunReport& report) {
      if (report.trace_hash != repeated->second) result.AddUnlike(seed, report.timeline);
      return true;
    });
  }
  if (!brief()) result.Finish();
  status.Clear();
  const BrokenRule* broken = result.FirstFailure();
  if (broken != nullptr && broken->report.rule == "log") {
    return Refuse(NameOf(file, scenario) + ": the 'log' line was rejected: " + broken->report.why);
  }
  // A user's machine has replaced the workloads that cause some of the faults.
  const bool as_written = brief() && !has_machine && kinds_.loglet.empty();
  const std::string gaps =
      options_.one_seed ? "" : tally.Gaps(as_written ? built_in_ : nullptr, options_.seconds > 0);
  Say((!brief() ? result.Text() : options_.one_seed ? "" : tally.Summary()) + gaps);
  if (!brief() && !IsOutputTaken(options_)) Say(result.EventText());
  for (const auto& [fault, count] : result.faults()) faults_[fault].Add(count);
  uint64_t shown = broken != nullptr ? broken->seed : first;
  if (broken != nullptr && !brief()) TellHowToRepeat(file, scenario, shown);
  Status written = WriteRun(file, scenario, shown, broken != nullptr);
  if (!written.ok()) return Refuse(Message(written));
  if (broken != nullptr && !on_directory()) TellSmallest(scenario, *broken, result.seeds());
  const int code = std::max(result.exit_code(), gaps.empty() ? 0 : 1);
  return brief() && code != 0 ? 4 : code;
}

void Play::TellSeed(const std::string& line, uint64_t seed, const RunReport& report) const {
  if (!brief() || (report.ok() && !options_.one_seed)) return;
  std::fputs(report.history.c_str(), stdout);
  Say(line);
  if (report.ok()) return;
  const std::string run = absl::StrCat(built_in_->name, kinds_.loglet.empty() ? "" : " --loglet ",
                                       kinds_.loglet, " --seed ", seed);
  Say(absl::StrCat("  ", report.rule, ": ", report.why, "\n  replay: ", options_.program,
                   " --scenario ", run, " --trace\n"));
  if (!on_directory()) Say(absl::StrCat("  shrink: ", options_.program, " ", run, "\n"));
}

void Play::TellHowToRepeat(const std::string& file, const scenario::Scenario& scenario,
                           uint64_t seed) {
  StatusOr<uint32_t> program = ChecksumOfProgram();
  if (!program.ok()) return;
  RunKey key{seed, ChecksumOf(scenario), *program};
  Say(absl::StrCat("  again: ", options_.program, " ", file,
                   kinds_.loglet.empty() ? "" : " --loglet ", kinds_.loglet,
                   kinds_.allow_stalls ? " --allow-stalls" : "",
                   kinds_.allow_protocol_errors ? " --allow-protocol-errors" : "", " --replay ",
                   Print(key), "\n"));
}

Status Play::WriteRun(const std::string& file, const scenario::Scenario& scenario, uint64_t seed,
                      bool failed) {
  bool late = failed ? failure_written_ : written_;
  const bool traces = !options_.trace.empty() && !on_directory();
  const bool records =
      !options_.history.empty() && !(brief() && options_.one_seed && options_.history == "-");
  if (late || (!traces && !records)) return absl::OkStatus();
  written_ = true;
  failure_written_ = failed;
  Status written;
  Runs().Run(Runner(scenario, {kinds_, true, true, NameOf(file, scenario)}), From(seed, 1),
             [&](uint64_t, const RunReport& report) {
               if (traces) written = env::WriteTextFile(options_.trace, report.trace);
               if (written.ok() && records) {
                 written = env::WriteTextFile(options_.history, report.history);
               }
               return true;
             });
  return written;
}

void Play::TellSmallest(const scenario::Scenario& scenario, const BrokenRule& broken,
                        uint64_t seeds) {
  if (options_.shrink_for <= Duration(0) || !CanShrink(broken.report.rule)) return;
  if (const std::optional<MachineFinding>& found = broken.report.machine) {
    Say(FindingText(ShrinkCommands(*kinds_.machine, *found, options_.shrink_for)));
  }
  // The commands say more than a scenario, and each run with a livelock takes seconds.
  if ((broken.report.machine || broken.report.rule == kNoProgress) && options_.smallest.empty())
    return;
  StatusLine status;
  auto tell = [&](const scenario::Scenario& smaller, uint64_t runs) {
    status.Show(absl::StrCat("  minimizing: ", smaller.events.size(), " events left after ", runs,
                             " runs"));
    if (!options_.smallest.empty()) (void)WriteSmallest(smaller);
  };
  double share = static_cast<double>(broken.seeds) / static_cast<double>(seeds);
  Instant start = env::ProgramTime();
  SeedRuns runs = Runs();
  std::vector<size_t> kept;
  scenario::Scenario drawn = Drawn(scenario, broken.seed, server::NamesOf(kinds_.hosted()), &kept);
  RunReport report = broken.report;
  for (auto& [event, line] : report.happened)
    event = static_cast<uint64_t>(std::ranges::find(kept, event) - kept.begin());
  Shrunk shrunk =
      ShrinkByRunning(runs, {drawn, broken.seed, report, share, options_.shrink_for, tell});
  status.Clear();
  auto took = std::chrono::duration_cast<std::chrono::seconds>(env::ProgramTime() - start).count();
  std::string text = scenario::Print(shrunk.scenario, scenario::Settings::kUnusual);
  Say(absl::StrCat("  The smallest scenario with this failure fails in ", shrunk.failed, " of ",
                   shrunk.seeds, " seeds, such as seed ", shrunk.seed, " (", shrunk.runs, " runs, ",
                   took, " s):\n\n", Indented(text), "\n"));
  if (env::ProgramTime() - start >= options_.shrink_for)
    Say("  The time for shrinking has run out; a higher --shrink may find a smaller scenario.\n");
  if (options_.smallest.empty()) return;
  Status written =
      WriteSmallest(shrunk.scenario, absl::StrCat("# Fails in ", shrunk.failed, " of ",
                                                  shrunk.seeds, " seeds, as ", shrunk.seed, ".\n"));
  if (!written.ok()) std::fprintf(stderr, "%s\n", Message(written).c_str());
}

Status Play::WriteSmallest(const scenario::Scenario& smallest, const std::string& head) const {
  return env::WriteTextFile(options_.smallest,
                            head + scenario::Print(smallest, scenario::Settings::kUnusual));
}

Status Play::WriteFigures() const {
  Status written;
  if (!options_.csv.empty()) written = env::WriteTextFile(options_.csv, ComparisonCsv(compared_));
  if (options_.results.empty() || !written.ok()) return written;
  return env::WriteTextFile(options_.results, ComparisonJson(compared_));
}

int Play::TellCoverage() const {
  Coverage coverage = CoverageOf(faults_);
  Say("\n" + coverage.text);
  for (const std::string& fault : coverage.never) Say("never fired: " + fault + "\n");
  return coverage.never.empty() ? 0 : 1;
}

}  // namespace vlog::testing

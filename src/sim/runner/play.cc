#include "sim/runner/play.h"

#include <algorithm>
#include <cstdio>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/user_text.h"
#include "env/real/child_runs.h"
#include "env/real/text_file.h"
#include "sim/measure/tables.h"
#include "sim/runner/coverage.h"
#include "sim/runner/run_key.h"
#include "sim/runner/shrink.h"
#include "sim/runner/shrink_run.h"
#include "sim/runner/sim.h"
#include "sim/runner/status_line.h"
#include "sim/scenario/check.h"
#include "sim/scenario/draw.h"
#include "sim/scenario/parse.h"
#include "sim/trace/messages.h"

namespace vlog::testing {
namespace {

constexpr int kUsage = 2;
constexpr uint64_t kSeedsForARepeat = 10;  // fewer are for a quick look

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

// Whether a file goes to the standard output.
bool IsOutputTaken(const PlayOptions& options) {
  return options.history == "-" || options.trace == "-";
}

// Files from before `crash` existed relied on `kill` for their power losses.
bool KillsNodesWithoutCrash(const std::vector<scenario::Scenario>& all) {
  bool kills = false;
  for (const scenario::Scenario& each : all) {
    for (const scenario::TimedEvent& timed : each.events) {
      const auto* kill = std::get_if<scenario::Kill>(&timed.event);
      if (kill == nullptr) continue;
      if (kill->power) return false;
      using Role = scenario::Process::Role;
      kills |= kill->who.role != Role::kClient && kill->who.role != Role::kOperator;
    }
  }
  return kills;
}

}  // namespace

StatusOr<std::vector<scenario::Scenario>> ReadScenarios(std::string_view text,
                                                        const std::string& file,
                                                        const std::vector<std::string>& set,
                                                        const LabKinds& kinds) {
  scenario::Vocabulary known{server::NamesOf(kinds.hosted()), trace::MessageWords(kinds.messages)};
  for (const auto& [name, make] : kinds.workloads) known.workloads.push_back(name);
  const bool has_machine = kinds.workloads.contains(kMachineWorkload);
  const bool built_in = FindSimScenario(file) != nullptr;
  auto all = scenario::ParseScenarios(text, file, set, known);
  // This fails if the file has that line already.
  if (has_machine && !built_in) {
    auto extended =
        scenario::ParseScenarios(std::string(text) + "\nrun machine\n", file, set, known);
    if (extended.ok()) all = std::move(extended);
  }
  VLOG_RETURN_IF_ERROR(all);
  for (scenario::Scenario& each : *all) {
    if (each.archive_every > Duration(0) && !kinds.archiver)
      return absl::InvalidArgumentError(
          file + ": this program has no archives; link VirtualLog::sim and use WithAllFeatures()");
    if (!kinds.loglet.empty()) scenario::Prefer(kinds.loglet, &each);
    bool named = std::ranges::count(each.runs, kMachineWorkload, &scenario::Run::name) > 0;
    if (named || !has_machine) continue;
    if (built_in) each.runs.clear();
    each.runs.push_back({kMachineWorkload});
  }
  return all;
}

Play::Play(LabKinds kinds, PlayOptions options)
    : kinds_(std::move(kinds)), options_(std::move(options)) {}

SeedRuns Play::Runs(bool recorded, const std::string& title) const {
  RunOptions options{kinds_, recorded, recorded, title};
  return SeedRuns(std::move(options), options_.jobs > 0 ? options_.jobs : env::Processors());
}

int Play::Run() {
  int code = 0;
  for (const std::string& file : options_.files) {
    compared_.push_back({file});
    measures_ = false;
    int played = PlayFile(file);
    if (played == kUsage) return kUsage;
    std::string tables =
        Tables(compared_.back(), measures_) + (options_.by_host ? HostTable(compared_.back()) : "");
    if (!tables.empty() && !IsOutputTaken(options_)) Say(tables + "\n");
    if (Status written = WriteFigures(); !written.ok()) return Refuse(Message(written));
    code = std::max(code, played);
  }
  return options_.coverage ? std::max(code, TellCoverage()) : code;
}

int Play::PlayFile(const std::string& file) {
  StatusOr<std::string> text = env::ReadUserFile(file, scenario::kMostFileMib);
  const SimScenario* built_in = FindSimScenario(file);
  if (!text.ok() && built_in != nullptr && !built_in->text.empty()) text = built_in->text;
  if (!text.ok()) return Refuse(Message(text.status()));
  StatusOr<std::vector<scenario::Scenario>> all = ReadScenarios(*text, file, options_.set, kinds_);
  if (!all.ok()) return Refuse(Message(all.status()));
  for (const scenario::Scenario& each : *all) {
    measures_ = measures_ || each.Measures();
    Status size = scenario::CheckSize(each);
    if (!size.ok()) return Refuse(file + ": " + Message(size));
  }
  if (Status written = WriteFigures(); !written.ok()) return Refuse(Message(written));
  if (!options_.replay.empty()) return Replay(file, *all);
  if (KillsNodesWithoutCrash(*all)) {
    std::fprintf(stderr,
                 "%s: note: since 0.1.4, 'kill' never loses unsynced writes; use 'crash' to test "
                 "a power loss\n",
                 PrintableLines(file).c_str());
  }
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
  uint64_t first_hash = 0;
  std::vector<measure::Variant>& variants = compared_.back().variants;
  variants.push_back({scenario.choices, scenario.log.kind, scenario.end - scenario.warmup});
  runs.EchoOutput(seeds == 1);
  runs.Run(scenario, From(first, seeds), [&](uint64_t seed, const RunReport& report) {
    if (seed == first) first_hash = report.trace_hash;
    result.Add(seed, report);
    variants.back().Add({seed, report.ok(), report.failed, report.figures});
    status.Show(absl::StrCat(NameOf(file, scenario), ": ", result.seeds(), " of ", seeds,
                             " seeds, ", result.failed(), " failed"));
    return report.rule != kNoProgress;
  });
  if (result.ok() && (seeds >= kSeedsForARepeat || kinds_.workloads.contains(kMachineWorkload))) {
    Runs().Run(scenario, From(first, 1), [&](uint64_t seed, const RunReport& report) {
      if (report.trace_hash != first_hash) result.AddUnlike(seed);
      return true;
    });
  }
  result.Finish();
  status.Clear();
  const BrokenRule* broken = result.FirstFailure();
  if (broken != nullptr && broken->report.rule == "log") {
    return Refuse(NameOf(file, scenario) + ": the 'log' line was rejected: " + broken->report.why);
  }
  Say(result.Text());
  for (const auto& [fault, count] : result.faults()) faults_[fault].Add(count);
  uint64_t shown = broken != nullptr ? broken->seed : first;
  if (broken != nullptr) TellHowToRepeat(file, scenario, shown);
  Status written = WriteRun(file, scenario, shown, broken != nullptr);
  if (!written.ok()) return Refuse(Message(written));
  if (broken != nullptr) TellSmallest(scenario, *broken, result.seeds());
  return result.exit_code();
}

void Play::TellHowToRepeat(const std::string& file, const scenario::Scenario& scenario,
                           uint64_t seed) {
  StatusOr<uint32_t> program = ChecksumOfProgram();
  if (!program.ok()) return;
  RunKey key{seed, ChecksumOf(scenario), *program};
  Say(absl::StrCat("  again: ", options_.program, " ", file,
                   kinds_.loglet.empty() ? "" : " --loglet ", kinds_.loglet,
                   kinds_.allow_stalls ? " --allow-stalls" : "", " --replay ", Print(key), "\n"));
}

Status Play::WriteRun(const std::string& file, const scenario::Scenario& scenario, uint64_t seed,
                      bool failed) {
  bool late = failed ? failure_written_ : written_;
  if (late || (options_.trace.empty() && options_.history.empty())) return absl::OkStatus();
  written_ = true;
  failure_written_ = failed;
  Status written;
  Runs(true, NameOf(file, scenario))
      .Run(scenario, From(seed, 1), [&](uint64_t, const RunReport& report) {
        if (!options_.trace.empty()) written = env::WriteTextFile(options_.trace, report.trace);
        if (written.ok() && !options_.history.empty()) {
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

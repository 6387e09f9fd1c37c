#include "sim/runner/seed_runs.h"

#include "absl/strings/str_split.h"
#include "env/real/child_runs.h"
#include "sim/runner/experiment.h"
#include "sim/runner/timeline.h"

namespace vlog::testing {
namespace {

// What a process said before it ended itself: "FILE:LINE: CHECK failed: CONDITION: MESSAGE".
void ReadLastWords(const env::ChildRuns::Ended& ended, RunReport* report) {
  const std::string& errors = ended.output;
  constexpr std::string_view kCheck = "CHECK failed: ";
  size_t check = errors.find(kCheck);
  if (check == std::string::npos) {
    report->Fail(kCrash, absl::StrCat("the process ", ended.how, ended.doing.empty() ? "" : " in ",
                                      ended.doing, OutputText(errors)));
    return;
  }
  size_t line = errors.rfind('\n', check) + 1;
  std::string said = errors.substr(line, errors.find('\n', check) - line);
  // The message may have values of this run in it.
  std::string condition = said.substr(said.find(kCheck));
  report->Fail(condition.substr(0, condition.find(": ", kCheck.size())),
               said + (ended.doing.empty() ? "" : ", in " + ended.doing));
}

RunReport ReportOf(const env::ChildRuns::Ended& ended) {
  RunReport report;
  if (ended.whole) {
    StatusOr<RunReport> decoded = DecodeRunReport(ended.result);
    if (decoded.ok()) return *std::move(decoded);
    report.Fail(kCrash, Message(decoded.status()));
  } else if (ended.stuck) {
    report.Fail(kNoProgress, "simulated time has stopped: " + ended.doing + " " + ended.how);
  } else if (ended.late) {
    report.Fail("a timeout", "the simulation was still running after ten minutes");
  } else {
    ReadLastWords(ended, &report);
  }
  return report;
}

// A failure that the run has found itself keeps its words.
void AddReplay(const SimMachine& machine, const env::ChildRuns::Ended& ended, RunReport* report) {
  if (ended.late || (ended.whole && ended.notes.empty())) return;
  report->machine = TryMachine(machine, DecodeScript(ended.notes), ended.stuck);
  if (!report->machine) return;
  if (report->rule == report->machine->rule && !ended.whole) {
    report->why = report->machine->why + (ended.doing.empty() ? "" : ", on " + ended.doing);
  }
  report->Fail(report->machine->rule, report->machine->why);
}

}  // namespace

std::string OutputText(const std::string& output) {
  constexpr size_t kMostLines = 100;
  const std::vector<std::string> lines = absl::StrSplit(output, '\n', absl::SkipEmpty());
  std::string text = lines.size() > kMostLines ? "\n    ..." : "";
  for (size_t i = lines.size() - std::min(lines.size(), kMostLines); i < lines.size(); ++i)
    text += "\n    " + lines[i];
  return text;
}

void SeedRuns::Run(const scenario::Scenario& scenario, const NextSeed& next, const Ended& ended) {
  Run([&](uint64_t seed) { return RunExperiment(scenario, seed, options_); }, next, ended);
}

void SeedRuns::Run(const std::function<RunReport(uint64_t seed)>& run, const NextSeed& next,
                   const Ended& ended) {
  env::ChildRuns children(kRunLimit, kStuckLimit, echo_);
  bool more = true;
  for (;;) {
    while (more && children.running() < static_cast<size_t>(jobs_)) {
      std::optional<uint64_t> seed = next();
      more = seed.has_value();
      if (!more) break;
      children.Start(*seed, [&] { return Encode(run(*seed)); });
    }
    if (children.running() == 0) return;
    const env::ChildRuns::Ended one = children.Await();
    RunReport report = ReportOf(one);
    if (options_.kinds.machine != nullptr) AddReplay(*options_.kinds.machine, one, &report);
    if (options_.kinds.service != nullptr) report.timeline = TimelineText(one.notes);
    if (!report.ok()) report.why += report.timeline;
    if (!ended(one.id, report)) return;
  }
}

}  // namespace vlog::testing

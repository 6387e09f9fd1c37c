#include "sim/runner/seed_runs.h"

#include "env/real/child_runs.h"
#include "sim/runner/experiment.h"

namespace vlog::testing {
namespace {

// Of a run that takes a second or so.
constexpr Duration kLimit = std::chrono::minutes(10);

// What a process said before it ended itself: "FILE:LINE: CHECK failed: CONDITION: MESSAGE".
void ReadLastWords(const std::string& errors, RunReport* report) {
  constexpr std::string_view kCheck = "CHECK failed: ";
  size_t check = errors.find(kCheck);
  if (check == std::string::npos) {
    report->Fail("a crash",
                 errors.empty() ? "the process exited without an error message" : errors);
    return;
  }
  size_t line = errors.rfind('\n', check) + 1;
  std::string said = errors.substr(line, errors.find('\n', check) - line);
  // The message may have values of this run in it.
  std::string condition = said.substr(said.find(kCheck));
  report->Fail(condition.substr(0, condition.find(": ", kCheck.size())), said);
}

RunReport ReportOf(const env::ChildRuns::Ended& ended) {
  RunReport report;
  if (ended.whole) {
    StatusOr<RunReport> decoded = DecodeRunReport(ended.result);
    if (decoded.ok()) return *std::move(decoded);
    report.Fail("a crash", Message(decoded.status()));
  } else if (ended.late) {
    report.Fail("a timeout", "the simulation was still running after ten minutes");
  } else {
    ReadLastWords(ended.errors, &report);
  }
  return report;
}

}  // namespace

void SeedRuns::Run(const scenario::Scenario& scenario, const NextSeed& next, const Ended& ended) {
  Run([&](uint64_t seed) { return RunExperiment(scenario, seed, options_); }, next, ended);
}

void SeedRuns::Run(const std::function<RunReport(uint64_t seed)>& run, const NextSeed& next,
                   const Ended& ended) {
  env::ChildRuns children(kLimit);
  bool more = true;
  for (;;) {
    while (more && children.running() < static_cast<size_t>(jobs_)) {
      std::optional<uint64_t> seed = next();
      more = seed.has_value();
      if (!more) break;
      children.Start(*seed, [&] { return Encode(run(*seed)); });
    }
    if (children.running() == 0) return;
    std::unique_ptr<env::ChildRuns::Ended> one = children.Await(kLimit);
    if (one != nullptr && !ended(one->id, ReportOf(*one))) return;
  }
}

}  // namespace vlog::testing

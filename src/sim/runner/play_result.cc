#include "sim/runner/play_result.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "sim/runner/availability.h"
#include "sim/scenario/draw.h"
#include "sim/scenario/parse.h"

namespace vlog::testing {
namespace {

// An event of `sometimes` that was due less often than this over all seeds may miss them all.
constexpr double kSurelyHappens = 5;

double TimesDue(const scenario::Scenario& scenario, size_t event) {
  const auto* sometimes = std::get_if<scenario::Sometimes>(&scenario.events[event].when);
  const bool varies = scenario.vary.contains(scenario::Aspect::kSwaps) &&
                      std::holds_alternative<scenario::Swap>(scenario.events[event].event) &&
                      scenario::Repeats(scenario.events[event].when);
  if (scenario.draw.thousandths > 0 || varies) return 0;
  if (sometimes == nullptr) return kSurelyHappens;
  // Most procedures are skipped, because another one runs or the cluster cannot take them.
  double share = std::holds_alternative<scenario::Admin>(scenario.events[event].event) ? 0.1 : 1;
  return share * sometimes->a_second.value() * std::chrono::duration<double>(scenario.end).count();
}

}  // namespace

bool IsExpectation(const std::string& rule) {
  return rule.starts_with("expected ") || rule == "vacuous" || rule == Availability::kRule;
}

std::string Milliseconds(Duration time) {
  return absl::StrFormat("%.1f ms", std::chrono::duration<double, std::milli>(time).count());
}

std::string NameOf(const std::string& file, const scenario::Scenario& scenario) {
  std::string name = file;
  for (const scenario::Choice& choice : scenario.choices) {
    absl::StrAppend(&name, ", ", choice.name, "=", choice.value);
  }
  return name;
}

void PlayResult::Add(uint64_t seed, const RunReport& report) {
  if (seeds_++ == 0) first_seed_ = seed;
  acked_ += report.acked;
  failed_appends_ += report.failed;
  totals_.Add(report.figures.totals);
  events_ = seeds_ == 1 ? report.figures.happened : std::vector<trace::RunEvent>();
  if (report.longest_pause > longest_pause_) {
    longest_pause_ = report.longest_pause;
    pause_seed_ = seed;
  }
  for (const auto& [event, line] : report.happened) {
    if (event < scenario::kDrawnEvent) ++happened_.at(event);
  }
  for (const auto& [fault, count] : report.faults) faults_[fault].Add(count);
  if (report.ok()) return;
  ++failed_;
  BrokenRule& broken = broken_[report.rule];
  if (broken.seeds++ == 0 || seed < broken.seed) {
    broken.seed = seed;
    broken.report = report;
  }
}

void PlayResult::AddUnlike(uint64_t seed, const std::string& timeline) {
  BrokenRule& broken = broken_[kNotDeterministic];
  broken = {1, seed, {}};
  broken.report.Fail(kNotDeterministic, "a second run with the same seed behaved differently");
  if (!scenario_.service.empty()) {
    broken.report.why +=
        "; take times and random numbers only from the Process, and use no thread or file" +
        timeline;
  }
}

void PlayResult::Finish() {
  const bool writes = !scenario_.runs.empty() ||
                      (scenario_.write.writers > 0 && scenario_.read_percent.value() < 100);
  if (broken_.empty() && !scenario_.vary.empty() && writes && seeds_ > 0 && acked_ == 0) {
    BrokenRule& vacuous = broken_["vacuous"] = {seeds_, first_seed_, {}};
    vacuous.report.Fail("vacuous", "no append was acknowledged in any seed");
  }
  // A run that fails ends there.
  for (size_t i = 0; broken_.empty() && i < happened_.size(); ++i) {
    bool due = TimesDue(scenario_, i) * static_cast<double>(seeds_) >= kSurelyHappens;
    if (happened_[i] == 0 && due) missing_.push_back(i);
  }
}

int PlayResult::exit_code() const {
  bool damage = std::any_of(broken_.begin(), broken_.end(),
                            [](const auto& each) { return !IsExpectation(each.first); });
  return damage ? 4 : ok() ? 0 : 1;
}

const BrokenRule* PlayResult::FirstFailure() const {
  auto first = std::min_element(broken_.begin(), broken_.end(), [](const auto& a, const auto& b) {
    return a.second.seed < b.second.seed;
  });
  return first == broken_.end() ? nullptr : &first->second;
}

std::string PlayResult::Place(size_t line) const {
  return line == 0 ? "" : absl::StrCat(file_, ":", line, ": ");
}

std::string PlayResult::Text(const std::string& rule, const BrokenRule& broken) const {
  return absl::StrCat("  ", Place(broken.report.line), rule, "\n    in ", broken.seeds, " of ",
                      seeds_, " seeds; seed ", broken.seed, ": ", broken.report.why, "\n");
}

std::string PlayResult::Text() const {
  std::string seeds = absl::StrCat(seeds_, seeds_ == 1 ? " seed" : " seeds");
  std::string text =
      absl::StrCat(NameOf(file_, scenario_), ok() ? ": ok" : ": FAILED", ", ", seeds, ", ", acked_,
                   scenario_.service.empty() ? " appends acknowledged, " : " reports of progress, ",
                   totals_.Text());
  if (failed_appends_ > 0) absl::StrAppend(&text, ", ", failed_appends_, " appends failed");
  if (longest_pause_ > Duration(0)) {
    absl::StrAppend(&text, ", longest write stall ", Milliseconds(longest_pause_), " (seed ",
                    pause_seed_, ")");
  }
  absl::StrAppend(&text, "; mode ", scenario_.ModeName(), "\n");
  for (const auto& [rule, broken] : broken_) text += Text(rule, broken);
  for (size_t event : missing_) {
    absl::StrAppend(&text, "  ", Place(scenario_.lines.events[event]),
                    "this never happened: ", scenario::Print(scenario_.events[event]), "\n");
  }
  return text;
}

}  // namespace vlog::testing

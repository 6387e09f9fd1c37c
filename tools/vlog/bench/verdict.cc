#include "vlog/bench/verdict.h"

#include <algorithm>
#include <set>

#include "sim/scenario/parse.h"

namespace vlog::cli::bench {
namespace {

bool SwapEndedWith(const Result& result, absl::StatusCode code) {
  return std::any_of(result.events.begin(), result.events.end(),
                     [code](const DoneEvent& event) { return event.status.code() == code; });
}

}  // namespace

Status CheckExpectation(const scenario::Expectation& expectation, bool own_nodes) {
  auto refuse = [&expectation](const char* why) {
    return absl::InvalidArgumentError("--expect '" + scenario::Print(expectation) + "': " + why);
  };
  const auto* cost = std::get_if<scenario::CostAtMost>(&expectation);
  if (cost != nullptr && cost->what == scenario::CostAtMost::What::kQueued)
    return refuse("only the simulator, vlog-sim, measures that");
  if (cost != nullptr && !own_nodes)
    return refuse(
        "the benchmark sees only the messages of nodes that it starts; leave out --cluster");
  if (!std::holds_alternative<scenario::Violates>(expectation)) return absl::OkStatus();
  return refuse("only the simulator, vlog-sim, checks the invariants");
}

Judgement Judge(const scenario::Expectation& expectation, const Result& result) {
  measure::Facts facts{.meter = result.meter, .figures = result.figures, .failed = result.failed};
  std::set<size_t> seen;
  for (const DoneEvent& event : result.events) {
    if (event.swap() && event.status.ok()) ++facts.swaps;
    if (!event.observed.empty() || event.source != trace::RunEvent::Source::kPlan) continue;
    if (event.kind == "heal" || (!event.status.ok() && !event.measured)) continue;
    if (event.planned.occurrence > 0 && !seen.insert(event.planned.occurrence).second) continue;
    facts.events.push_back(
        {event.asked ? scenario::Print(*event.asked) : event.kind, event.due(), event.measured});
  }
  if (!result.segments.empty()) {
    facts.open_kind = result.segments.back().kind;
    facts.segments = result.segments.back().index.value() + 1;
  }
  Judgement judgement = measure::Judge(expectation, facts);
  judgement.text = "expected " + scenario::Print(expectation) + ": " + judgement.text;
  return judgement;
}

ExitCode ExitCodeOf(const Result& result, const std::vector<Judgement>& judgements) {
  bool damaged = !result.findings.clean() || result.low_tails > 0 || !result.violation.empty();
  if (damaged || absl::IsDataLoss(result.read_back)) return kDamage;
  bool planned = result.setup.planned;
  if (result.unknown > 0 || (!planned && SwapEndedWith(result, absl::StatusCode::kUnknown))) {
    return kUnknownOutcome;
  }
  for (const DoneEvent& event : result.events) {
    // As in the simulator: among random faults a swap may fail, and a victim be away already.
    bool misses = event.swap() || event.kind == "trim" ||
                  (event.asked && event.kind != "nothing" && !event.measured);
    if (event.planned.fate == DoneEvent::Fate::kSkipped) continue;
    if (!event.status.ok() && !(planned && misses)) return kNotDone;
  }
  for (const Judgement& judgement : judgements) {
    if (!judgement.met) return kNotDone;
  }
  const bool off_plan = result.figures.events.unstarted > 0 || !result.never_succeeded.empty();
  if (off_plan && (result.setup.strict || !planned)) return kNotDone;
  if (result.setup.strict && result.left_out.size() + result.not_checked.size() > 0)
    return kNotDone;
  return result.failed == 0 && result.read_back.ok() ? kDone : kNotDone;
}

}  // namespace vlog::cli::bench

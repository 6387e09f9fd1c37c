#include "vlog/bench/judge.h"

#include <algorithm>

#include "scenario/parse.h"

namespace vlog::cli::bench {
namespace {

struct Judges {
  const Result& result;

  Judgement operator()(const scenario::PauseBelow& wanted) const {
    Duration longest{0};
    bool any = false;
    for (const DoneEvent& event : result.events) {
      bool counts = event.measured && (wanted.phase.empty() || event.phase == wanted.phase);
      if (!counts) continue;
      any = true;
      std::optional<Pause> pause = PauseOf(result, event);
      if (pause) longest = std::max(longest, pause->length);
    }
    if (!any && !wanted.phase.empty()) return {"there was no event in that phase", false};
    if (!any) longest = result.measure.longest_gap().length;
    return {absl::StrFormat("the longest was %.1f ms", Millis(longest)), longest < wanted.limit};
  }

  Judgement operator()(const scenario::AppendsWithin& wanted) const {
    Duration longest{0};
    for (const DoneEvent& event : result.events) {
      if (!event.measured) continue;
      const PauseFinder& pauses = result.measure.pauses();
      if (!pauses.settled(*event.measured)) {
        // The run was over, and nobody had anything to write.
        if (result.failed == 0) continue;
        return {"none came after " + event.kind, false};
      }
      longest = std::max(longest, pauses.settled_at(*event.measured) - event.at);
    }
    return {absl::StrFormat("it took up to %.1f ms", Millis(longest)), longest <= wanted.limit};
  }

  Judgement operator()(const scenario::CountAtLeast& wanted) const {
    auto same = [&wanted](const DoneEvent& event) {
      return event.kind == wanted.event && event.status.ok();
    };
    auto count = std::count_if(result.events.begin(), result.events.end(), same);
    return {absl::StrCat("there were ", count), static_cast<uint64_t>(count) >= wanted.least};
  }

  Judgement operator()(const scenario::IsOpen& wanted) const {
    std::string last = result.segments.empty() ? "nothing" : result.segments.back().kind;
    return {last + " is", last == wanted.kind};
  }

  Judgement operator()(const scenario::Violates&) const { return {"nobody looked", false}; }
};

bool SwapEndedWith(const Result& result, absl::StatusCode code) {
  return std::any_of(result.events.begin(), result.events.end(),
                     [code](const DoneEvent& event) { return event.status.code() == code; });
}

}  // namespace

Status CheckExpectation(const scenario::Expectation& expectation) {
  if (!std::holds_alternative<scenario::Violates>(expectation)) return absl::OkStatus();
  return absl::InvalidArgumentError("--expect '" + scenario::Print(expectation) +
                                    "': only the simulator, vlog-sim, knows the invariants");
}

Judgement Judge(const scenario::Expectation& expectation, const Result& result) {
  Judgement judgement = std::visit(Judges{result}, expectation);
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
    bool misses =
        event.swap() || ((event.kind == "kill" || event.kind == "pause") && !event.measured);
    if (!event.status.ok() && !(planned && misses)) return kNotDone;
  }
  for (const Judgement& judgement : judgements) {
    if (!judgement.met) return kNotDone;
  }
  return result.failed == 0 && result.read_back.ok() ? kDone : kNotDone;
}

}  // namespace vlog::cli::bench

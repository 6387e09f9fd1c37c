#include "vlog/bench/judge.h"

#include <algorithm>

#include "sim/scenario/parse.h"

namespace vlog::cli::bench {
namespace {

struct Judges {
  const Result& result;

  Judgement operator()(const scenario::PauseBelow& wanted) const {
    std::optional<Pause> pause = result.measure.pauses().Longest(wanted.phase);
    if (!pause) return {"the phase named in the expectation never began", false};
    Duration longest = pause->length;
    return {absl::StrFormat("the longest was %.1f ms", Millis(longest)), longest < wanted.limit};
  }

  Judgement operator()(const scenario::AppendsWithin& wanted) const {
    Duration longest{0};
    for (const DoneEvent& event : result.events) {
      if (!event.measured) continue;
      const PauseFinder& pauses = result.measure.pauses();
      std::optional<Instant> next;
      if (pauses.settled(*event.measured)) next = pauses.settled_at(*event.measured);
      if (!event.swap()) next = pauses.answered_at(*event.measured);
      if (!next && result.failed > 0)
        return {"no append was acknowledged after " + event.kind, false};
      // If the run ended first, the writers waited until the last acknowledgement.
      longest = std::max(longest, next.value_or(pauses.last_ack()) - event.at);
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
    return {last + " is open", last == wanted.kind};
  }

  Judgement operator()(const scenario::RateAtLeast& wanted) const {
    double rate = GotPerSecond(result);
    return {absl::StrFormat("it was %.1f/s", rate), rate >= wanted.a_second.value()};
  }

  Judgement operator()(const scenario::LatencyBelow& wanted) const {
    double millis =
        MillisAt(result.measure.latency(), scenario::kPercentiles.at(wanted.percentile).share);
    return {absl::StrFormat("it was %.3f ms", millis), millis > 0 && millis < Millis(wanted.limit)};
  }

  Judgement operator()(const scenario::NoFailures&) const {
    return {absl::StrCat(result.failed, " failed"), result.failed == 0};
  }

  Judgement operator()(const scenario::SegmentsAtMost& wanted) const {
    uint64_t count = result.segments.empty() ? 0 : result.segments.back().index.value() + 1;
    return {absl::StrCat("there were ", count), count <= wanted.most};
  }

  template <typename ForSimulator>
  Judgement operator()(const ForSimulator&) const {
    return {"only the simulator checks this", false};
  }
};

bool SwapEndedWith(const Result& result, absl::StatusCode code) {
  return std::any_of(result.events.begin(), result.events.end(),
                     [code](const DoneEvent& event) { return event.status.code() == code; });
}

}  // namespace

Status CheckExpectation(const scenario::Expectation& expectation) {
  const auto* rate = std::get_if<scenario::RateAtLeast>(&expectation);
  const auto* latency = std::get_if<scenario::LatencyBelow>(&expectation);
  if ((rate != nullptr && !rate->phase.empty()) ||
      (latency != nullptr && !latency->phase.empty())) {
    return absl::InvalidArgumentError("--expect '" + scenario::Print(expectation) +
                                      "': only the simulator, vlog-sim, measures that by phase");
  }
  if (std::holds_alternative<scenario::GoodputAtLeast>(expectation) ||
      std::holds_alternative<scenario::CostAtMost>(expectation)) {
    return absl::InvalidArgumentError("--expect '" + scenario::Print(expectation) +
                                      "': only the simulator, vlog-sim, measures that");
  }
  if (!std::holds_alternative<scenario::Violates>(expectation)) return absl::OkStatus();
  return absl::InvalidArgumentError("--expect '" + scenario::Print(expectation) +
                                    "': only the simulator, vlog-sim, checks the invariants");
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

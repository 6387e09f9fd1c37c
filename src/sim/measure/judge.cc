#include "sim/measure/judge.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "sim/scenario/values.h"

namespace vlog::measure {
namespace {

struct Judges {
  const Facts& facts;

  Judgement operator()(const scenario::PauseBelow& wanted) const {
    const std::optional<trace::Pause> longest =
        facts.meter.series(OperationOf(wanted.scope)).pauses().Longest(wanted.scope.phase);
    if (facts.figures.Find(OperationOf(wanted.scope)) == nullptr)
      return {"no " + NameOf(OperationOf(wanted.scope)) + " was due", false};
    if (!longest) return {"the phase never began", false};
    return {absl::StrFormat("the longest was %.1f ms, at %s", Millis(longest->length),
                            TimeText(longest->from)),
            longest->length < wanted.limit};
  }

  Judgement operator()(const scenario::AppendsWithin& wanted) const {
    const trace::PauseFinder& pauses = facts.meter.pauses();
    const Instant end = std::max(facts.meter.times().end, pauses.last_ack());
    Judgement worst{"no event could stall the writers", true};
    Duration longest(-1);
    for (const JudgedEvent& event : facts.events) {
      if (!event.measured) continue;
      const std::optional<Instant> next = pauses.resumed_at(*event.measured);
      if (next.value_or(end) - event.at <= longest) continue;
      longest = next.value_or(end) - event.at;
      worst = {
          absl::StrFormat("after '%s' at %s the next acknowledgement took %s%.1f ms", event.text,
                          TimeText(event.at), next ? "" : "more than ", Millis(longest)),
          next ? longest <= wanted.limit : longest < wanted.limit};
    }
    return worst;
  }

  Judgement operator()(const scenario::CountAtLeast& wanted) const {
    auto same = [&wanted](const JudgedEvent& each) {
      return each.text.starts_with(wanted.event + " ");
    };
    const uint64_t count = wanted.event == "swap"
                               ? facts.swaps
                               : static_cast<uint64_t>(std::ranges::count_if(facts.events, same));
    return {absl::StrCat("there were ", count), count >= wanted.least};
  }

  Judgement operator()(const scenario::IsOpen& wanted) const {
    return {facts.open_kind + " is open", facts.open_kind == wanted.kind};
  }

  Judgement operator()(const scenario::Violates& /*wanted*/) const {
    return {"the run did not violate that invariant", false};
  }

  Judgement operator()(const scenario::RateAtLeast& wanted) const {
    const double rate = SliceIn(wanted.scope).rate();
    return {absl::StrFormat("it was %.1f/s", rate), rate >= wanted.a_second.value()};
  }

  Judgement operator()(const scenario::LatencyBelow& wanted) const {
    const Slice slice = SliceIn(wanted.scope);
    if (slice.due == slice.unanswered)
      return {"no " + NameOf(OperationOf(wanted.scope)) + " succeeded", false};
    const Duration latency = slice.latency.at(wanted.percentile);
    const Duration worst = slice.worst.at(wanted.percentile);
    std::string text =
        absl::StrFormat("it was %s%.3f ms", worst > latency ? "at least " : "", Millis(latency));
    if (worst >= wanted.limit && slice.unanswered > 0)
      absl::StrAppend(&text, ", and ", slice.unanswered, " of ", slice.due,
                      " operations had no answer at the end");
    return {text, worst < wanted.limit};
  }

  Judgement operator()(const scenario::GoodputAtLeast& wanted) const {
    const Slice slice = SliceIn(wanted.scope);
    const double goodput = slice.PerSecond(slice.bytes);
    return {absl::StrFormat("it was %.3f MB/s", goodput / 1e6),
            goodput >= static_cast<double>(wanted.bytes_per_second)};
  }

  Judgement operator()(const scenario::CostAtMost& wanted) const {
    const std::optional<double> cost = facts.figures.CostOf(wanted.what);
    if (!cost) return {"it was not measured", false};
    return {absl::StrFormat("it was %.7g", *cost), *cost <= wanted.most.value()};
  }

  Judgement operator()(const scenario::NoFailures& /*wanted*/) const {
    return {absl::StrCat(facts.failed, " failed"), facts.failed == 0};
  }

  Judgement operator()(const scenario::SegmentsAtMost& wanted) const {
    return {absl::StrCat("there were ", facts.segments), facts.segments <= wanted.most};
  }

  Operation OperationOf(const scenario::Scope& scope) const {
    return scope.operation.value_or(facts.meter.writes());
  }

  Slice SliceIn(const scenario::Scope& scope) const {
    const OperationFigures* figures = facts.figures.Find(OperationOf(scope));
    if (figures == nullptr) return {};
    const std::string& name = scope.kind.empty() ? scope.phase : scope.kind;
    if (name.empty()) return figures->all;
    const std::vector<Slice>& slices = scope.kind.empty() ? figures->phases : figures->kinds;
    auto found = std::ranges::find(slices, name, &Slice::name);
    return found == slices.end() ? Slice() : *found;
  }

  std::string TimeText(Instant time) const {
    return scenario::Text(
        Duration(std::chrono::round<std::chrono::milliseconds>(time - facts.meter.started())));
  }
};

}  // namespace

Judgement Judge(const scenario::Expectation& expectation, const Facts& facts) {
  return std::visit(Judges{facts}, expectation);
}

}  // namespace vlog::measure

#include "sim/runner/judge.h"

#include <algorithm>

#include "sim/scenario/parse.h"
#include "sim/scenario/values.h"

namespace vlog::testing {
namespace {

bool IsTrouble(const scenario::Event& event) {
  return !std::holds_alternative<scenario::Phase>(event) &&
         !std::holds_alternative<scenario::Heal>(event);
}

std::string Millis(Duration time) {
  return absl::StrFormat("%.1f ms", static_cast<double>(time.count()) / 1e6);
}

// What was not as expected; "": all of it was.
struct Judges {
  const RunFacts& facts;
  const scenario::Writers& writers;
  const Figures& figures;

  std::string operator()(const scenario::PauseBelow& wanted) const {
    std::optional<trace::Pause> longest = facts.pauses.Longest(wanted.phase);
    if (!longest) return "the phase never began";
    if (longest->length < wanted.limit) return "";
    return "nothing was acknowledged for " + Millis(longest->length) + ", from " +
           scenario::Text(longest->from - facts.start) + " on";
  }

  std::string operator()(const scenario::AppendsWithin& wanted) const {
    for (size_t i = 0; i < facts.events.size(); ++i) {
      const HappenedEvent& each = facts.events[i];
      if (!IsTrouble(each.event) || facts.end - each.at < wanted.limit) continue;
      std::optional<Instant> next = facts.pauses.answered_at(i);
      if (next && *next - facts.start - each.at <= wanted.limit) continue;
      std::string after = "after '" + scenario::Print(each.event) + "' at " +
                          scenario::Text(each.at) + " the next acknowledgement took ";
      return after +
             (next ? Millis(*next - facts.start - each.at) : "longer than the rest of the run");
    }
    return "";
  }

  std::string operator()(const scenario::CountAtLeast& wanted) const {
    auto same = [&](const HappenedEvent& each) {
      return scenario::Print(each.event).starts_with(wanted.event + " ");
    };
    auto count =
        static_cast<uint64_t>(std::count_if(facts.events.begin(), facts.events.end(), same));
    if (wanted.event == "swap") count = facts.swaps;
    return count >= wanted.least ? "" : absl::StrCat("there were ", count);
  }

  std::string operator()(const scenario::IsOpen& wanted) const {
    return facts.open_kind == wanted.kind ? "" : facts.open_kind + " is open instead";
  }

  std::string operator()(const scenario::Violates&) const { return ""; }

  std::string operator()(const scenario::RateAtLeast& wanted) const {
    double rate = AppendsIn(wanted.phase).rate();
    return rate >= wanted.a_second.value() ? "" : absl::StrFormat("it was %.1f/s", rate);
  }

  std::string operator()(const scenario::LatencyBelow& wanted) const {
    AppendFigures appends = AppendsIn(wanted.phase);
    if (appends.acked == 0) return "no append was acknowledged";
    Duration latency = appends.latency.at(wanted.percentile);
    if (latency < wanted.limit) return "";
    return absl::StrFormat("it was %.3f ms", static_cast<double>(latency.count()) / 1e6);
  }

  std::string operator()(const scenario::GoodputAtLeast& wanted) const {
    double goodput = GoodputOf(AppendsIn(wanted.phase), writers);
    return goodput >= static_cast<double>(wanted.bytes_per_second)
               ? ""
               : absl::StrFormat("it was %.3f MB/s", goodput / 1e6);
  }
  std::string operator()(const scenario::CostAtMost& wanted) const {
    double cost = figures.CostOf(wanted.what);
    return cost <= wanted.most.value() ? "" : absl::StrFormat("it was %.7g", cost);
  }
  std::string operator()(const scenario::NoFailures&) const {
    return facts.failed == 0 ? "" : absl::StrCat(facts.failed, " failed");
  }

  std::string operator()(const scenario::SegmentsAtMost& wanted) const {
    return facts.segments <= wanted.most ? "" : absl::StrCat("there were ", facts.segments);
  }

  // "": in the whole run, after its warm-up.
  AppendFigures AppendsIn(const std::string& name) const {
    if (name.empty()) return MeasureAppends(facts.acks, facts.warmup, facts.end);
    std::optional<Duration> from;
    for (const HappenedEvent& each : facts.events) {
      const auto* phase = std::get_if<scenario::Phase>(&each.event);
      if (phase != nullptr && from) return MeasureAppends(facts.acks, *from, each.at);
      if (phase != nullptr && phase->name == name) from = each.at;
    }
    return MeasureAppends(facts.acks, from.value_or(facts.end), facts.end);
  }
};

}  // namespace

void Judge(const scenario::Scenario& scenario, const RunFacts& facts, RunReport* report) {
  auto fail = [&](size_t number, const std::string& why) {
    report->Fail("expected " + scenario::Print(scenario.expect[number]), why);
    if (number < scenario.lines.expect.size()) report->line = scenario.lines.expect[number];
  };
  for (size_t i = 0; i < scenario.expect.size(); ++i) {
    const auto* violates = std::get_if<scenario::Violates>(&scenario.expect[i]);
    if (violates == nullptr) continue;
    std::string invariant = absl::StrCat("I", violates->invariant, " ");
    if (!report->rule.starts_with(invariant)) {
      fail(i, "the run did not violate that invariant");
      return;
    }
    report->rule.clear();
    report->why.clear();
    return;  // after it nothing else means much
  }
  if (!report->ok()) return;
  for (size_t i = 0; i < scenario.expect.size(); ++i) {
    std::string missed =
        std::visit(Judges{facts, scenario.write, report->figures}, scenario.expect[i]);
    if (!missed.empty()) return fail(i, missed);
  }
}

}  // namespace vlog::testing

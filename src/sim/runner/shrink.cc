#include "sim/runner/shrink.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "sim/scenario/check.h"
#include "sim/scenario/parse.h"

namespace vlog::testing {
namespace {

using scenario::Scenario;
using scenario::TimedEvent;

// To the next of these above or at it.
Duration RoundUp(Duration time, Duration unit) { return (time + unit - Duration(1)) / unit * unit; }

class Shrinker {
 public:
  Shrinker(Scenario scenario, const StillFails& fails) : now_(std::move(scenario)), fails_(fails) {}

  Scenario Run(Duration ended) {
    EndAt(ended);
    for (bool smaller = true; smaller;) {
      smaller = DropEvents();
      smaller |= DropSettings();
    }
    RoundTimes();
    return std::move(now_);
  }

 private:
  // Whether a file could say it: what is named is still there.
  static bool IsWhole(const Scenario& candidate) {
    return scenario::CheckLog(candidate).ok() && candidate.CountClients() > 0 &&
           scenario::CheckSetting(candidate, "target").ok() &&
           (candidate.read_percent == scenario::Decimal() || candidate.write.writers > 0) &&
           std::all_of(candidate.events.begin(), candidate.events.end(),
                       [&](const TimedEvent& event) {
                         return scenario::CheckEvent(candidate, event).ok();
                       }) &&
           std::all_of(candidate.expect.begin(), candidate.expect.end(),
                       [&](const scenario::Expectation& each) {
                         return scenario::CheckExpectation(candidate, each).ok();
                       });
  }

  // True: it fails, too, and takes the place of what there was.
  bool Try(Scenario candidate) {
    if (candidate == now_ || !IsWhole(candidate) || !fails_(candidate)) return false;
    now_ = std::move(candidate);
    return true;
  }

  // Events after it go with it.
  void EndAt(Duration end) {
    Scenario shorter = now_;
    shorter.end = RoundUp(end + Duration(1), std::chrono::milliseconds(100));
    if (shorter.end >= now_.end) return;
    std::erase_if(shorter.events, [&](const TimedEvent& event) {
      const auto* at = std::get_if<scenario::At>(&event.when);
      return at != nullptr && at->time >= shorter.end;
    });
    Try(std::move(shorter));
  }

  // Halves first, then quarters, and so on down to single ones.
  bool DropEvents() {
    bool dropped = false;
    for (size_t piece = std::max<size_t>(now_.events.size() / 2, 1);; piece /= 2) {
      for (size_t from = 0; from < now_.events.size();) {
        Scenario fewer = now_;
        auto first = fewer.events.begin() + static_cast<ptrdiff_t>(from);
        size_t count = std::min(piece, now_.events.size() - from);
        fewer.events.erase(first, first + static_cast<ptrdiff_t>(count));
        if (Try(std::move(fewer))) {
          dropped = true;
        } else {
          from += piece;
        }
      }
      if (piece <= 1) return dropped;
    }
  }

  // Each setting back to what it is when no line says it.
  bool DropSettings() {
    const Scenario usual;
    bool dropped = false;
    auto attempt = [&](auto change) {
      Scenario simpler = now_;
      change(simpler);
      dropped |= Try(std::move(simpler));
    };
    attempt([&](Scenario& s) { s.readers = usual.readers; });
    attempt([&](Scenario& s) { s.write = s.HasWorkloads() ? scenario::Writers{0} : usual.write; });
    for (size_t i = now_.runs.size(); i-- > 0;)
      attempt([&](Scenario& s) { s.runs.erase(s.runs.begin() + static_cast<ptrdiff_t>(i)); });
    attempt([&](Scenario& s) { s.logs = (s.logs + 1) / 2; });
    attempt([&](Scenario& s) { s.resting = usual.resting; });
    attempt([&](Scenario& s) { s.lasting = s.resting = s.lasting_disk = usual.lasting; });
    attempt([&](Scenario& s) { s.cpu = usual.cpu; });
    attempt([&](Scenario& s) { s.certificates = usual.certificates; });
    attempt([&](Scenario& s) { s.archive_every = usual.archive_every; });
    attempt([&](Scenario& s) { s.rehome_after = usual.rehome_after; });
    attempt([&](Scenario& s) { s.write.bytes = usual.write.bytes; });
    attempt([&](Scenario& s) { s.delay = usual.delay; });
    attempt([&](Scenario& s) { s.limits.timeout_percent = usual.limits.timeout_percent; });
    attempt([&](Scenario& s) { s.limits.resign_percent = usual.limits.resign_percent; });
    for (size_t ProtocolLimits::*size :
         {&ProtocolLimits::window, &ProtocolLimits::request_bytes, &ProtocolLimits::cache_bytes})
      attempt([&](Scenario& s) { s.limits.*size = 0; });
    // Otherwise the disks may decide the mode.
    if (now_.mode != usual.mode) attempt([&](Scenario& s) { s.disks = usual.disks; });
    attempt([&](Scenario& s) { s.log.place = usual.log.place; });
    attempt([&](Scenario& s) { s.nodes = std::min(s.nodes, usual.nodes); });
    for (size_t i = 0; i < now_.events.size(); ++i) {
      attempt([&](Scenario& s) {
        auto* swap = std::get_if<scenario::Swap>(&s.events[i].event);
        if (swap != nullptr) swap->place = {};
      });
    }
    return dropped;
  }

  static void RoundAll(TimedEvent* event, Duration unit) {
    if (auto* at = std::get_if<scenario::At>(&event->when)) at->time = RoundUp(at->time, unit);
    std::visit(
        [unit](auto& each) {
          if constexpr (requires { each.lasts; }) {
            if (!each.lasts) return;
            each.lasts->least = RoundUp(each.lasts->least, unit);
            each.lasts->most = RoundUp(each.lasts->most, unit);
          }
        },
        event->event);
  }

  // All at once if it goes, else each for itself.
  void RoundTimes() {
    constexpr Duration kUnits[] = {std::chrono::milliseconds(100), std::chrono::milliseconds(10),
                                   std::chrono::milliseconds(1)};
    for (Duration unit : kUnits) {
      Scenario rounder = now_;
      for (TimedEvent& event : rounder.events) RoundAll(&event, unit);
      if (rounder == now_ || Try(std::move(rounder))) return;
      for (size_t i = 0; i < now_.events.size(); ++i) {
        Scenario one = now_;
        RoundAll(&one.events[i], unit);
        Try(std::move(one));
      }
    }
  }

  Scenario now_;
  const StillFails& fails_;
};

}  // namespace

bool CanShrink(const std::string& rule) {
  constexpr std::string_view kExpected = "expected ";
  if (!rule.starts_with(kExpected)) return rule != "vacuous" && rule != kNotDeterministic;
  StatusOr<scenario::Expectation> expected =
      scenario::ParseExpectation(std::string_view(rule).substr(kExpected.size()));
  return expected.ok() && !std::holds_alternative<scenario::CountAtLeast>(*expected) &&
         !std::holds_alternative<scenario::Violates>(*expected);
}

Scenario WrittenOut(const Scenario& scenario, const RunReport& run) {
  Scenario out = scenario;
  out.choices.clear();
  out.lines = {};
  std::erase_if(out.expect, [&](const scenario::Expectation& each) {
    return "expected " + scenario::Print(each) != run.rule;
  });
  out.events.clear();
  for (const TimedEvent& event : scenario.events) {
    if (!scenario::Repeats(event.when)) out.events.push_back(event);
  }
  for (const auto& [number, line] : run.happened) {
    if (!scenario::Repeats(scenario.events[number].when)) continue;
    StatusOr<TimedEvent> event = scenario::ParseTimedEvent(line, scenario.service);
    VLOG_CHECK(event.ok(), "what is printed can be read");
    out.events.push_back(*std::move(event));
  }
  return out;
}

Scenario Shrink(Scenario scenario, Duration ended, const StillFails& fails) {
  return Shrinker(std::move(scenario), fails).Run(ended);
}

}  // namespace vlog::testing

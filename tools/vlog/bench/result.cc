#include "vlog/bench/result.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "base/user_text.h"
#include "sim/scenario/parse.h"
#include "vlog/bench/plan.h"

namespace vlog::cli::bench {

namespace {

void NameLeaders(const std::vector<ChainSegment>& segments, std::vector<DoneEvent>* events) {
  for (DoneEvent& event : *events) {
    if (!event.new_segment() && !(event.swap() && event.status.ok())) continue;
    const auto made = std::ranges::lower_bound(segments, event.segment, {}, &ChainSegment::index);
    if (made != segments.end() && made->index == event.segment)
      event.leader = made->owned ? "a client" : trace::LeaderName(made->leader);
  }
}

}  // namespace

trace::RunEvent RunEventOf(const DoneEvent& event, Instant start) {
  using Type = trace::RunEvent::Type;
  trace::RunEvent told{event.at - start, Type::kOther, event.source, event.observed, event.leader};
  if (!event.observed.empty()) {
    if (event.new_segment()) told.type = event.failover ? Type::kFailover : Type::kSwap;
    if (event.kind == "election") told.type = Type::kElection;
    if (event.kind == "exit") told.type = Type::kFault;
  } else if (!event.asked) {
    told.text = absl::StrCat(event.kind, " of node ", event.node.value());
  } else if (event.kind == "heal" && event.planned.occurrence == 0) {
    told.text = "end of " + scenario::Print(*event.asked);
  } else {
    told.text = scenario::Print(*event.asked);
    const std::optional<scenario::Process> who = TargetOf(*event.asked);
    using Role = scenario::Process::Role;
    if (who &&
        (who->role == Role::kLeader || who->role == Role::kFollower || who->role == Role::kAny) &&
        event.node != NodeId())
      absl::StrAppend(&told.text, " (node ", event.node.value(), ")");
    const bool done = event.status.ok() && event.kind != "killed swap";
    if (done) told.type = trace::TypeOf(*event.asked);
    if (!done) told.text += event.status.ok() ? " (unfinished)" : " (failed)";
  }
  return told;
}

void TakeEvents(std::vector<DoneEvent> events, Result* result) {
  std::ranges::stable_sort(events, {}, &DoneEvent::at);
  NameLeaders(result->segments, &events);
  std::vector<trace::RunEvent> happened;
  // An event that names a zone has an entry for each node, but it is one fault.
  std::set<size_t> told;
  // Of each occurrence and each line, an entry that succeeded, or else the first.
  std::map<size_t, const DoneEvent*> occurrences;
  std::map<size_t, const DoneEvent*> lines;
  for (const DoneEvent& event : events) {
    if (event.listed) result->events.push_back(event);
    if ((event.status.ok() || event.measured || !event.observed.empty()) &&
        (event.planned.occurrence == 0 || told.insert(event.planned.occurrence).second))
      happened.push_back(RunEventOf(event, result->meter.started()));
    if (!event.observed.empty() && !event.status.ok() && result->figures.failed_event.empty())
      result->figures.failed_event = Printable(event.observed);
    if (event.planned.occurrence == 0) continue;
    for (const DoneEvent** best :
         {&occurrences[event.planned.occurrence], &lines[event.planned.line]}) {
      if (*best == nullptr || event.status.ok()) *best = &event;
    }
  }
  result->figures.SetHappened(std::move(happened));
  measure::EventCounts& counts = result->figures.events;
  counts.due = occurrences.size();
  for (const auto& [number, event] : occurrences) {
    const DoneEvent::Fate fate = event->planned.fate;
    const bool late = Millis(event->at - event->due()) > measure::kLateEventMillis;
    if (late && fate == DoneEvent::Fate::kBegan) ++counts.late;
    if (event->status.ok()) continue;
    ++(fate == DoneEvent::Fate::kBegan     ? counts.failed
       : fate == DoneEvent::Fate::kSkipped ? counts.skipped
                                           : counts.unstarted);
  }
  for (const auto& [line, event] : lines) {
    if (!event->status.ok()) result->never_succeeded.push_back(scenario::Print(*event->asked));
  }
  result->figures.never_applied = result->never_succeeded;
}

bool RateReached(const Result& result) {
  return !result.figures.writes().saturated && (result.setup.rate == 0 || result.failed == 0);
}

bool LostIsKnown(const Result& result) { return result.read_back.ok() || result.findings.lost > 0; }

std::optional<Pause> PauseOf(const Result& result, const DoneEvent& event) {
  if (!event.measured) return event.stall;
  const Pause& pause = result.meter.pauses().pause(*event.measured);
  if (pause.length == Duration(0)) return std::nullopt;
  return pause;
}

std::optional<Duration> FirstAppend(const Result& result, const DoneEvent& swap) {
  for (const measure::MeteredSegment& segment : result.meter.segments()) {
    bool first = segment.index == swap.segment && segment.first_ack;
    if (first)
      return std::max(*segment.first_ack - std::max(swap.times.written, segment.idle_until),
                      Duration(0));
  }
  return std::nullopt;
}

std::vector<const DoneEvent*> SwapsByPause(const Result& result, bool failovers) {
  std::vector<const DoneEvent*> swaps;
  for (const DoneEvent& event : result.events) {
    const bool done = event.new_segment() || (event.swap() && event.status.ok());
    if (done && event.failover == failovers && PauseOf(result, event)) swaps.push_back(&event);
  }
  std::stable_sort(swaps.begin(), swaps.end(), [&result](const DoneEvent* a, const DoneEvent* b) {
    return PauseOf(result, *a)->length > PauseOf(result, *b)->length;
  });
  return swaps;
}

}  // namespace vlog::cli::bench

#include "vlog/bench/drawing.h"

#include <algorithm>

#include "sim/scenario/parse.h"
#include "sim/trace/trace.h"
#include "vlog/wires/wires.h"

namespace vlog::cli::bench {
namespace {

// A node is away from the event that struck it to the one that tells of its return.
std::vector<trace::Away> AwayIn(const Result& result) {
  std::vector<trace::Away> away;
  for (const DoneEvent& event : result.events) {
    std::string host = Wires::HostOf(event.node);
    if (!event.status.ok() || event.node == NodeId()) continue;
    if (event.kind == "return" || event.kind == "resume") {
      auto struck = std::find_if(away.rbegin(), away.rend(),
                                 [&host](const trace::Away& each) { return each.host == host; });
      if (struck != away.rend()) struck->to = event.at;
    } else if (event.asked && !std::holds_alternative<scenario::Admin>(*event.asked)) {
      bool down = event.kind != "pause";
      away.push_back({host, event.at, Instant::Max(), down, scenario::Print(*event.asked)});
    }
  }
  return away;
}

std::vector<trace::Change> ChangesIn(const Result& result) {
  std::vector<trace::Change> changes;
  for (const DoneEvent& event : result.events) {
    if (!event.swap() || !event.status.ok()) continue;
    std::optional<Duration> append = FirstAppend(result, event);
    trace::Change change{event.segment, event.times, std::nullopt};
    if (append) change.first = event.times.written + *append;
    changes.push_back(std::move(change));
  }
  return changes;
}

}  // namespace

std::string DrawingOf(const Result& result, trace::SeenFrames frames) {
  const Meter& meter = result.meter;
  trace::Run run;
  run.title = result.setup.title;
  run.origin = OriginText(result.setup.planned ? result.setup.scenario : result.setup.command,
                          result.figures.replication);
  run.start = meter.started();
  run.end = meter.started() + result.ran;
  run.lanes.push_back({"client", "client", "writers"});
  bool operators = std::any_of(frames.begin(), frames.end(),
                               [](const auto& frame) { return frame->from == "operator"; });
  if (operators) run.lanes.push_back({"operator", "admin", "operator"});
  const auto added = static_cast<uint64_t>(std::ranges::count_if(
      result.events, [](const DoneEvent& each) { return each.kind == "add" && each.measured; }));
  for (uint64_t node = 1; node <= result.setup.nodes + added; ++node) {
    std::string host = Wires::HostOf(NodeId(node));
    run.lanes.push_back({host, host, absl::StrCat("node ", node), true});
  }
  run.frames = std::move(frames);
  for (const SentAppend& append : result.appends) {
    run.appends.push_back({"client", append.sent, append.ended, append.at});
  }
  for (const measure::MeteredSegment& seen : meter.segments()) {
    auto same = [&seen](const ChainSegment& segment) { return segment.index == seen.index; };
    auto told = std::find_if(result.segments.begin(), result.segments.end(), same);
    std::string why = told == result.segments.end() ? "" : told->why;
    run.segments[seen.index] = {seen.index, seen.base, seen.kind, std::move(why), seen.from};
  }
  run.events = result.figures.happened;
  run.changes = ChangesIn(result);
  run.away = AwayIn(result);
  Pause gap = *meter.pauses().Longest();
  run.gaps.push_back({gap.from, gap.from + gap.length});
  run.acked = meter.acked();
  if (!result.findings.clean() || !result.violation.empty()) {
    run.rule = "the log does not match the acknowledged appends";
    run.why = result.violation;
  }
  return trace::Print(run);
}

}  // namespace vlog::cli::bench

#include "sim/runner/trace.h"

#include <algorithm>

#include "sim/runner/clients.h"

namespace vlog::testing {
namespace {

std::vector<trace::Lane> LanesOf(const TraceInput& input) {
  std::vector<trace::Lane> lanes;
  uint32_t clients = input.scenario.CountClients();
  for (uint32_t number = 1; number <= clients; ++number) {
    std::string host = Clients::HostOf(input.scenario, number);
    std::string label = host;
    label.insert(label.find_first_of("0123456789"), " ");
    lanes.push_back({host, host, label});
  }
  if (std::ranges::count(input.seen.appends(), "users", &SeenAppend::host) > 0)
    lanes.push_back({"users", "users", "users"});
  int operators = 1;
  for (const SwapRun& run : input.swaps) operators = std::max(operators, run.operator_number);
  for (int number = 1; number <= operators; ++number) {
    std::string host = Operators::HostOf(number);
    std::string label = number == 1 ? "operator" : "operator " + std::to_string(number);
    lanes.push_back({host, number == 1 ? "admin" : host, label});
  }
  for (uint64_t node = 1; node <= input.nodes; ++node) {
    std::string host = NodeWorld::Host(node);
    lanes.push_back({host, host, "node " + std::to_string(node), true});
  }
  return lanes;
}

std::vector<trace::Append> AppendsOf(const TraceInput& input) {
  std::vector<trace::Append> appends;
  for (const SeenAppend& append : input.seen.appends()) {
    bool violates = std::any_of(input.lines.begin(), input.lines.end(), [&](uint64_t line) {
      return line == append.sent_line || (append.ended && line == append.ended_line);
    });
    appends.push_back({append.host, append.sent, append.ended, append.at, violates});
  }
  return appends;
}

}  // namespace

std::string MakeTrace(const TraceInput& input) {
  trace::Run run;
  Instant start = input.seen.start();
  run.title = input.options.title;
  run.origin = input.origin;
  run.start = start;
  run.end = start + input.end;
  run.lanes = LanesOf(input);
  run.frames = input.frames;
  run.messages = input.options.kinds.messages;
  run.appends = AppendsOf(input);
  for (const auto& [index, seen] : input.seen.segments()) {
    const virtuallog::Segment& segment = seen.segment;
    run.segments[index] = {index, segment.base, segment.made.kind, segment.made.reason, seen.from};
  }
  run.events = input.events;
  for (const SwapRun& swap : input.swaps) {
    if (!swap.result || !swap.result->ok()) continue;
    trace::Change change{swap.segment, *swap.times, std::nullopt};
    for (const SeenAppend& append : input.seen.appends()) {
      bool later = append.at && append.sent > swap.times->written;
      if (later && (!change.first || append.ended < change.first)) change.first = append.ended;
    }
    run.changes.push_back(std::move(change));
  }
  for (const Trouble& trouble : input.troubles) {
    if (trouble.node == 0) continue;
    bool down = trouble.kind == Trouble::Kind::kDown;
    run.away.push_back(
        {NodeWorld::Host(trouble.node), trouble.from, trouble.to, down, trouble.words});
  }
  for (const trace::Pause& gap : input.seen.meter().pauses().longest())
    run.gaps.push_back({gap.from, gap.from + gap.length});
  run.acked = input.seen.acked();
  run.rule = input.rule;
  run.why = input.why;
  return trace::Print(run);
}

}  // namespace vlog::testing

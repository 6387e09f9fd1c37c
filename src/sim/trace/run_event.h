// What happened in a run, simulated or real. The summary, the tables, the result files and the
// drawings all show this one list. Pure.
#ifndef VLOG_SIM_TRACE_RUN_EVENT_H_
#define VLOG_SIM_TRACE_RUN_EVENT_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/json_text.h"
#include "base/time.h"
#include "sim/scenario/event.h"

namespace vlog::trace {

struct RunEvent {
  // kOther: a phase, a procedure, the end of a fault, a swap that has failed, and so on.
  enum class Type : uint8_t { kFault, kSwap, kFailover, kElection, kOther };
  // kClient: a writer, a workload or another program.
  enum class Source : uint8_t { kPlan, kConsole, kCluster, kClient };

  Duration at{0};  // since the start of the run
  Type type = Type::kOther;
  Source source = Source::kPlan;
  std::string text;
  std::string leader = {};  // who was seen to lead afterwards, such as "node 2"; "": nobody new
  std::string host = {};    // who did it, as frames name it; "": nobody in particular
};

const char* ToString(RunEvent::Type type);
const char* ToString(RunEvent::Source source);
// Of an event of a scenario that has taken place.
RunEvent::Type TypeOf(const scenario::Event& event);
// "node 2"; "" for the node 0.
std::string LeaderName(NodeId node);

// Adds the fields `type`, `source` and `new_leader`.
void AddCause(const RunEvent& event, JsonObject* json);
// An indented line for each event.
std::string EventLines(const std::vector<RunEvent>& events);

struct EventTotals {
  uint64_t faults = 0;
  uint64_t swaps = 0;
  uint64_t failovers = 0;
  uint64_t elections = 0;

  static EventTotals Of(const std::vector<RunEvent>& events);
  void Add(const EventTotals& other);
  // Under their names in CSV and JSON.
  [[nodiscard]] std::vector<std::pair<const char*, uint64_t>> Values() const {
    return {
        {"faults", faults}, {"swaps", swaps}, {"failovers", failovers}, {"elections", elections}};
  }
  // "1 fault, 0 swaps, 0 failovers, 1 election"
  [[nodiscard]] std::string Text() const;
};

}  // namespace vlog::trace

#endif  // VLOG_SIM_TRACE_RUN_EVENT_H_

// What is to happen in a run, and when. Pure.
#ifndef VLOG_TOOLS_VLOG_BENCH_PLAN_H_
#define VLOG_TOOLS_VLOG_BENCH_PLAN_H_

#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "base/time.h"
#include "sim/scenario/event.h"

namespace vlog::cli::bench {

struct Action {
  Duration at;  // since the start
  scenario::Event event;
  // As soon as such a message has arrived instead; once.
  std::optional<scenario::WhenReaches> when = {};
  size_t line = 0;  // the same for the occurrences of one line
  bool repeats = false;
  uint64_t pick = 0;    // as in scenario::DrawnEvent
  bool adapts = false;  // of the usual run: it names no node that is away, and kills no second one
};

struct Stage {
  Duration time;                   // of the run
  bool own_nodes;                  // else somebody else's, to which nothing may be done
  uint32_t nodes = 3;              // numbered from 1; of own ones
  std::vector<std::string> kinds;  // of loglets that there are
  uint64_t seed = 1;               // of what the events leave to chance
  uint32_t clients = 0;
  bool has_zones = false;
  bool on_engine = false;
};

// The process that an event names by its role or number, if it names one.
std::optional<scenario::Process> TargetOf(const scenario::Event& event);
// Whether it affects more than the benchmark's own log.
bool IsFault(const scenario::Event& event);
// Whether the simulator alone can do it, on any stage.
bool IsForSimulator(const scenario::Event& event);

// Whether the action is a fault whose duration reaches past the end of a run of this length.
bool OutlastsRun(const Action& action, Duration time);

// Whether it needs all messages to go through this process.
bool NeedsWires(const std::vector<Action>& actions);
// Whether somebody who swaps is to be killed, so that swaps need processes of their own.
bool KillsOperators(const std::vector<Action>& actions);

// By time; those that wait for a message first. kInvalidArgument: an event that cannot happen on
// this stage, and what to do about it.
StatusOr<std::vector<Action>> PlanActions(const std::vector<scenario::TimedEvent>& events,
                                          const Stage& stage);

// Swaps from each kind to each other one, as often as there is time, led by one node after the
// other; on own nodes, then the leader is killed and comes back. The log begins with the first
// kind. If that is an engine's, it swaps only between the first two kinds, and nothing is killed.
std::vector<Action> UsualActions(const Stage& stage);

// A closed way from the first kind over each ordered pair of different kinds, once: the kinds to
// swap to.
std::vector<std::string> AllPairs(const std::vector<std::string>& kinds);

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_PLAN_H_

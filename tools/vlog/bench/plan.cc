#include "vlog/bench/plan.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "absl/strings/str_join.h"
#include "engine/access.h"
#include "sim/scenario/parse.h"

namespace vlog::cli::bench {
namespace {

constexpr Duration kBetweenSwaps = std::chrono::milliseconds(1500);  // at least, in the usual run

Status Refused(const scenario::Event& event, const std::string& why) {
  return absl::InvalidArgumentError("'" + scenario::Print(event) +
                                    "' cannot run in this benchmark: " + why);
}

// Whether an event can happen on a stage.
struct Checks {
  const Stage& stage;
  const scenario::Event& event;

  Status operator()(const scenario::Swap& swap) const {
    for (const std::string& kind : swap.kinds) {
      bool known = std::find(stage.kinds.begin(), stage.kinds.end(), kind) != stage.kinds.end();
      if (!known) {
        return Refused(event, "there is no loglet type '" + kind + "'; there are " +
                                  absl::StrJoin(stage.kinds, ", "));
      }
    }
    if (!stage.own_nodes) return absl::OkStatus();
    for (NodeId node : swap.place.on) {
      if (!Exists(node)) return NoNode(node);
    }
    bool led = swap.place.led_by != NodeId();
    return led && !Exists(swap.place.led_by) ? NoNode(swap.place.led_by) : absl::OkStatus();
  }
  Status operator()(const scenario::Kill& kill) const {
    return kill.power ? Refused(event, "only the simulator, vlog-sim, can do that")
                      : Check(kill.who);
  }
  Status operator()(const scenario::Pause& pause) const { return Check(pause.who); }
  Status operator()(const scenario::Heal&) const { return absl::OkStatus(); }
  Status operator()(const scenario::Phase&) const { return absl::OkStatus(); }
  Status operator()(const scenario::Cut& cut) const {
    if (cut.from.empty() && !cut.who) return Refused(event, "name the nodes to partition");
    if (Status known = cut.who ? Check(*cut.who) : absl::OkStatus(); !known.ok()) return known;
    for (const std::vector<NodeId>* side : {&cut.from, &cut.to}) {
      for (NodeId node : *side) {
        if (!Exists(node)) return NoNode(node);
      }
    }
    return absl::OkStatus();
  }
  Status operator()(const scenario::Lose&) const { return absl::OkStatus(); }
  Status operator()(const scenario::Load&) const { return absl::OkStatus(); }
  Status operator()(const scenario::Trim&) const { return absl::OkStatus(); }
  Status operator()(const scenario::Slow& slow) const {
    for (NodeId node : slow.to) {
      if (!Exists(node)) return NoNode(node);
    }
    if (slow.who.role != scenario::Process::Role::kClient) return Check(slow.who);
    if (slow.who.number <= stage.clients) return absl::OkStatus();
    return Refused(event, absl::StrCat("there are only ", stage.clients, " writers and readers"));
  }
  Status operator()(const scenario::End&) const {
    return Refused(event, "set the length of the run with --time");
  }
  template <typename Other>
  Status operator()(const Other&) const {
    return Refused(event, "only the simulator, vlog-sim, can do that");
  }

 private:
  bool Exists(NodeId node) const { return node.value() >= 1 && node.value() <= stage.nodes; }
  Status NoNode(NodeId node) const {
    return Refused(event,
                   absl::StrCat("there is no node ", node.value(), ", only 1 to ", stage.nodes));
  }
  Status Check(const scenario::Process& who) const {
    using Role = scenario::Process::Role;
    if (who.role == Role::kLeader || who.role == Role::kOperator) return absl::OkStatus();
    if (who.role == Role::kFollower) return absl::OkStatus();
    if (who.role == Role::kNode) {
      return Exists(NodeId(who.number)) ? absl::OkStatus() : NoNode(NodeId(who.number));
    }
    if (who.role == Role::kAny || who.role == Role::kZone)
      return Refused(event, "name the node by its number or role, such as leader");
    return Refused(event, "the writers run inside the benchmark process; name a node");
  }
};

Status Check(const scenario::Event& event, const Stage& stage) {
  if (!stage.own_nodes && IsFault(event)) {
    return Refused(
        event,
        "faults can be injected only into nodes that the benchmark starts; leave out --cluster");
  }
  Status possible = std::visit(Checks{stage, event}, event);
  return possible.ok() && IsForSimulator(event)
             ? Refused(event, "only the simulator, vlog-sim, can do that")
             : possible;
}

// When it happens again. Random moments are as far apart as those of a memoryless process.
Duration Next(const scenario::When& when, Duration last, const Stage& stage) {
  if (const auto* at = std::get_if<scenario::At>(&when)) return at->time;
  if (const auto* every = std::get_if<scenario::Every>(&when)) return last + every->period;
  double a_second = std::get<scenario::Sometimes>(when).a_second.value();
  double seconds = -std::log(1 - stage.draw()) / a_second;
  return last + std::chrono::duration_cast<Duration>(std::chrono::duration<double>(seconds));
}

scenario::Event SwapTo(const std::string& kind, NodeId led_by) {
  scenario::Swap swap;
  swap.kinds = {kind};
  swap.place.led_by = led_by;
  return swap;
}

scenario::Event KillLeaderFor(Duration lasts) {
  scenario::Kill kill;
  kill.who.role = scenario::Process::Role::kLeader;
  kill.lasts = scenario::Span{lasts, lasts};
  return kill;
}

}  // namespace

bool IsFault(const scenario::Event& event) {
  return !std::holds_alternative<scenario::Swap>(event) &&
         !std::holds_alternative<scenario::Phase>(event) &&
         !std::holds_alternative<scenario::Load>(event) &&
         !std::holds_alternative<scenario::Trim>(event);
}

bool IsForSimulator(const scenario::Event& event) {
  using Role = scenario::Process::Role;
  auto is_unknown = [](const scenario::Process& who) {
    return who.role == Role::kClient || who.role == Role::kAny || who.role == Role::kZone;
  };
  const auto* kill = std::get_if<scenario::Kill>(&event);
  const auto* pause = std::get_if<scenario::Pause>(&event);
  const auto* cut = std::get_if<scenario::Cut>(&event);
  const auto* swap = std::get_if<scenario::Swap>(&event);
  const auto* slow = std::get_if<scenario::Slow>(&event);
  const auto* lose = std::get_if<scenario::Lose>(&event);
  return std::holds_alternative<scenario::Disk>(event) ||
         (lose != nullptr && lose->node != NodeId()) ||
         std::holds_alternative<scenario::Outage>(event) ||
         std::holds_alternative<scenario::Throttle>(event) ||
         std::holds_alternative<scenario::Firewall>(event) ||
         std::holds_alternative<scenario::Secure>(event) ||
         (swap != nullptr && std::ranges::count(swap->kinds, scenario::kAnyKind) > 0) ||
         (cut != nullptr && cut->refuses) || std::holds_alternative<scenario::Clock>(event) ||
         std::holds_alternative<scenario::Restart>(event) ||
         (slow != nullptr && is_unknown(slow->who) && slow->who.number == 0) ||
         std::holds_alternative<scenario::Admin>(event) ||
         (cut != nullptr && (cut->who ? is_unknown(*cut->who) : cut->from.empty())) ||
         (kill != nullptr && (kill->power || is_unknown(kill->who))) ||
         (pause != nullptr && is_unknown(pause->who));
}

bool OutlastsRun(const Action& action, Duration time) {
  auto outlasts = [left = time - action.at](const auto& event) {
    if constexpr (requires { event.lasts; }) return event.lasts && event.lasts->least > left;
    return false;
  };
  return std::visit(outlasts, action.event);
}

bool NeedsWires(const std::vector<Action>& actions) {
  return std::any_of(actions.begin(), actions.end(), [](const Action& action) {
    return action.when || std::holds_alternative<scenario::Cut>(action.event) ||
           std::holds_alternative<scenario::Lose>(action.event) ||
           std::holds_alternative<scenario::Slow>(action.event);
  });
}

bool KillsOperators(const std::vector<Action>& actions) {
  return std::any_of(actions.begin(), actions.end(), [](const Action& action) {
    const auto* kill = std::get_if<scenario::Kill>(&action.event);
    return kill != nullptr && kill->who.role == scenario::Process::Role::kOperator;
  });
}

StatusOr<std::vector<Action>> PlanActions(const std::vector<scenario::TimedEvent>& events,
                                          const Stage& stage) {
  std::vector<Action> actions;
  for (const scenario::TimedEvent& timed : events) {
    Status possible = Check(timed.event, stage);
    VLOG_RETURN_IF_ERROR(possible);
    if (const auto* when = std::get_if<scenario::WhenReaches>(&timed.when)) {
      if (!stage.own_nodes) {
        return Refused(
            timed.event,
            "message triggers work only on nodes that the benchmark starts; leave out --cluster");
      }
      actions.push_back(Action{Duration(0), scenario::Turn(timed.event, 0), *when});
      continue;
    }
    const auto* at = std::get_if<scenario::At>(&timed.when);
    if (at != nullptr && at->time >= stage.time) {
      return Refused(timed.event, "the run ends before this event is due; raise --time");
    }
    uint64_t turn = 0;
    for (Duration time = Next(timed.when, Duration(0), stage); time < stage.time;) {
      actions.push_back(Action{time, scenario::Turn(timed.event, turn++)});
      if (at != nullptr) break;
      time = Next(timed.when, time, stage);
    }
    if (turn == 0 && std::holds_alternative<scenario::Every>(timed.when)) {
      return Refused(timed.event, "the run ends before this event is due; raise --time");
    }
  }
  std::stable_sort(actions.begin(), actions.end(),
                   [](const Action& a, const Action& b) { return a.at < b.at; });
  return actions;
}

std::vector<std::string> AllPairs(const std::vector<std::string>& kinds) {
  // a b, a c, b c, a: between two of these pairs lie the ones that lead back.
  std::vector<std::string> way;
  for (size_t i = 0; i < kinds.size(); ++i) {
    for (size_t j = i + 1; j < kinds.size(); ++j) {
      way.push_back(kinds[i]);
      way.push_back(kinds[j]);
    }
  }
  if (way.empty()) return way;
  way.push_back(kinds.front());
  way.erase(way.begin());  // it begins there
  return way;
}

std::vector<Action> UsualActions(const Stage& stage) {
  std::vector<std::string> round = AllPairs(stage.kinds);
  bool on_engine = !stage.kinds.empty() && engine::IsEngineKind(stage.kinds.front());
  if (on_engine) round = {stage.kinds[stage.kinds.size() > 1 ? 1 : 0], stage.kinds.front()};
  bool kills = stage.own_nodes && !on_engine;
  std::vector<Action> actions;
  // The kill and what follows it get the last fifth.
  Duration swapping = kills ? stage.time * 4 / 5 : stage.time;
  // Of many loglet types, a short run swaps each only to the next.
  if (stage.kinds.size() > 3 && !on_engine &&
      std::cmp_less(swapping / kBetweenSwaps, round.size())) {
    round = stage.kinds;
    std::rotate(round.begin(), round.begin() + 1, round.end());
  }
  auto rounds = swapping / kBetweenSwaps / static_cast<int64_t>(std::max<size_t>(round.size(), 1));
  size_t swaps = round.size() * static_cast<size_t>(std::max<int64_t>(rounds, 1));
  for (size_t i = 0; i < swaps && !round.empty(); ++i) {
    Duration at = swapping * static_cast<int64_t>(i + 1) / static_cast<int64_t>(swaps + 1);
    NodeId leader;
    if (kills) leader = NodeId((i + 1) % stage.nodes + 1);
    actions.push_back(Action{at, SwapTo(round[i % round.size()], leader)});
  }
  if (kills) actions.push_back(Action{stage.time * 17 / 20, KillLeaderFor(stage.time / 20)});
  return actions;
}

}  // namespace vlog::cli::bench

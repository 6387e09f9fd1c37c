#include "vlog/bench/plan.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "engine/access.h"
#include "sim/scenario/agenda.h"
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
      if (!known && kind != scenario::kAnyKind) {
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
  Status operator()(const scenario::Admin&) const {
    return stage.on_engine ? Refused(event, "lifecycle events need a run without --engine")
                           : absl::OkStatus();
  }
  Status operator()(const scenario::Cut& cut) const {
    for (const std::vector<NodeId>* side : {&cut.from, &cut.to}) {
      for (NodeId node : *side) {
        if (!Exists(node)) return NoNode(node);
      }
    }
    return absl::OkStatus();
  }
  Status operator()(const scenario::Slow& slow) const {
    for (NodeId node : slow.to) {
      if (!Exists(node)) return NoNode(node);
    }
    if (slow.who.role != scenario::Process::Role::kClient) return absl::OkStatus();
    if (slow.who.number <= stage.clients) return absl::OkStatus();
    return Refused(event, absl::StrCat("there are only ", stage.clients, " writers and readers"));
  }
  Status operator()(const scenario::End&) const {
    return Refused(event, "set the length of the run with --time");
  }
  template <typename Other>
  Status operator()(const Other&) const {
    return absl::OkStatus();
  }

  bool Exists(NodeId node) const { return node.value() >= 1 && node.value() <= stage.nodes; }
  Status NoNode(NodeId node) const {
    return Refused(event,
                   absl::StrCat("there is no node ", node.value(), ", only 1 to ", stage.nodes));
  }
  Status Check(const scenario::Process& who) const {
    using Role = scenario::Process::Role;
    if (who.role == Role::kNode && !Exists(NodeId(who.number))) return NoNode(NodeId(who.number));
    if (who.role == Role::kZone && !stage.has_zones)
      return Refused(event, "the nodes have no zones; use --plan with a 'zones' line");
    if (who.role != Role::kClient || std::holds_alternative<scenario::Slow>(event))
      return absl::OkStatus();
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
  if (const std::optional<scenario::Process> who = TargetOf(event))
    possible.Update(Checks{stage, event}.Check(*who));
  return possible.ok() && IsForSimulator(event)
             ? Refused(event, "only the simulator, vlog-sim, can do that")
             : possible;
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

std::optional<scenario::Process> TargetOf(const scenario::Event& event) {
  using scenario::Process;
  const auto numbered = [](NodeId node) {
    return Process{node == NodeId() ? Process::Role::kAny : Process::Role::kNode,
                   static_cast<uint32_t>(node.value())};
  };
  if (const auto* disk = std::get_if<scenario::Disk>(&event))
    return disk->who.value_or(numbered(disk->node));
  if (const auto* restart = std::get_if<scenario::Restart>(&event)) return numbered(restart->node);
  if (const auto* cut = std::get_if<scenario::Cut>(&event); cut != nullptr && cut->from.empty())
    return cut->who.value_or(numbered(NodeId()));
  if (const auto* admin = std::get_if<scenario::Admin>(&event);
      admin != nullptr && !admin->names_node())
    return std::nullopt;
  return std::visit(
      [](const auto& each) -> std::optional<Process> {
        if constexpr (requires { each.who; }) return each.who;
        return std::nullopt;
      },
      event);
}

bool IsForSimulator(const scenario::Event& event) {
  using Verb = scenario::Admin::Verb;
  if (const auto who = TargetOf(event); who && who->role == scenario::Process::Role::kClient)
    return who->number == 0 || !std::holds_alternative<scenario::Slow>(event);
  if (const auto* kill = std::get_if<scenario::Kill>(&event)) return kill->power;
  if (const auto* cut = std::get_if<scenario::Cut>(&event)) return cut->with_clients;
  if (const auto* lose = std::get_if<scenario::Lose>(&event)) return lose->node != NodeId();
  if (const auto* restart = std::get_if<scenario::Restart>(&event)) return restart->older;
  if (const auto* disk = std::get_if<scenario::Disk>(&event))
    return disk->state != scenario::Disk::State::kWiped;
  if (const auto* admin = std::get_if<scenario::Admin>(&event))
    return admin->verb > Verb::kReplace && admin->verb != Verb::kRehome;
  return std::holds_alternative<scenario::Outage>(event) ||
         std::holds_alternative<scenario::Firewall>(event) ||
         std::holds_alternative<scenario::Secure>(event) ||
         std::holds_alternative<scenario::Clock>(event);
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
           std::holds_alternative<scenario::Throttle>(action.event) ||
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
  Stage grown = stage;
  for (const scenario::TimedEvent& timed : events) {
    constexpr uint32_t kManyNodes = 100;
    const auto* admin = std::get_if<scenario::Admin>(&timed.event);
    if (admin != nullptr && admin->verb == scenario::Admin::Verb::kAdd)
      grown.nodes += scenario::Repeats(timed.when) ? kManyNodes : 1;
  }
  const scenario::Agenda agenda(events, stage.seed, stage.kinds, stage.nodes);
  const auto add = [&](const scenario::DueEvent& due, std::optional<scenario::WhenReaches> when) {
    auto [event, pick] = agenda.Draw(due.line, due.occurrence);
    actions.push_back({due.at, std::move(event), std::move(when), due.line,
                       scenario::Repeats(events[due.line].when), pick});
  };
  for (size_t line = 0; line < events.size(); ++line) {
    const scenario::TimedEvent& timed = events[line];
    Status possible = Check(timed.event, grown);
    VLOG_RETURN_IF_ERROR(possible);
    if (const auto* when = std::get_if<scenario::WhenReaches>(&timed.when)) {
      if (!stage.own_nodes) {
        return Refused(
            timed.event,
            "message triggers work only on nodes that the benchmark starts; leave out --cluster");
      }
      add({Duration(0), line}, *when);
    }
    const auto* at = std::get_if<scenario::At>(&timed.when);
    const auto* every = std::get_if<scenario::Every>(&timed.when);
    if ((at != nullptr && at->time >= stage.time) ||
        (every != nullptr && every->period >= stage.time))
      return Refused(timed.event, "the run ends before this event is due; raise --time");
  }
  for (const scenario::DueEvent& due : agenda.Until(stage.time)) add(due, std::nullopt);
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
  for (Action& action : actions) action.adapts = kills;
  return actions;
}

}  // namespace vlog::cli::bench

#include "sim/scenario/check.h"

#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/near_words.h"
#include "sim/scenario/line_reader.h"
#include "sim/scenario/parse.h"
#include "sim/scenario/values.h"

namespace vlog::scenario {
namespace {

Status Refused(const std::string& why) { return absl::InvalidArgumentError(why); }

// With those that the events add.
uint64_t HighestNode(const Scenario& scenario) {
  uint64_t highest = scenario.nodes;
  for (const TimedEvent& each : scenario.events) {
    const auto* admin = std::get_if<Admin>(&each.event);
    if (admin == nullptr || admin->verb != Admin::Verb::kAdd) continue;
    if (Repeats(each.when)) return UINT64_MAX;
    ++highest;
  }
  return highest;
}

Status CheckNode(const Scenario& scenario, NodeId node) {
  uint64_t highest = HighestNode(scenario);
  if (node.value() <= highest) return absl::OkStatus();
  return Refused(absl::StrCat("there is no node ", node.value(), "; nodes: 1 to ", highest));
}

Status CheckNodes(const Scenario& scenario, const std::vector<NodeId>& nodes) {
  for (NodeId node : nodes) {
    Status there = CheckNode(scenario, node);
    VLOG_RETURN_IF_ERROR(there);
  }
  return absl::OkStatus();
}

Status CheckPlace(const Scenario& scenario, const Place& place) {
  Status led = CheckNode(scenario, place.led_by);
  for (const auto* nodes : {&place.on, &place.acceptors, &place.learners}) {
    led.Update(CheckNodes(scenario, *nodes));
  }
  if (place.replicas > HighestNode(scenario)) {
    led.Update(Refused(absl::StrCat(
        place.replicas, " replicas need as many nodes; add a line 'nodes ", place.replicas, "'")));
  }
  uint64_t most = place.replicas > 0 ? place.replicas : HighestNode(scenario);
  if (place.least_copies > most) {
    led.Update(
        Refused(absl::StrCat("there are only ", most,
                             " replicas for 'least copies'; the minimum ISR cannot exceed that")));
  }
  return led;
}

Status NeedsWriters(const Scenario& scenario) {
  if (!scenario.HasWorkloads() || scenario.write.writers > 0) return absl::OkStatus();
  return Refused(
      "this line applies to writers and not to workloads; add a line such as 'write 2 writers'");
}

// Those whose nodes and clients exist.
struct NamesChecker {
  const Scenario& scenario;

  Status operator()(const Swap& e) const { return CheckPlace(scenario, e.place); }
  Status operator()(const Kill& e) const { return Check(e.who); }
  Status operator()(const Pause& e) const { return Check(e.who); }
  Status operator()(const Cut& e) const {
    Status from = e.who ? Check(*e.who) : CheckNodes(scenario, e.from);
    return from.ok() ? CheckNodes(scenario, e.to) : from;
  }
  Status operator()(const Slow& e) const {
    Status who = Check(e.who);
    return who.ok() ? CheckNodes(scenario, e.to) : who;
  }
  Status operator()(const Admin& e) const {
    return e.verb == Admin::Verb::kRecreate ? NeedsWriters(scenario) : Check(e.who);
  }
  Status operator()(const Trim&) const { return NeedsWriters(scenario); }
  Status operator()(const Disk& e) const {
    if (!e.who) return CheckNode(scenario, e.node);
    const bool several = e.who->role == Process::Role::kAll || e.who->role == Process::Role::kZone;
    if (several && (e.state == Disk::State::kStale || e.state == Disk::State::kCloned))
      return Refused("only one disk at a time can be stale or cloned; name a node");
    return Check(*e.who);
  }
  Status operator()(const Restart& e) const {
    if (e.version > scenario.service.newest_version)
      return Refused(
          absl::StrCat("the service's newest_version is ", scenario.service.newest_version));
    return e.who ? Check(*e.who) : CheckNode(scenario, e.node);
  }
  Status operator()(const Clock& e) const {
    if (e.percent && e.who && e.who->role == Process::Role::kClient && e.who->kind.empty() &&
        e.who->number <= scenario.write.writers + scenario.readers &&
        scenario.write.writers + scenario.readers > 0)
      return Refused("writers and readers time the run, so their clocks keep their rate");
    return e.who ? Check(*e.who) : CheckNode(scenario, e.node);
  }
  Status operator()(const Lose& e) const {
    return e.node == NodeId() ? absl::OkStatus() : CheckNode(scenario, e.node);
  }
  Status operator()(const Load&) const {
    return Needs(scenario.write.writers > 0, "write 2 writers");
  }
  Status operator()(const Firewall& e) const {
    if (e.who.role == Process::Role::kClient)
      return absl::InvalidArgumentError("a client accepts no connections; name a node");
    return (*this)(Pause{e.who, e.lasts});
  }
  Status operator()(const Outage&) const {
    return Needs(scenario.archive_every > Duration(0), "archive every 1s");
  }
  Status operator()(const Secure&) const {
    return Needs(scenario.certificates != Certificates::kNone, "certificates optional");
  }
  static Status Needs(bool present, std::string_view line) {
    return present ? absl::OkStatus() : Refused("this event needs a line such as " + Quoted(line));
  }
  template <typename Other>
  Status operator()(const Other&) const {
    return absl::OkStatus();
  }

  Status Check(const Process& who) const {
    if (who.role == Process::Role::kNode) return CheckNode(scenario, NodeId(who.number));
    if (!who.kind.empty()) {
      if (!scenario.ClientsOf(who).empty()) return absl::OkStatus();
      return Refused(absl::StrCat("there is no ", who.kind, who.number, "; the last is ", who.kind,
                                  scenario.ClientsOf({who.role, 0, "", who.kind}).size()));
    }
    bool zone_exists = std::ranges::count(scenario.zones, who.zone, &Zone::name) > 0;
    if (who.role == Process::Role::kZone && !zone_exists) {
      return Refused("there is no zone " + Quoted(who.zone) +
                     "; define zones with a line such as 'zones a 1, b 2, c 3'");
    }
    uint32_t clients = scenario.CountClients();
    if (who.role != Process::Role::kClient || who.number <= clients) return absl::OkStatus();
    return Refused(absl::StrCat(
        "there is no client ", who.number, "; there are ", scenario.write.writers, " writers and ",
        scenario.readers, " readers",
        !scenario.HasWorkloads() ? "" : absl::StrCat(", and ", clients, " clients in all")));
  }
};

Status CheckTime(const Scenario& scenario, const When& when) {
  const auto* at = std::get_if<At>(&when);
  const auto* every = std::get_if<Every>(&when);
  Duration first = at != nullptr ? at->time : every != nullptr ? every->period : Duration(0);
  if (first < scenario.end) return absl::OkStatus();
  return Refused(
      absl::StrCat("at ", Text(first), " the run is over: it ends at ", Text(scenario.end)));
}

// `name` is none of `names`, of which there must be one.
Status Unknown(const std::string& what, const std::string& name, std::vector<std::string> names) {
  std::string why = "there is no " + what + " " + Quoted(name);
  std::vector<std::string> near = NearWords(name, names);
  if (!near.empty()) return Refused(why + "; did you mean " + absl::StrJoin(near, " or ") + "?");
  return Refused(names.empty() ? why : why + "; there are: " + absl::StrJoin(names, ", "));
}

struct ExpectationChecker {
  const Scenario& scenario;

  Status operator()(const PauseBelow& e) const {
    if (!e.scope.operation && scenario.write.writers == 0 && scenario.readers > 0)
      return Refused("this expectation needs a line such as 'write 2 writers'");
    return Check(e.scope);
  }
  Status operator()(const RateAtLeast& e) const { return Check(e.scope); }
  Status operator()(const GoodputAtLeast& e) const {
    Status possible = NeedsWriters(scenario);
    return possible.ok() ? Check(e.scope) : possible;
  }
  Status operator()(const NoFailures&) const { return NeedsWriters(scenario); }
  Status operator()(const CostAtMost& e) const {
    return e.what == CostAtMost::What::kResent ? NeedsWriters(scenario) : absl::OkStatus();
  }
  Status operator()(const LatencyBelow& e) const { return Check(e.scope); }
  Status Check(const Scope& scope) const {
    // By Operation.
    const std::array<std::pair<bool, const char*>, kOperations.size()> needs = {
        {{scenario.target != Target::kMachine, "target log"},
         {scenario.target == Target::kMachine, "target machine"},
         {scenario.read_percent != Decimal(), "mix 90 % reads"},
         {scenario.readers > 0, "read 1 reader"},
         {scenario.Has<Swap>(), "1s swap to raft"},
         {scenario.Has<Trim>(), "1s trim"}}};
    const auto [present, line] =
        needs.at(static_cast<size_t>(scope.operation.value_or(WritesOf(scenario.target))));
    if (!present) return Refused("this expectation needs a line such as " + Quoted(line));
    if (scope.kind.empty()) return FindPhase(scope.phase);
    if (scope.operation >= Operation::kSwap)
      return Refused("swaps and trims have no figures by loglet type; name a phase instead");
    return (*this)(IsOpen{scope.kind});
  }
  Status FindPhase(const std::string& name) const {
    std::vector<std::string> phases;
    for (const TimedEvent& event : scenario.events) {
      if (const auto* phase = std::get_if<Phase>(&event.event)) phases.push_back(phase->name);
    }
    return name.empty() ? absl::OkStatus() : Find("phase", name, phases);
  }

  Status operator()(const IsOpen& e) const {
    std::vector<std::string> kinds = {scenario.log.kind};
    for (const TimedEvent& event : scenario.events) {
      const auto* swap = std::get_if<Swap>(&event.event);
      if (swap != nullptr) kinds.insert(kinds.end(), swap->kinds.begin(), swap->kinds.end());
    }
    if (std::ranges::count(kinds, kAnyKind) > 0) return absl::OkStatus();
    return Find("segment of type", e.kind, kinds);
  }

  Status operator()(const CountAtLeast& e) const {
    // The log may be swapped by itself too.
    if (e.event == "swap") return absl::OkStatus();
    auto counts = [&](const TimedEvent& event) {
      return Print(event.event).starts_with(e.event + " ");
    };
    if (std::any_of(scenario.events.begin(), scenario.events.end(), counts)) {
      return absl::OkStatus();
    }
    return Refused("no line has the event " + Quoted(e.event));
  }

  template <typename Other>
  Status operator()(const Other&) const {
    return absl::OkStatus();
  }

  static Status Find(const std::string& what, const std::string& name,
                     std::vector<std::string> names) {
    if (std::find(names.begin(), names.end(), name) != names.end()) return absl::OkStatus();
    std::sort(names.begin(), names.end());
    names.erase(std::unique(names.begin(), names.end()), names.end());
    return Unknown(what, name, std::move(names));
  }
};

Status CheckTarget(const Scenario& scenario) {
  constexpr uint64_t kLargestCommand = 512 << 10;
  if (scenario.target == Target::kLog) return absl::OkStatus();
  if (scenario.logs > 1) return Refused("this target works on one log; remove the line 'logs'");
  if (scenario.target == Target::kMachine && scenario.write.bytes.most > kLargestCommand)
    return Refused("a command can have up to 512 KiB; use a smaller size in the line 'write'");
  for (const TimedEvent& each : scenario.events) {
    const auto* admin = std::get_if<Admin>(&each.event);
    const bool drops_records = std::holds_alternative<Trim>(each.event) ||
                               (admin != nullptr && admin->verb == Admin::Verb::kRecreate);
    if (drops_records)
      return Refused("this target needs all records; remove " + Quoted(Print(each)));
    const bool calm =
        std::holds_alternative<Load>(each.event) || std::holds_alternative<Phase>(each.event);
    if (scenario.target == Target::kLoglet && !calm)
      return Refused("a bare loglet cannot be swapped or fail over; remove " + Quoted(Print(each)));
  }
  return NeedsWriters(scenario);
}

}  // namespace

Status CheckWords(const Vocabulary& known, const Run& run) {
  return known.workloads.empty() ? absl::OkStatus()
                                 : ExpectationChecker::Find("workload", run.name, known.workloads);
}

Status CheckWords(const Vocabulary& known, const Log& log) {
  return known.kinds.empty() || log.kind == kAnyKind
             ? absl::OkStatus()
             : ExpectationChecker::Find("kind", log.kind, known.kinds);
}

Status CheckWords(const Vocabulary& known, const TimedEvent& event) {
  const auto* when = std::get_if<WhenReaches>(&event.when);
  if (when != nullptr && !known.messages.empty()) {
    Status message = ExpectationChecker::Find("message", when->message, known.messages);
    VLOG_RETURN_IF_ERROR(message);
  }
  const auto* swap = std::get_if<Swap>(&event.event);
  for (size_t i = 0; swap != nullptr && !known.kinds.empty() && i < swap->kinds.size(); ++i) {
    Status kind = CheckWords(known, Log{swap->kinds[i], {}});
    VLOG_RETURN_IF_ERROR(kind);
  }
  return absl::OkStatus();
}

Status CheckEvent(const Scenario& scenario, const TimedEvent& event) {
  Status time = CheckTime(scenario, event.when);
  VLOG_RETURN_IF_ERROR(time);
  if (const auto* when = std::get_if<WhenReaches>(&event.when)) {
    Status node = CheckNode(scenario, when->node);
    VLOG_RETURN_IF_ERROR(node);
  }
  return std::visit(NamesChecker{scenario}, event.event);
}

Status CheckSetting(const Scenario& scenario, std::string_view setting) {
  if (setting == "warmup") return CheckTime(scenario, At{scenario.warmup});
  if (setting == "mix") return NeedsWriters(scenario);
  if (setting == "target") return CheckTarget(scenario);
  if (setting == "mode") {
    if (scenario.Measures() ||
        (scenario.batch_bytes == 0 && scenario.target == Target::kLog && scenario.logs == 1))
      return absl::OkStatus();
    return Refused(
        "'batches', 'logs' and 'target' need the mode 'measuring'; remove them or this line");
  }
  if (setting == "resting") {
    return scenario.lasting > Duration(0)
               ? absl::OkStatus()
               : Refused("'resting' needs 'lasting', whose faults it keeps");
  }
  if (setting == "lasting") {
    if (!scenario.service.empty())
      return Refused("'lasting' cannot judge a service; write the faults without 'for' instead");
    if (scenario.nodes < 3) return Refused("'lasting' needs at least three nodes");
    if (scenario.target == Target::kLoglet)
      return Refused("'lasting' needs a log, because a bare loglet has no failover");
    if (!scenario.Has<Admin>() && !scenario.HarmsDisks()) return absl::OkStatus();
    return Refused(
        "'lasting' allows no lifecycle events, and only disks that are slow, full or hang");
  }
  if (setting == "clients" || setting == "readers") {
    Status known;
    for (const std::string& zone :
         setting == "clients" ? scenario.client_zones : scenario.reader_zones)
      known.Update(NamesChecker{scenario}.Check({Process::Role::kZone, 0, zone}));
    return known;
  }
  if (setting == "delay") {
    if (!scenario.zone_delay || !scenario.zones.empty()) return absl::OkStatus();
    return Refused("there are no zones; define them with a line such as 'zones a 1, b 2, c 3'");
  }
  std::set<NodeId> placed;
  for (const Zone& zone : scenario.zones) {
    Status there = CheckNodes(scenario, zone.nodes);
    VLOG_RETURN_IF_ERROR(there);
    placed.insert(zone.nodes.begin(), zone.nodes.end());
  }
  for (uint64_t node = 1; node <= scenario.nodes; ++node) {
    if (!placed.contains(NodeId(node)))
      return Refused(absl::StrCat("node ", node, " is in no zone"));
  }
  return absl::OkStatus();
}

Status CheckSize(const Scenario& scenario) {
  constexpr double kMostEvents = 1e6;
  constexpr uint64_t kMostOutstandingBytes = 1 << 30;
  double seconds = std::chrono::duration<double>(scenario.end).count();
  double events = 0;
  const auto* window = std::get_if<Outstanding>(&scenario.write.load);
  for (const TimedEvent& each : scenario.events) {
    const auto* load = std::get_if<Load>(&each.event);
    const auto* later = load == nullptr ? nullptr : std::get_if<Outstanding>(&load->load);
    if (later != nullptr && (window == nullptr || later->records > window->records)) window = later;
    if (const auto* every = std::get_if<Every>(&each.when))
      events += static_cast<double>(scenario.end / every->period);
    if (const auto* some = std::get_if<Sometimes>(&each.when))
      events += some->a_second.value() * seconds;
  }
  if (events > kMostEvents) {
    return Refused(
        "more than a million events are due; shorten the run, or repeat them less often");
  }

  if (window != nullptr && window->records * scenario.write.bytes.most > kMostOutstandingBytes) {
    return Refused("more than 1 GiB of records would be outstanding; use fewer or smaller ones");
  }
  return absl::OkStatus();
}

Status CheckLog(const Scenario& scenario) {
  Scenario at_start;
  at_start.nodes = scenario.nodes;
  return CheckPlace(at_start, scenario.log.place);
}

Status CheckExpectation(const Scenario& scenario, const Expectation& expectation) {
  return std::visit(ExpectationChecker{scenario}, expectation);
}

}  // namespace vlog::scenario

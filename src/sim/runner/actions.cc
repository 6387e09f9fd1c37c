#include "sim/runner/actions.h"

#include <absl/cleanup/cleanup.h>
#include <algorithm>
#include <utility>

namespace vlog::testing {
namespace {

using Role = scenario::Process::Role;

// None: until all is healed.
Faults::Lasts LastsOf(const scenario::Event& event) {
  return std::visit(
      [](const auto& each) -> Faults::Lasts {
        if constexpr (requires { each.lasts; }) {
          if (each.lasts) return each.lasts->least;
        }
        return std::nullopt;
      },
      event);
}

}  // namespace

struct Actions::Doing {
  Actions& self;
  Faults::Lasts lasts;

  Instant end() const { return lasts ? self.nodes_.world.now() + *lasts : Instant::Max(); }
  Status operator()(const scenario::Swap& swap) const {
    self.operators_.Swap(swap, self.seen_.Time(scenario::Operation::kSwap));
    self.NoteRaces(swap);
    return absl::OkStatus();
  }
  Status operator()(const scenario::Kill& kill) const {
    return self.ForEach(kill.who,
                        [&](const auto& who) { return self.Kill(who, kill.power, lasts); });
  }
  Status operator()(const scenario::Pause& pause) const {
    const Status paused =
        self.ForEach(pause.who, [&](const auto& who) { return self.Pause(who, lasts); });
    if (paused.ok() && pause.who.role != Role::kClient) self.Tell("paused node");
    return paused;
  }
  Status operator()(const scenario::Cut& cut) const { return self.Cut(cut, lasts); }
  Status operator()(const scenario::Lose& lose) const {
    return self.faults_.Lose(lose.percent.value() / 100, lasts, lose.node);
  }
  Status operator()(const scenario::Disk& disk) const {
    if (!disk.who) return self.faults_.Break(disk, lasts);
    return self.ForEach(*disk.who, [&](const scenario::Process& who) {
      if (who.role == Role::kClient)
        return absl::FailedPreconditionError("a client leads the log, and it has no disk");
      const StatusOr<uint64_t> node = self.faults_.NumberOf(who);
      if (!node.ok()) return node.status();
      return self.faults_.Break({NodeId(*node), disk.state, disk.lasts, disk.by}, lasts);
    });
  }
  Status operator()(const scenario::Clock& clock) const {
    scenario::Process who = clock.who.value_or(
        scenario::Process{Role::kNode, static_cast<uint32_t>(clock.node.value())});
    return self.ForEach(who, [&](const auto& each) { return self.ChangeClock(each, clock); });
  }
  Status operator()(const scenario::Load& load) const {
    self.clients_.SetLoad(load);
    return absl::OkStatus();
  }
  Status operator()(const scenario::Throttle& throttle) const {
    env::SimFabric& fabric = self.nodes_.fabric;
    const uint64_t usual = self.scenario_.link_bytes_per_second;
    if (fabric.bandwidth() != usual)
      return absl::FailedPreconditionError("the links are throttled already");
    fabric.SetBandwidth(throttle.bytes_per_second);
    self.faults_.UndoAt(end(), [&fabric, usual] { fabric.SetBandwidth(usual); });
    return absl::OkStatus();
  }
  Status operator()(const scenario::Firewall& firewall) const {
    return self.ForEach(firewall.who, [&](const auto& who) {
      StatusOr<uint64_t> node = self.faults_.NumberOf(who);
      if (!node.ok()) return node.status();
      self.faults_.DropConnects(*node, end());
      return absl::OkStatus();
    });
  }
  Status operator()(const scenario::Outage&) const {
    std::set<std::string>& refused = self.surroundings_.bucket().refused;
    if (!refused.insert("*").second)
      return absl::FailedPreconditionError("the object store is already down");
    self.faults_.UndoAt(end(), [&refused] { refused.clear(); });
    self.Tell("store outage");
    return absl::OkStatus();
  }
  Status operator()(const scenario::Secure&) const {
    if (!self.surroundings_.RequireCertificates(self.members_))
      return absl::FailedPreconditionError("certificates are already required");
    for (uint32_t number = 1; number <= self.scenario_.CountClients(); ++number) {
      bool plain = self.nodes_.fabric.CertificateOf(self.clients_.HostOf(number)) == nullptr;
      if (plain && self.clients_.Kill(number)) self.clients_.Start(number);
    }
    self.Tell("certificates required");
    return absl::OkStatus();
  }
  Status operator()(const scenario::Slow& slow) const {
    return self.ForEach(slow.who, [&](const auto& who) {
      return self.Slow({who, slow.to, slow.by, slow.lasts}, lasts);
    });
  }
  Status operator()(const scenario::Admin& admin) const { return self.lifecycle_.Do(admin, lasts); }
  Status operator()(const scenario::Restart& restart) const {
    if (!restart.who) return self.faults_.Restart(restart);
    return self.ForEach(*restart.who, [&](const scenario::Process& each) {
      if (!restart.version && !self.clients_.IsUp(each.number))
        return absl::FailedPreconditionError("the process is down");
      self.clients_.Restart(each.number, restart.version);
      self.Tell("restarted process");
      return absl::OkStatus();
    });
  }
  Status operator()(const scenario::Trim&) const {
    if (!self.clients_.Trim())
      return absl::FailedPreconditionError("no client is running to trim the log");
    self.Tell("trim");
    return absl::OkStatus();
  }
  Status operator()(const scenario::Heal&) const {
    self.faults_.Heal();
    return absl::OkStatus();
  }
  Status operator()(const scenario::Phase&) const { return absl::OkStatus(); }
  Status operator()(const scenario::End&) const { return absl::OkStatus(); }
};

Status Actions::Do(scenario::Event* event, uint64_t pick) {
  Status resolved = ResolveRoles(event, pick);
  VLOG_RETURN_IF_ERROR(resolved);
  return std::visit(Doing{*this, LastsOf(*event)}, *event);
}

// Puts a node or a client in the place of a role that chance or the log decides.
Status Actions::Resolve(scenario::Process* who, uint64_t pick) const {
  if (!who->kind.empty() && who->number == 0)
    who->number = 1 + static_cast<uint32_t>(pick % scenario_.ClientsOf(*who).size());
  if (who->role == Role::kClient && who->number == 0) {
    if (scenario_.CountClients() == 0)
      return absl::FailedPreconditionError("there is no client in the scenario for this event");
    who->number = 1 + static_cast<uint32_t>(pick % scenario_.CountClients());
  }
  std::vector<uint64_t> nodes(members_.begin(), members_.end());
  if (who->role == Role::kFollower) nodes = roles_().followers;
  std::ranges::sort(nodes);
  if (who->role == Role::kAny || who->role == Role::kFollower) {
    if (nodes.empty()) return absl::FailedPreconditionError("no follower is up");
    *who = {Role::kNode, static_cast<uint32_t>(nodes[pick % nodes.size()])};
  }
  uint32_t owner = who->role == Role::kLeader ? clients_.NumberOf(roles_().owner) : 0;
  if (owner != 0) *who = {Role::kClient, owner};
  if (who->role != Role::kClient || !who->kind.empty()) return absl::OkStatus();
  if (const auto process = scenario_.ServiceProcessOf(who->number))
    *who = {Role::kClient, process->number, "", process->kind};
  return absl::OkStatus();
}

std::vector<scenario::Process> Actions::Expand(const scenario::Process& who) const {
  std::vector<scenario::Process> all;
  for (const uint32_t client : scenario_.ClientsOf(who)) all.push_back({Role::kClient, client});
  if (!who.kind.empty()) return all;
  if (who.role != Role::kZone && who.role != Role::kAll) return {who};
  for (uint64_t node : members_) {
    if (who.role == Role::kAll || scenario_.ZoneOf(NodeId(node)) == who.zone)
      all.push_back({Role::kNode, static_cast<uint32_t>(node)});
  }
  return all;
}

Status Actions::ForEach(const scenario::Process& who,
                        const std::function<Status(const scenario::Process&)>& act) const {
  Status any = absl::FailedPreconditionError("the zone has no node");
  for (const scenario::Process& each : Expand(who)) {
    Status done = act(each);
    if (!any.ok()) any = done;
  }
  return any;
}

Status Actions::Cut(scenario::Cut cut, Faults::Lasts lasts) {
  scenario::Process who = cut.who.value_or(scenario::Process());
  if (cut.who && who.role != Role::kClient) {
    for (const scenario::Process& each : Expand(who)) {
      StatusOr<uint64_t> node = faults_.NumberOf(each);
      VLOG_RETURN_IF_ERROR(node);
      cut.from.emplace_back(*node);
    }
  }
  const bool from_all = cut.to.empty();
  if (from_all) cut.to = std::vector<NodeId>(members_.begin(), members_.end());
  for (NodeId node : cut.from) std::erase(cut.to, node);
  if (cut.to.empty())
    return absl::FailedPreconditionError("no node is on the other side of the partition");
  if (cut.one_way) Tell("one-way cut");
  if (cut.with_clients) CutClientsAlong(cut, lasts);
  if (who.role != Role::kClient) return faults_.Cut(cut, lasts);
  for (const scenario::Process& each : Expand(who)) CutClient(each.number, cut, from_all, lasts);
  return absl::OkStatus();
}

void Actions::CutClientsAlong(const scenario::Cut& cut, Faults::Lasts lasts) {
  const auto inside = [&](uint32_t client) {
    return scenario_.ZoneOfClient(client) == cut.who->zone;
  };
  for (uint32_t client = 1; client <= scenario_.CountClients(); ++client) {
    std::vector<std::string> others;
    for (const NodeId node : inside(client) ? cut.to : cut.from)
      others.push_back(NodeWorld::Host(node.value()));
    // Only the processes of a service speak to each other, and they are the last clients.
    const bool speaks = inside(client) && scenario_.ServiceProcessOf(client);
    for (uint32_t other = scenario_.CountClients(); speaks && scenario_.ServiceProcessOf(other);
         --other) {
      if (!inside(other)) others.push_back(clients_.HostOf(other));
    }
    faults_.CutClient(clients_.HostOf(client), others, cut, lasts);
  }
}

void Actions::CutClient(uint32_t number, const scenario::Cut& cut, bool from_all,
                        Faults::Lasts lasts) {
  const std::string host = clients_.HostOf(number);
  std::vector<std::string> others;
  others.reserve(cut.to.size());
  for (const NodeId node : cut.to) others.push_back(NodeWorld::Host(node.value()));
  for (const scenario::ServiceProcess& each : scenario_.ServiceProcesses()) {
    if (from_all && each.node == 0 && each.name() != host) others.push_back(each.name());
  }
  faults_.CutClient(host, others, cut, lasts);
}

Status Actions::Pause(const scenario::Process& who, Faults::Lasts lasts) {
  if (who.role == Role::kClient) return PauseClient(who.number, lasts);
  const StatusOr<uint64_t> node = faults_.NumberOf(who);
  const Status paused = faults_.Pause(who, lasts);
  VLOG_RETURN_IF_ERROR(paused);
  for (const env::LifeId life : clients_.LivesOn(*node)) faults_.Freeze(life, lasts);
  return absl::OkStatus();
}

Status Actions::ChangeClock(const scenario::Process& who, const scenario::Clock& clock) {
  if (who.role != Role::kClient) return faults_.ChangeClock(who, clock);
  if (clock.percent) {
    if (!clients_.SetClockRate(who.number, *clock.percent))
      return absl::FailedPreconditionError("the clock of a writer or reader keeps its rate");
    faults_.UndoAtHealing(
        [&clients = clients_, number = who.number] { clients.SetClockRate(number, 0); });
    Tell("clock rate");
    return absl::OkStatus();
  }
  if (!clients_.IsUp(who.number)) return absl::FailedPreconditionError("the client is down");
  clients_.MoveClock(who.number, clock.by);
  Tell("client clock jump");
  return absl::OkStatus();
}

Status Actions::ResolveRoles(scenario::Event* event, uint64_t pick) const {
  Status resolved = std::visit(
      [&](auto& each) {
        using Each = std::decay_t<decltype(each)>;
        if constexpr (std::is_same_v<Each, scenario::Cut>) {
          if (each.from.empty() && !each.who) each.who = {Role::kAny};
          if (each.who) return Resolve(&*each.who, pick);
        } else if constexpr (std::is_same_v<Each, scenario::Clock> ||
                             std::is_same_v<Each, scenario::Disk> ||
                             std::is_same_v<Each, scenario::Restart>) {
          if (each.who) return Resolve(&*each.who, pick);
        } else if constexpr (requires { each.who; }) {
          // No procedure is about a client.
          bool keeps = std::is_same_v<Each, scenario::Admin> && each.who.role == Role::kLeader;
          if (!keeps) return Resolve(&each.who, pick);
        }
        return absl::OkStatus();
      },
      *event);
  VLOG_RETURN_IF_ERROR(resolved);
  auto* cut = std::get_if<scenario::Cut>(event);
  if (cut != nullptr && cut->who && cut->who->role == Role::kNode) {
    NodeId node(cut->who->number);
    cut->who.reset();
    cut->from = {node};
    if (cut->to.empty()) cut->to = std::vector<NodeId>(members_.begin(), members_.end());
    std::erase(cut->to, node);
    if (cut->to.empty())
      return absl::FailedPreconditionError("no node is on the other side of the partition");
  }
  return absl::OkStatus();
}

Status Actions::Slow(const scenario::Slow& slow, Faults::Lasts lasts) {
  if (slow.who.role == scenario::Process::Role::kClient) {
    faults_.Slow(clients_.HostOf(slow.who.number), slow.to, slow.by.least, lasts);
    return absl::OkStatus();
  }
  StatusOr<uint64_t> node = faults_.NumberOf(slow.who);
  if (node.ok()) faults_.Slow(NodeWorld::Host(*node), slow.to, slow.by.least, lasts);
  return node.status();
}

Status Actions::Kill(const scenario::Process& who, bool power, Faults::Lasts lasts) {
  nodes_.fabric.SetCrashNews(power ? env::CrashNews::kSilent : env::CrashNews::kReset);
  absl::Cleanup at_random = [this] { nodes_.fabric.SetCrashNews(env::CrashNews::kRandom); };
  if (who.role == Role::kClient) return KillClient(who.number, lasts);
  if (who.role == Role::kOperator) {
    bool swaps = operators_.swapping() > 0;
    if (!operators_.Kill())
      return absl::FailedPreconditionError("there is no operator process to kill");
    if (swaps) Tell("a swapper died");
    return absl::OkStatus();
  }
  Status killed = faults_.Kill(who, power, lasts);
  if (killed.ok()) Tell(power ? "power loss" : "killed process");
  return killed;
}

Status Actions::KillClient(uint32_t number, Faults::Lasts lasts) {
  if (!clients_.Kill(number)) return absl::FailedPreconditionError("the client is already down");
  Tell("killed client");
  Instant back = lasts ? nodes_.world.now() + *lasts : Instant::Max();
  faults_.UndoAt(back, [&clients = clients_, number] {
    if (!clients.IsUp(number)) clients.Start(number);
  });
  return absl::OkStatus();
}

Status Actions::PauseClient(uint32_t number, Faults::Lasts lasts) {
  if (!clients_.IsUp(number)) return absl::FailedPreconditionError("the client is down");
  Tell("a client takes nothing");
  faults_.Freeze(clients_.LifeOf(number), lasts);
  return absl::OkStatus();
}

// What makes a race out of a swap, and is no event itself.
void Actions::NoteRaces(const scenario::Swap& swap) {
  const auto& segments = seen_.segments();
  if (!segments.empty() && segments.rbegin()->second.segment.made.kind != swap.kinds.front()) {
    Tell("swap to another type");
  }
  if (operators_.swapping() > 1) Tell("competing swaps");
  if (seen_.HasOpenAppends()) Tell("appends open at a swap");
  for (uint64_t node : members_) {
    if (!nodes_.IsUp(node)) return Tell("swap without one node");
  }
}

}  // namespace vlog::testing

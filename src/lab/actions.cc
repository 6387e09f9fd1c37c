#include "lab/actions.h"

#include <utility>

namespace vlog::testing {
namespace {

constexpr double kPowerLoss = 0.7;  // else only the process dies

// None: until all is healed.
Faults::Lasts DrawLasts(scenario::Event* event, env::RandomStream& random) {
  std::optional<scenario::Span>* lasts = std::visit(
      [](auto& each) -> std::optional<scenario::Span>* {
        if constexpr (requires { each.lasts; }) return &each.lasts;
        return nullptr;
      },
      *event);
  if (lasts == nullptr || !lasts->has_value()) return std::nullopt;
  scenario::Span& span = **lasts;
  Duration drawn = span.least + env::DrawUpTo(random, span.most - span.least);
  span = {drawn, drawn};
  return drawn;
}

}  // namespace

struct Actions::Doing {
  Actions& self;
  Faults::Lasts lasts;

  Status operator()(const scenario::Swap& swap) const {
    self.operators_.Swap(swap);
    self.NoteRaces(swap);
    return absl::OkStatus();
  }
  Status operator()(const scenario::Kill& kill) const { return self.Kill(kill.who, lasts); }
  Status operator()(const scenario::Pause& pause) const {
    if (pause.who.role == scenario::Process::Role::kClient)
      return self.PauseClient(pause.who.number, lasts);
    Status paused = self.faults_.Pause(pause.who, lasts);
    if (paused.ok()) self.Tell("paused node");
    return paused;
  }
  Status operator()(const scenario::Cut& cut) const {
    if (cut.from.empty()) return absl::FailedPreconditionError("there is only one node");
    if (cut.one_way) self.Tell("one-way cut");
    return self.faults_.Cut(cut, lasts);
  }
  Status operator()(const scenario::Lose& lose) const {
    return self.faults_.Lose(lose.percent.value() / 100, lasts);
  }
  Status operator()(const scenario::Disk& disk) const { return self.faults_.Break(disk, lasts); }
  Status operator()(const scenario::Clock& clock) const { return self.faults_.JumpClock(clock); }
  Status operator()(const scenario::Slow& slow) const { return self.Slow(slow, lasts); }
  Status operator()(const scenario::Admin& admin) const { return self.lifecycle_.Do(admin, lasts); }
  Status operator()(const scenario::Restart& restart) const {
    return self.faults_.Restart(restart);
  }
  Status operator()(const scenario::Trim&) const {
    if (!self.clients_.Trim()) return absl::FailedPreconditionError("no client works");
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

Status Actions::Do(scenario::Event* event, env::RandomStream& random) {
  Faults::Lasts lasts = DrawLasts(event, random);
  DrawChoices(event, random);
  return std::visit(Doing{*this, lasts}, *event);
}

void Actions::DrawChoices(scenario::Event* event, env::RandomStream& random) const {
  using Role = scenario::Process::Role;
  auto any = [&] {
    return *std::next(members_.begin(), static_cast<ptrdiff_t>(random.Below(members_.size())));
  };
  std::visit(
      [&](auto& each) {
        if constexpr (requires { each.who; }) {
          if (each.who.role == Role::kAny) each.who = {Role::kNode, static_cast<uint32_t>(any())};
        }
      },
      *event);
  auto* cut = std::get_if<scenario::Cut>(event);
  if (cut != nullptr && cut->from.empty() && members_.size() > 1) {
    cut->from.emplace_back(any());
    for (uint64_t node : members_) {
      if (NodeId(node) != cut->from.front()) cut->to.emplace_back(node);
    }
  }
  if (auto* slow = std::get_if<scenario::Slow>(event)) {
    slow->by.most = slow->by.least += env::DrawUpTo(random, slow->by.most - slow->by.least);
  }
  if (auto* admin = std::get_if<scenario::Admin>(event)) {
    auto& [least, most] = admin->replicas;
    most = least += static_cast<uint32_t>(random.Below(most - least + 1));
  }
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

Status Actions::Kill(const scenario::Process& who, Faults::Lasts lasts) {
  using Role = scenario::Process::Role;
  if (who.role == Role::kClient) return KillClient(who.number, lasts);
  if (who.role == Role::kOperator) {
    bool swaps = operators_.swapping() > 0;
    if (!operators_.Kill()) return absl::FailedPreconditionError("there is no operator");
    if (swaps) Tell("a swapper died");
    return absl::OkStatus();
  }
  bool power = nodes_.world.Stream("faults").Chance(kPowerLoss);
  Status killed = faults_.Kill(who, power, lasts);
  if (killed.ok()) Tell(power ? "power loss" : "killed process");
  return killed;
}

Status Actions::KillClient(uint32_t number, Faults::Lasts lasts) {
  if (!clients_.Kill(number)) return absl::FailedPreconditionError("it is down already");
  Tell("killed client");
  Instant back = lasts ? nodes_.world.now() + *lasts : Instant::Max();
  faults_.UndoAt(back, [&clients = clients_, number] {
    if (!clients.IsUp(number)) clients.Start(number);
  });
  return absl::OkStatus();
}

Status Actions::PauseClient(uint32_t number, Faults::Lasts lasts) {
  if (!clients_.IsUp(number)) return absl::FailedPreconditionError("it is down");
  Tell("a client takes nothing");
  faults_.Freeze(clients_.LifeOf(number), lasts);
  return absl::OkStatus();
}

// What makes a race out of a swap, and is no event itself.
void Actions::NoteRaces(const scenario::Swap& swap) {
  const auto& segments = seen_.segments();
  if (!segments.empty() && segments.rbegin()->second.segment.made.kind != swap.kinds.front()) {
    Tell("swap to another kind");
  }
  if (operators_.swapping() > 1) Tell("competing swaps");
  if (seen_.HasOpenAppends()) Tell("appends open at a swap");
  for (uint64_t node : members_) {
    if (!nodes_.IsUp(node)) return Tell("swap without one node");
  }
}

}  // namespace vlog::testing

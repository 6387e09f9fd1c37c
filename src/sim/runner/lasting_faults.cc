#include "sim/runner/lasting_faults.h"

#include "loglets/quorums.h"

namespace vlog::testing {

LastingFaults::LastingFaults(const scenario::Scenario& scenario, uint64_t leader,
                             env::RandomStream& random, bool largest) {
  const bool slow = scenario.lasting_disk > Duration(0);
  const uint64_t most = (scenario.nodes - 1) / 2;
  const uint64_t count = slow && largest ? most : 1 + random.Below(most);
  if (leader != 0 && random.Chance(0.3)) minority_.emplace(leader);
  while (minority_.size() < count) minority_.emplace(1 + random.Below(scenario.nodes));
  for (uint64_t node = 1; node <= scenario.nodes; ++node) {
    if (!minority_.contains(NodeId(node))) majority_.emplace_back(node);
  }
  for (const NodeId node : minority_) {
    Draw(node, random);
    if (random.Chance(0.3)) Draw(node, random);
  }
  if (slow) {
    events_.emplace_back(
        scenario::Disk{majority_[random.Below(majority_.size())],
                       scenario::Disk::State::kSlow,
                       {},
                       scenario::Span{scenario.lasting_disk, scenario.lasting_disk}});
  }
  for (const scenario::Event& event : events_) {
    const auto* disk = std::get_if<scenario::Disk>(&event);
    if (disk != nullptr && disk->state == scenario::Disk::State::kFull &&
        scenario.resting > Duration(0) && random.Chance(0.5))
      room_[disk->node] = uint64_t{1} << (20 + random.Below(6));
  }
}

bool LastingFaults::IsReachable(NodeId node) const {
  const auto testifies = [this](NodeId other) {
    return !unreadable_.contains(other) && !alone_.contains(other);
  };
  return !unreadable_.contains(node) &&
         (!alone_.contains(node) || std::ranges::any_of(minority_, testifies));
}

std::vector<scenario::Event> LastingFaults::Worsen() {
  std::vector<scenario::Event> kills;
  for (const NodeId node : minority_) {
    const scenario::Process who{scenario::Process::Role::kNode,
                                static_cast<uint32_t>(node.value())};
    if (unreadable_.insert(node).second) kills.emplace_back(scenario::Kill{who, {}});
  }
  return kills;
}

// Clients reach every node that is up, because no log moves for the sake of a client.
void LastingFaults::Draw(NodeId node, env::RandomStream& random) {
  using scenario::Cut;
  using scenario::Disk;
  using scenario::Process;
  enum Fault { kDown, kPause, kHang, kSlowDisk, kSlowLink, kFull, kAlone, kLinks, kAll };
  const Process who{Process::Role::kNode, static_cast<uint32_t>(node.value())};
  const Duration delay = std::chrono::milliseconds(25 << random.Below(5));
  const uint64_t fault = random.Below(kAll);
  if (fault <= kHang) unreadable_.insert(node);
  if (fault == kAlone) alone_.insert(node);
  if (fault == kDown) events_.emplace_back(scenario::Kill{who, {}, random.Chance(0.5)});
  if (fault == kPause) events_.emplace_back(scenario::Pause{who, {}});
  if (fault == kHang) events_.emplace_back(Disk{node, Disk::State::kHangs, {}});
  if (fault == kFull) events_.emplace_back(Disk{node, Disk::State::kFull, {}});
  if (fault == kSlowDisk)
    events_.emplace_back(Disk{node, Disk::State::kSlow, {}, scenario::Span{delay, delay}});
  if (fault == kSlowLink) events_.emplace_back(scenario::Slow{who, {}, {delay, delay}, {}});
  if (fault == kAlone) events_.emplace_back(Cut{{node}, majority_, false, {}});
  for (uint64_t links = fault == kLinks ? 1 + random.Below(3) : 0; links > 0; --links) {
    Cut cut{{node}, {majority_[random.Below(majority_.size())]}, random.Chance(0.4), {}};
    cut.refuses = random.Chance(0.2);
    if (random.Chance(0.5)) std::swap(cut.from, cut.to);
    events_.emplace_back(std::move(cut));
  }
}

bool LastingFaults::Spares(const loglets::Needs& needs, bool open) const {
  return std::ranges::all_of(needs.groups(), [&](const loglets::Needs& group) {
    // A type without quorums needs all of its nodes.
    const bool replicated = !group.some_of.empty();
    size_t healed = 0;
    size_t unreadable = 0;
    std::vector<NodeId> sealers;
    for (const loglets::NodeLife& life : replicated ? group.some_of : group.all_of) {
      healed += std::ranges::count(majority_, life.node);
      unreadable += unreadable_.count(life.node);
      if (!unreadable_.contains(life.node) && !alone_.contains(life.node))
        sealers.push_back(life.node);
    }
    if (!replicated) return healed == group.all_of.size();
    if (open && majority_.size() < group.promised()) return false;
    // Of three or more replicas, one that has crashed cannot seal alone.
    if (open && group.some_of.size() >= 3 && sealers.size() == 1 && restarted_.contains(sealers[0]))
      return false;
    const size_t to_seal = ReplicasNeeded(group, loglets::Operation::kSeal);
    return unreadable < group.acknowledging() &&
           (!open || healed >= (to_seal > 0 ? to_seal : group.least));
  });
}

}  // namespace vlog::testing

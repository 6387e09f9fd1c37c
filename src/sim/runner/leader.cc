#include "sim/runner/leader.h"

#include "sim/world/lab_client.h"

namespace vlog::testing {

namespace {

uint64_t AskForLeader(NodeWorld& nodes, const std::set<uint64_t>& members, const std::string& log,
                      const virtuallog::Segment& segment) {
  LogletId id{log, segment.index, segment.made.id};
  std::vector<uint64_t> leaders;
  std::vector<uint64_t> homes;
  for (uint64_t number : members) {
    server::Node* node = nodes.IsUp(number) ? nodes.node(number) : nullptr;
    if (node == nullptr) continue;
    server::NodeStatus status = node->status();
    for (const server::LogletStatus& each : status.loglets) {
      if (each.loglet.id != id) continue;
      homes.push_back(number);
      if (each.loglet.role == "leader") leaders.push_back(number);
    }
  }
  const std::vector<uint64_t>& found = leaders.empty() ? homes : leaders;
  return found.size() == 1 ? found.front() : 0;
}

}  // namespace

RoleFinder::RoleFinder(NodeWorld& nodes, const std::set<uint64_t>& members,
                       const NodeWorld::ClientKinds& kinds)
    : nodes_(nodes),
      members_(members),
      image_(nodes.world),
      env_(nodes.world, image_, "observer", &nodes.fabric),
      peers_(env_, rpc::Identity(), nullptr, rpc::PeersOptions()) {
  kinds(env_, peers_, {}, nullptr, &factory_);
}

loglets::Needs RoleFinder::NeedsOf(const virtuallog::Segment& segment) const {
  StatusOr<loglets::LogletKind*> kind = factory_.KindOf(segment.made);
  return kind.ok() ? (*kind)->NeedsOf(segment.made.params) : loglets::Needs();
}

Roles RoleFinder::Find(const std::string& log, const virtuallog::Segment& segment) const {
  const loglets::Needs needs = NeedsOf(segment);
  Roles roles;
  roles.owner = needs.owner;
  if (!needs.all_of.empty()) roles.leader = needs.all_of.front().node.value();
  if (needs.all_of.empty() && roles.owner.empty())
    roles.leader = AskForLeader(nodes_, members_, log, segment);
  for (const loglets::NodeLife& life : needs.some_of) {
    uint64_t node = life.node.value();
    if (node != roles.leader && nodes_.IsUp(node)) roles.followers.push_back(node);
  }
  return roles;
}

}  // namespace vlog::testing

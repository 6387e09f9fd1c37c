// Plans for a node that leaves the cluster permanently.
#include "client/membership_plan.h"
#include "client/plan_parts.h"

namespace vlog::client {
namespace {

// Calls `visit` for each segment that names the node as one of its replicas; 0: for all.
template <typename Visit>
void ForSegmentsOn(const ClusterView& view, NodeId node, const Visit& visit) {
  for (const LogView& log : view.logs) {
    for (const SegmentView& segment : log.segments) {
      if (node == NodeId() || Contains(NodesWithCopies(segment.needs), node)) visit(log, segment);
    }
  }
}

// As the node itself says, or else as its peers last saw it.
std::vector<Replica> DisksOf(const ClusterView& view, NodeId node) {
  std::vector<Replica> disks;
  auto take = [&disks, node](DiskId disk) {
    if (disk != DiskId() && !Contains(disks, Replica{node, disk})) disks.push_back({node, disk});
  };
  take(view.DiskOf(node));
  for (const auto& [number, other] : view.nodes) {
    for (const server::PeerStatus& peer : other.status.peers) {
      if (peer.node == node) take(peer.disk);
    }
  }
  return disks;
}

bool WasRemoved(const ClusterView& view, NodeId node) {
  return Contains(view.directory.retired, metastore::RemovalOf(node)) &&
         !Contains(NodesOf(view.voters.acceptors), node) && !Contains(view.InService(), node);
}

}  // namespace

MembershipPlan PlanDrainToRemove(const ClusterView& view, NodeId node, bool allow_fewer_copies) {
  if (WasRemoved(view, node)) return MembershipPlan();
  MembershipPlan plan = PlanDrainAllowing(view, node, allow_fewer_copies);
  std::vector<NodeId> others = view.InService();
  // A node in service may be the spare that another removal counts on.
  const bool in_service = std::erase(others, node) > 0;
  const LogView* told = nullptr;
  ForSegmentsOn(
      view, in_service ? NodeId() : node, [&](const LogView& log, const SegmentView& segment) {
        size_t copies = 0;
        for (const loglets::Needs& part : segment.needs.groups()) {
          copies = std::max(copies, NodesWithCopies(part).size());
        }
        size_t fewest = virtuallog::FewestReplicas(log.policy, allow_fewer_copies);
        if (std::min(copies, fewest) <= others.size() || std::exchange(told, &log) == &log) return;
        plan.refusals.push_back(
            absl::StrCat("log ", log.name, ": segment ", segment.index.value(), " has ", copies,
                         " replicas, but only ", others.size(),
                         " nodes would remain; add a node first, or accept fewer "
                         "replicas with --allow-fewer-copies"));
      });
  return plan;
}

MembershipPlan PlanRemove(const ClusterView& view, NodeId node, bool allow_fewer_copies) {
  MembershipPlan plan = PlanDrainToRemove(view, node, allow_fewer_copies);
  if (WasRemoved(view, node) || !plan.refusals.empty() || !plan.nothing_to_do()) return plan;
  ForSegmentsOn(view, node, [&](const LogView& log, const SegmentView& segment) {
    plan.refusals.push_back(absl::StrCat("log ", log.name, ": segment ", segment.index.value(),
                                         " still has a replica on node ", node.value()));
  });
  for (const std::string& unknown : UnknownCopies(view)) plan.refusals.push_back(unknown);
  plan.members.retire = DisksOf(view, node);
  plan.members.retire.push_back(metastore::RemovalOf(node));
  JudgeMembers(view, &plan);
  return plan;
}

}  // namespace vlog::client

// Plans for a node that leaves, and for one that comes back.
#include "client/plan_parts.h"
#include "consensus/quorum.h"

namespace vlog::client {
namespace {

using loglets::Needs;

std::vector<Replica> Without(std::vector<Replica> acceptors, NodeId node) {
  std::erase_if(acceptors, [node](const Replica& each) { return each.node == node; });
  return acceptors;
}

// Of a few voters, or copies, all are needed.
void NoteNarrow(const std::string& what, const std::vector<NodeId>& nodes, size_t needed,
                MembershipPlan* plan) {
  if (nodes.size() > needed) return;
  plan->notes.push_back(absl::StrCat(what, ": ", needed, " of ", nodes.size(),
                                     " are needed for a quorum from now on (nodes ", Listed(nodes),
                                     "), so none of them may fail"));
}

void DrainMembers(const ClusterView& view, NodeId node, MembershipPlan* plan) {
  for (const Replica& voter : view.directory.default_acceptors) {
    if (voter.node == node) plan->members.leave.push_back(voter);
  }
  if (!plan->members.leave.empty() && plan->members.leave == view.directory.default_acceptors) {
    plan->refusals.push_back(absl::StrCat(
        "node ", node.value(), " is the only node in service; 'vlog undrain' another node first"));
    return;
  }
  JudgeMembers(view, plan);
}

// Whether the other nodes in service can hold all replicas of each part without crowding a zone.
bool SpreadsWithout(const ClusterView& view, const Needs& needs, NodeId node) {
  size_t most = loglets::MostPerZone(needs.groups()[0]);
  auto fitness = [node](NodeId each) { return loglets::FitIf(each != node); };
  const std::vector<NodeId> others = loglets::ChooseNodes({view.InService(), fitness, view.Zones()},
                                                          {}, needs.groups()[0].some_of.size());
  return most == 0 || !loglets::FindCrowdedZone(view.Zones(), others, most);
}

void DrainLogs(const ClusterView& view, NodeId node, bool allow_fewer_copies,
               MembershipPlan* plan) {
  LogMover mover(view, absl::StrCat("drain of node ", node.value()), plan);
  for (const LogView& log : view.logs) {
    if (log.open_segment() == nullptr || log.open_segment()->needs.external) continue;
    const Needs& needs = log.open_segment()->needs;
    std::vector<NodeId> nodes = NodesWithCopies(needs);
    size_t quorum = needs.acknowledging();
    // What was planned before the node left would bring it back.
    bool returns = HasNode(log.planned.all_of, node) || HasNode(log.planned.some_of, node);
    loglets::NodeChoice choice = ChoiceFor(view, log);
    std::erase(choice.pool, node);
    // A node that another drain has taken out of service counts as gone too.
    auto is_gone = [&choice](NodeId each) { return !Contains(choice.pool, each); };
    const size_t count = nodes.size();
    if (std::erase_if(nodes, is_gone) > 0 || HasNode(needs.all_of, node) || returns) {
      nodes = ChooseNodes(choice, std::move(nodes), count);
      quorum = virtuallog::QuorumAfterDrain(log.policy, needs, nodes.size(), allow_fewer_copies);
      mover.Move(log, nodes, node, quorum);
      if (log.policy.strict_zones && !SpreadsWithout(view, needs, node)) {
        plan->refusals.push_back(absl::StrCat(
            "log ", log.name, " has strict zones, and would depend on one zone without node ",
            node.value(), "; add a node to its zone, or run 'vlog --log ", log.name,
            " reconfigure --zones best-effort'"));
      }
    }
    NoteNarrow("log " + log.name, nodes, std::min(quorum, needs.promised()), plan);
  }
}

// Five nodes suggest that two may fail, but existing logs keep their number of replicas.
void NoteNarrowLogs(const ClusterView& view, MembershipPlan* plan) {
  constexpr size_t kForTwoFailures = 5;
  auto narrow = [](const LogView& log) {
    const SegmentView* open = log.open_segment();
    return open != nullptr && !open->needs.external &&
           virtuallog::TargetOf(log.policy, open->needs).replicas < kForTwoFailures;
  };
  auto first = std::ranges::find_if(view.logs, narrow);
  if (view.InService().size() < kForTwoFailures || first == view.logs.end()) return;
  plan->notes.push_back(absl::StrCat(std::ranges::count_if(view.logs, narrow), " of ",
                                     view.logs.size(),
                                     " logs keep fewer than five replicas, so two failed nodes can "
                                     "stop them; raise their replication, as with 'vlog --log ",
                                     first->name, " reconfigure --replication 3/5'"));
}

void WidenLogs(const ClusterView& view, NodeId node, MembershipPlan* plan) {
  LogMover mover(view, absl::StrCat("undrain of node ", node.value()), plan);
  for (const LogView& log : view.logs) {
    if (log.open_segment() == nullptr || log.open_segment()->needs.external) continue;
    const Needs& needs = log.open_segment()->needs;
    std::vector<NodeId> nodes = NodesWithCopies(needs);
    size_t copies = nodes.size();
    if (copies == 0) {
      plan->notes.push_back("log " + log.name + ": this program cannot locate the replicas of a '" +
                            log.open_segment()->kind +
                            "' loglet, so no replica is added on the node");
      continue;
    }
    virtuallog::Target target = virtuallog::TargetOf(log.policy, needs);
    if (copies >= target.replicas || Contains(nodes, node) || NodeIsFull(view, node)) continue;
    if (copies + 1 < target.first_step) continue;  // the monitor adds several replicas at once
    if (log.policy.strict_zones) {
      plan->notes.push_back("log " + log.name + " has strict zones: the nodes add its replicas " +
                            "once they can be spread over the zones");
      continue;
    }
    nodes.push_back(node);
    mover.Move(log, std::move(nodes), NodeId());
  }
}

}  // namespace

MembershipPlan PlanDrain(const ClusterView& view, NodeId node) {
  return PlanDrainAllowing(view, node, /*allow_fewer_copies=*/false);
}

MembershipPlan PlanDrainAllowing(const ClusterView& view, NodeId node, bool allow_fewer_copies) {
  MembershipPlan plan;
  // A node that nobody knows the address of may still be counted on.
  bool counted = Contains(NodesOf(view.voters.acceptors), node);
  std::string unknown = WhyUnknown(view, node);
  if (!unknown.empty() && !counted) {
    plan.refusals.push_back(unknown);
    return plan;
  }
  DrainMembers(view, node, &plan);
  if (view.InService() == std::vector<NodeId>{node} && !plan.refusals.empty()) return plan;
  const std::vector<Replica> staying = Without(view.directory.default_acceptors, node);
  auto next = [&staying, nodes = NodesOf(staying)](const std::vector<Replica>& acceptors) {
    auto stays = [&nodes](const Replica& each) { return Contains(nodes, each.node); };
    return std::ranges::all_of(acceptors, stays) ? acceptors : staying;
  };
  MoveRegisters(view, next, &plan);
  std::vector<NodeId> voters = NodesOf(next(view.voters.acceptors));
  if (!voters.empty()) {
    NoteNarrow("metastore", voters, consensus::Majority(voters.size()), &plan);
  }
  DrainLogs(view, node, allow_fewer_copies, &plan);
  for (const LogView& log : view.unfinished) {
    if (log.deleted) continue;
    plan.notes.push_back("log " + log.name +
                         " is being created, or its creation was interrupted: 'vlog " + "create " +
                         log.name + "' completes it on nodes in service");
  }
  RefuseUnknownKinds(view, &plan);
  RefuseUnreadable(view, &plan);
  return plan;
}

MembershipPlan PlanUndrain(const ClusterView& view, NodeId node) {
  MembershipPlan plan;
  std::string refusal = WhyUnknown(view, node);
  if (refusal.empty()) refusal = WhyUnusable(view, node);
  Replica self{node, view.DiskOf(node)};
  for (const Replica& voter : view.voters.acceptors) {
    if (!refusal.empty() || voter.node != node || voter == self) continue;
    refusal = absl::StrCat(
        "node ", node.value(),
        " has a different disk from the one registered as a voter; run 'vlog replace-disk ",
        node.value(), "'");
  }
  if (refusal.empty()) refusal = WhyRetired(view, self);
  if (!refusal.empty()) {
    plan.refusals.push_back(refusal);
    return plan;
  }
  plan.members.join.push_back(self);
  RecordAddresses(view, node, &plan);
  JudgeMembers(view, &plan);
  auto with = [self](std::vector<Replica> acceptors) {
    if (!Contains(NodesOf(acceptors), self.node)) acceptors.push_back(self);
    return acceptors;
  };
  MoveRegisters(view, with, &plan);
  WidenLogs(view, node, &plan);
  NoteNarrowLogs(view, &plan);
  NoteUnreadable(view, "until then its voters are unchanged and it gets no replica on the node",
                 &plan);
  return plan;
}

}  // namespace vlog::client

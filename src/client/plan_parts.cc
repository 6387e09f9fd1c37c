#include "client/plan_parts.h"

#include "consensus/quorum.h"
#include "metastore/paxos/acceptor_core.h"

namespace vlog::client {

using loglets::Needs;
using loglets::NodeLife;

bool HasNode(const std::vector<NodeLife>& lives, NodeId node) {
  return Contains(NodesOf(lives), node);
}

bool NodeServes(const ClusterView& view, NodeId node) {
  return view.Lives({node, Incarnation(), DiskId()});
}

bool NodeIsFull(const ClusterView& view, NodeId node) {
  return view.nodes.contains(node) && !view.nodes.at(node).status.journal.full.empty();
}

loglets::NodeChoice ChoiceFor(const ClusterView& view, const LogView& log) {
  auto fitness = [&view](NodeId node) {
    return loglets::FitIf(NodeServes(view, node) && !NodeIsFull(view, node));
  };
  return {view.InService(), fitness, view.Zones(), log.policy.candidates,
          loglets::SpreadOf(log.name, view.logs.size())};
}

std::string WhyUnknown(const ClusterView& view, NodeId node) {
  if (view.nodes.contains(node)) return "";
  if (Contains(view.directory.retired, metastore::RemovalOf(node))) {
    return absl::StrCat(
        "node ", node.value(),
        " was removed from this cluster; give a new node an ID that was never used");
  }
  std::vector<NodeId> all;
  for (const auto& [number, each] : view.nodes) all.push_back(number);
  return absl::StrCat("there is no node ", node.value(), " in this cluster; its nodes are ",
                      Listed(all), ". For a new node, give --cluster its address");
}

std::string WhyUnusable(const ClusterView& view, NodeId number) {
  const NodeView& node = view.nodes.at(number);
  std::string name = absl::StrCat("node ", number.value());
  if (!node.answer.ok()) {
    return name + " does not answer (" + Message(node.answer) +
           "); start its vlogd, after 'vlogd --init' if its directory is empty. If its "
           "address has changed, give --cluster only the new one";
  }
  if (!node.serves()) {
    return name + " is " + server::ToString(node.status.state) +
           (node.status.problem.empty() ? "" : ": " + node.status.problem);
  }
  return "";
}

std::string WhyRetired(const ClusterView& view, const Replica& replica) {
  if (!Contains(view.directory.retired, replica)) return "";
  return absl::StrFormat(
      "disk %016x of node %d was replaced and is permanently retired: empty its directory, format "
      "it with 'vlogd --init' and start it",
      replica.disk.value(), replica.node.value());
}

LogMover::LogMover(const ClusterView& view, std::string reason, MembershipPlan* plan)
    : view_(view), reason_(std::move(reason)), plan_(plan) {
  for (const LogView& log : view.logs) {
    if (log.open_segment() == nullptr) continue;
    for (const NodeLife& life : log.open_segment()->needs.all_of) ++sequencers_[life.node];
  }
}

void LogMover::Move(const LogView& log, std::vector<NodeId> nodes, NodeId avoid,
                    size_t write_quorum) {
  LogMove move;
  move.log = log.name;
  move.replaces = log.open_segment()->index;
  move.reason = reason_;
  const Needs& needs = log.open_segment()->needs;
  if (!needs.all_of.empty()) {
    const NodeLife& sequencer = needs.all_of.front();
    bool stays = view_.Lives(sequencer) && sequencer.node != avoid &&
                 (avoid == NodeId() || Contains(view_.InService(), sequencer.node));
    const std::vector<NodeId>& named = log.policy.candidates;
    const auto preferred = std::ranges::find_if(
        named, [&](NodeId node) { return Contains(nodes, node) && NodeServes(view_, node); });
    if (stays) {
      move.to.sequencer = sequencer.node;
    } else {
      move.to.sequencer = preferred != named.end() ? *preferred : LeastLoaded(nodes);
    }
  }
  if (write_quorum == 0) write_quorum = needs.acknowledging();
  if (write_quorum != needs.acknowledging())
    move.to.write_quorum = static_cast<uint32_t>(write_quorum);
  // An in-sync set has no quorum to ask for, except to go below its minimum.
  if (needs.min_in_sync > 0 && write_quorum >= needs.min_in_sync) move.to.write_quorum = 0;
  Check(log, nodes, write_quorum);
  move.to.nodes = std::move(nodes);
  plan_->logs.push_back(std::move(move));
}

// 0 if none of them serves.
NodeId LogMover::LeastLoaded(const std::vector<NodeId>& nodes) {
  NodeId best;
  for (NodeId node : nodes) {
    if (!NodeServes(view_, node)) continue;
    if (best == NodeId() || sequencers_[node] < sequencers_[best]) best = node;
  }
  if (best != NodeId()) ++sequencers_[best];
  return best;
}

// Enough of the open segment must live to seal it, and enough nodes for the next one.
void LogMover::Check(const LogView& log, const std::vector<NodeId>& nodes, size_t quorum) {
  const Needs& needs = log.open_segment()->needs.groups()[0];
  const Status sealable = CheckCanSeal(needs, view_.Availability());
  if (!sealable.ok()) plan_->refusals.push_back("log " + log.name + ": " + Message(sealable));
  auto serves = [this](NodeId node) { return NodeServes(view_, node); };
  auto next = static_cast<size_t>(std::count_if(nodes.begin(), nodes.end(), serves));
  if (next >= (needs.min_in_sync > 0 ? std::min(quorum, needs.min_in_sync) : quorum)) return;
  plan_->refusals.push_back(absl::StrCat(
      "log ", log.name, ": its write quorum is ", quorum, ", and only ", next, " of nodes ",
      Listed(nodes),
      " are available; start or add a node, or give it a smaller write quorum with 'vlog ",
      "--log ", log.name, " reconfigure --replication ", next / 2 + 1, "/",
      std::max<size_t>(next, 1), " --allow-fewer-copies'"));
}

void MoveRegisters(const ClusterView& view,
                   const std::function<std::vector<Replica>(std::vector<Replica>)>& next,
                   MembershipPlan* plan) {
  auto move = [&](const std::string& log, const metastore::Anchor& now, bool anchored) {
    std::vector<Replica> acceptors = next(now.acceptors);
    std::sort(acceptors.begin(), acceptors.end());
    if (acceptors == now.acceptors && anchored) return;
    bool of_directory = log == metastore::kDirectoryLog;
    std::string what = of_directory ? "the metastore" : "the metastore register of log " + log;
    size_t serving = view.Serving(now.acceptors);
    size_t needed = consensus::Majority(now.acceptors.size());
    if (acceptors.empty()) {
      plan->refusals.push_back(what + " has no other voter; 'vlog undrain' another node first");
    } else if (serving < needed) {
      plan->refusals.push_back(absl::StrCat(what, " has no majority: ", serving, " of its ",
                                            now.acceptors.size(), " voters are available (nodes ",
                                            Listed(NodesOf(now.acceptors)), "), ", needed,
                                            " are needed; start the missing nodes"));
    } else if (view.Serving(acceptors) < consensus::Majority(acceptors.size())) {
      plan->refusals.push_back(absl::StrCat(what, " would be left with ", acceptors.size(),
                                            " voters (nodes ", Listed(NodesOf(acceptors)),
                                            "), of which only ", view.Serving(acceptors),
                                            " are available; start the missing nodes"));
    }
    plan->registers.push_back({log, std::move(acceptors), now.version});
  };
  for (const auto* logs : {&view.logs, &view.unfinished}) {
    for (const LogView& log : *logs) {
      if (!log.acceptors.acceptors.empty()) move(log.name, log.acceptors, log.anchored);
    }
  }
  move(metastore::kDirectoryLog, view.voters, true);
}

void RecordAddresses(const ClusterView& view, NodeId node, MembershipPlan* plan) {
  const std::string& address = view.nodes.at(node).status.advertise;
  auto stored = view.directory.addresses.find(node);
  bool moved = stored != view.directory.addresses.end() && stored->second != address;
  for (const auto& [number, other] : view.nodes) {
    auto knows = [&](const server::PeerStatus& peer) {
      return peer.node == node && peer.address == address;
    };
    const std::vector<server::PeerStatus>& peers = other.status.peers;
    if (number != node && other.answer.ok())
      moved |= std::none_of(peers.begin(), peers.end(), knows);
  }
  if (!moved && Contains(view.InService(), node)) return;
  for (const auto& [number, each] : view.nodes) {
    bool member = number == node || Contains(view.InService(), number);
    if (member && !each.status.advertise.empty()) {
      plan->members.addresses[number] = each.status.advertise;
    }
  }
}

void JudgeMembers(const ClusterView& view, MembershipPlan* plan) {
  plan->members.expected = view.directory.default_acceptors;
  StatusOr<metastore::Directory> after = metastore::Change(view.directory, plan->members);
  if (!after.ok()) plan->refusals.push_back(Message(after.status()));
  plan->changes_members = after.ok() && *after != view.directory;
}

std::string Unreadable(const UnreadableLog& log) {
  return absl::StrCat("log ", log.name, ": its chain cannot be read (", Message(log.why),
                      "); start the nodes that vote on it (", Listed(NodesOf(log.acceptors)),
                      ") and run this again");
}

void NoteUnreadable(const ClusterView& view, const std::string& undone, MembershipPlan* plan) {
  for (const UnreadableLog& log : view.unreadable) {
    plan->notes.push_back(Unreadable(log) + ": " + undone);
  }
}

void RefuseUnreadable(const ClusterView& view, MembershipPlan* plan) {
  for (const UnreadableLog& log : view.unreadable) {
    plan->refusals.push_back(Unreadable(log) + ": the log may still depend on the node");
  }
}

void RefuseUnknownKinds(const ClusterView& view, MembershipPlan* plan) {
  for (const LogView& log : view.logs) {
    if (log.open_segment() == nullptr || !log.open_segment()->needs.some_of.empty()) continue;
    if (log.open_segment()->needs.external) continue;
    plan->refusals.push_back(
        "log " + log.name + ": this program cannot locate the replicas of a '" +
        log.open_segment()->kind + "' loglet; use the version that created the segment");
  }
}

}  // namespace vlog::client

#include "server/origin_core.h"

#include <algorithm>

#include "absl/strings/str_join.h"

namespace vlog::server {
namespace {

std::string Listed(const std::vector<NodeId>& nodes) {
  return absl::StrJoin(nodes, ", ", absl::StreamFormatter());
}

OriginVerdict Wait(std::string why) {
  OriginVerdict verdict;
  verdict.waiting = std::move(why);
  return verdict;
}

OriginVerdict Conflict(std::string why) {
  OriginVerdict verdict = Wait(std::move(why));
  verdict.conflict = true;
  return verdict;
}

std::vector<NodeId> NodesOf(const std::vector<Replica>& replicas) {
  std::vector<NodeId> nodes;
  for (const Replica& replica : replicas) nodes.push_back(replica.node);
  return nodes;
}

OriginVerdict TakeSettled(NodeId from, const std::map<NodeId, OriginAnswer>& answers) {
  const std::vector<Replica>& list = answers.at(from).origin.first_acceptors;
  for (const auto& [node, answer] : answers) {
    const std::vector<Replica>& other = answer.origin.first_acceptors;
    if (other.empty() || other == list) continue;
    return Conflict(absl::StrCat("nodes ", from.value(), " and ", node.value(),
                                 " formed two clusters with the same ID, of nodes ",
                                 Listed(NodesOf(list)), " and of nodes ", Listed(NodesOf(other)),
                                 ": empty the data directory of the misconfigured node, correct "
                                 "its peers and format it again"));
  }
  OriginVerdict verdict;
  verdict.first_acceptors = list;
  return verdict;
}

}  // namespace

uint64_t ClusterIncarnation(const std::vector<Replica>& first_acceptors) {
  uint64_t sum = 0;  // Disk IDs are random, so they need no mixing.
  for (const Replica& each : first_acceptors) sum += each.disk.value();
  return first_acceptors.empty() ? 0 : std::max<uint64_t>(sum, 1);
}

OriginVerdict SettleOrigin(const Replica& self, const std::vector<NodeId>& configured,
                           const std::map<NodeId, OriginAnswer>& answers) {
  for (const auto& [node, answer] : answers) {
    if (!answer.origin.first_acceptors.empty()) {
      return TakeSettled(node, answers);
    }
  }
  std::vector<NodeId> missing;
  OriginVerdict verdict;
  for (NodeId node : configured) {
    if (node == self.node) {
      verdict.first_acceptors.push_back(self);
      continue;
    }
    auto answer = answers.find(node);
    if (answer == answers.end()) {
      missing.push_back(node);
      continue;
    }
    if (answer->second.origin.configured != configured) {
      return Conflict(absl::StrCat("node ", node.value(), " is configured with nodes ",
                                   Listed(answer->second.origin.configured), ", this node with ",
                                   Listed(configured),
                                   ": all nodes of a new cluster need the same list of peers"));
    }
    verdict.first_acceptors.push_back({node, answer->second.disk});
  }
  if (!missing.empty()) return Wait("waiting for the first start of node " + Listed(missing));
  if (configured.front() != self.node) {
    return Wait(absl::StrCat("waiting for node ", configured.front().value(),
                             " to choose the initial voters"));
  }
  verdict.settled_here = true;
  return verdict;
}

}  // namespace vlog::server

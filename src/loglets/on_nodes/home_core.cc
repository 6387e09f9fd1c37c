#include "loglets/on_nodes/home_core.h"

#include <algorithm>
#include <optional>

namespace vlog::loglets::on_nodes {
namespace {

bool HasCopy(const HomeWanted& wanted, NodeId node) {
  return std::any_of(wanted.from.begin(), wanted.from.end(),
                     [node](const Replica& replica) { return replica.node == node; });
}

bool Serves(const Census& answers, const Replica& replica) {
  auto known = answers.find(replica.node);
  return known != answers.end() && known->second.disk == replica.disk;
}

// Why a copy is to leave; "" if it stays.
std::string WhyLeave(const HomeWanted& wanted, const Census& answers, const Replica& replica) {
  if (!answers.contains(replica.node)) return wanted.replace_silent ? "does not answer" : "";
  if (!Serves(answers, replica)) return "has another disk";
  return Contains(wanted.in_service, replica.node) ? "" : "is not in service";
}

// Nodes without a copy that could take one, the preferred first.
std::vector<Replica> SparesOf(const HomeWanted& wanted, const Census& answers) {
  std::vector<Replica> spares;
  for (NodeId node : HomeCandidates(wanted)) {
    auto known = answers.find(node);
    bool may = known != answers.end() && Contains(wanted.in_service, node);
    if (may && !HasCopy(wanted, node)) spares.push_back({node, known->second.disk});
  }
  return spares;
}

// Who takes the place of `replica`; none if nobody can.
std::optional<Replica> SuccessorOf(const HomeWanted& wanted, const Census& answers,
                                   const Replica& replica, std::vector<Replica>* spares) {
  auto known = answers.find(replica.node);
  bool other_disk = known != answers.end() && known->second.disk != replica.disk;
  if (other_disk && Contains(wanted.in_service, replica.node)) {
    return Replica{replica.node, known->second.disk};
  }
  if (spares->empty()) return std::nullopt;
  Replica first = spares->front();
  spares->erase(spares->begin());
  return first;
}

void NoteChange(NodeId node, const std::string& what, Home* home) {
  absl::StrAppend(&home->what, home->what.empty() ? "" : "; ", "node ", node.value(), " ", what);
}

// Drops the replicas that are out of service and have no successor, or adds some from `spares`.
Home Resized(const HomeWanted& wanted, const std::vector<Replica>& spares, Home home) {
  for (size_t place = home.replicas.size(); place-- > 0;) {
    Replica replica = home.replicas[place];
    bool may = wanted.resize.fewest > 0 && home.replicas.size() > wanted.resize.fewest;
    if (!may || Contains(wanted.in_service, replica.node)) continue;
    NoteChange(replica.node, "is not in service and gives up its replica", &home);
    if (home.lives[place]) home.leaving.push_back(replica);
    auto at = static_cast<std::ptrdiff_t>(place);
    home.replicas.erase(home.replicas.begin() + at);
    home.lives.erase(home.lives.begin() + at);
    home.comes.erase(home.comes.begin() + at);
    home.was.erase(home.was.begin() + at);
  }
  for (const Replica& spare : spares) {
    if (home.replicas.size() >= wanted.resize.most) break;
    NoteChange(spare.node, "gets a replica", &home);
    home.replicas.push_back(spare);
    home.lives.push_back(true);
    home.comes.push_back(true);
  }
  home.resized = home.replicas.size() != wanted.from.size();
  return home;
}

}  // namespace

std::vector<NodeId> HomeCandidates(const HomeWanted& wanted) {
  std::vector<NodeId> nodes;
  auto add = [&nodes](NodeId node) {
    if (!Contains(nodes, node)) nodes.push_back(node);
  };
  for (const Replica& replica : wanted.from) add(replica.node);
  for (NodeId node : wanted.preferred) {
    if (Contains(wanted.in_service, node)) add(node);
  }
  for (NodeId node : wanted.in_service) add(node);
  return nodes;
}

StatusOr<Home> ChooseHome(const HomeWanted& wanted, const Census& answers) {
  Home home;
  home.replicas = wanted.from;
  std::vector<Replica> spares = SparesOf(wanted, answers);
  for (Replica& replica : home.replicas) {
    std::string why = WhyLeave(wanted, answers, replica);
    std::optional<Replica> successor;
    if (!why.empty()) successor = SuccessorOf(wanted, answers, replica, &spares);
    if (successor) {
      NoteChange(replica.node,
                 absl::StrCat(why, ", node ", successor->node.value(), " takes its place"), &home);
      if (Serves(answers, replica)) home.leaving.push_back(replica);
      replica = *successor;
    }
    home.was.push_back(home.was.size());
    home.comes.push_back(successor.has_value());
    home.lives.push_back(Serves(answers, replica));
  }
  Home resized = Resized(wanted, spares, home);
  bool all_live = std::count(resized.lives.begin(), resized.lives.end(), false) == 0;
  if (resized.resized && all_live) return resized;
  auto living = static_cast<size_t>(std::count(home.lives.begin(), home.lives.end(), true));
  if (living < wanted.least) {
    return absl::UnavailableError(absl::StrCat(
        living, " of the nodes that would hold it answer; its copies need ", wanted.least));
  }
  return home;
}

}  // namespace vlog::loglets::on_nodes

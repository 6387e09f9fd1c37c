#include "loglets/on_nodes/home_core.h"

#include <algorithm>
#include <optional>

#include "loglets/choose_nodes.h"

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
  if (Contains(wanted.lack_room, replica.node)) return "has no room for the missing records";
  return Contains(wanted.in_service, replica.node) ? "" : "is not in service";
}

// Among the nodes without a copy that could take one.
NodeChoice SparesOf(const HomeWanted& wanted, const Census& answers) {
  auto fitness = [&](NodeId node) {
    return FitIf(answers.contains(node) && !answers.at(node).full && !HasCopy(wanted, node) &&
                 !Contains(wanted.lack_room, node));
  };
  return {HomeCandidates(wanted), fitness,       wanted.zones,
          wanted.preferred,       wanted.spread, wanted.most_per_zone};
}

std::vector<NodeId> NodesOf(const std::vector<Replica>& replicas) {
  std::vector<NodeId> nodes;
  nodes.reserve(replicas.size());
  for (const Replica& replica : replicas) nodes.push_back(replica.node);
  return nodes;
}

// Who takes the place of `replica`, one of `all`; none if nobody can.
std::optional<Replica> SuccessorOf(const HomeWanted& wanted, const Census& answers,
                                   const std::vector<Replica>& all, const Replica& replica) {
  auto known = answers.find(replica.node);
  bool other_disk = known != answers.end() && known->second.disk != replica.disk;
  if (other_disk && Contains(wanted.in_service, replica.node) &&
      !Contains(wanted.lack_room, replica.node)) {
    return Replica{replica.node, known->second.disk};
  }
  std::vector<NodeId> others = NodesOf(all);
  std::erase(others, replica.node);
  others = ChooseNodes(SparesOf(wanted, answers), std::move(others), all.size());
  if (others.size() < all.size()) return std::nullopt;
  return Replica{others.back(), answers.at(others.back()).disk};
}

void NoteChange(NodeId node, const std::string& what, Home* home) {
  absl::StrAppend(&home->what, home->what.empty() ? "" : "; ", "node ", node.value(), " ", what);
}

// Drops the replicas that are out of service and have no successor, or adds some.
Home Resized(const HomeWanted& wanted, const Census& answers, Home home) {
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
  const std::vector<NodeId> nodes =
      ChooseNodes(SparesOf(wanted, answers), NodesOf(home.replicas), wanted.resize.most);
  for (NodeId node : std::span(nodes).subspan(home.replicas.size())) {
    NoteChange(node, "gets a replica", &home);
    home.replicas.push_back({node, answers.at(node).disk});
    home.lives.push_back(true);
    home.comes.push_back(true);
  }
  home.resized = home.replicas.size() != wanted.from.size();
  return home;
}

// Moves replicas out of crowded zones.
void Spread(const HomeWanted& wanted, const Census& answers, Home* home) {
  NodeChoice choice = SparesOf(wanted, answers);
  choice.most_per_zone = 0;
  std::vector<NodeId> spares = ChooseNodes(choice, {}, SIZE_MAX);
  for (const Replica& replica : home->replicas) std::erase(spares, replica.node);
  std::vector<NodeId> nodes =
      Rebalance(wanted.zones, NodesOf(home->replicas), spares, wanted.preferred);
  for (size_t place = 0; place < nodes.size(); ++place) {
    Replica& replica = home->replicas[place];
    if (nodes[place] == replica.node || !home->lives[place] || home->comes[place]) continue;
    NoteChange(replica.node,
               absl::StrCat("shares its zone, node ", nodes[place].value(), " takes its place"),
               home);
    home->leaving.push_back(replica);
    replica = {nodes[place], answers.at(nodes[place]).disk};
    home->comes[place] = true;
  }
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
  for (Replica& replica : home.replicas) {
    std::string why = WhyLeave(wanted, answers, replica);
    std::optional<Replica> successor;
    if (!why.empty()) successor = SuccessorOf(wanted, answers, home.replicas, replica);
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
  Home resized = Resized(wanted, answers, home);
  bool all_live = std::count(resized.lives.begin(), resized.lives.end(), false) == 0;
  if (resized.resized && all_live) return resized;
  if (wanted.resize.most > 0) Spread(wanted, answers, &home);
  auto living = static_cast<size_t>(std::count(home.lives.begin(), home.lives.end(), true));
  if (living < wanted.least) {
    return absl::UnavailableError(
        absl::StrCat(living, " of the segment's target nodes are reachable; re-replication needs ",
                     wanted.least));
  }
  return home;
}

}  // namespace vlog::loglets::on_nodes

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

std::vector<NodeId> NodesOf(const std::vector<Replica>& replicas) {
  std::vector<NodeId> nodes;
  nodes.reserve(replicas.size());
  for (const Replica& replica : replicas) nodes.push_back(replica.node);
  return nodes;
}

// Removes and returns the spare that best joins `others`: a preferred one, else one from the zone
// with the fewest replicas.
std::optional<Replica> TakeSpare(const HomeWanted& wanted, const std::vector<NodeId>& others,
                                 std::vector<Replica>* spares) {
  std::vector<NodeId> order = SpreadOverZones(wanted.zones, others, NodesOf(*spares));
  std::stable_partition(order.begin(), order.end(),
                        [&wanted](NodeId node) { return Contains(wanted.preferred, node); });
  for (NodeId node : order) {
    std::vector<NodeId> with = others;
    with.push_back(node);
    size_t most = wanted.most_per_zone;
    if (most > 0 && FindCrowdedZone(wanted.zones, with, most)) continue;
    auto found = std::ranges::find(*spares, node, &Replica::node);
    Replica spare = *found;
    spares->erase(found);
    return spare;
  }
  return std::nullopt;
}

// Who takes the place of `replica`, one of `all`; none if nobody can.
std::optional<Replica> SuccessorOf(const HomeWanted& wanted, const Census& answers,
                                   const std::vector<Replica>& all, const Replica& replica,
                                   std::vector<Replica>* spares) {
  auto known = answers.find(replica.node);
  bool other_disk = known != answers.end() && known->second.disk != replica.disk;
  if (other_disk && Contains(wanted.in_service, replica.node)) {
    return Replica{replica.node, known->second.disk};
  }
  std::vector<NodeId> others = NodesOf(all);
  std::erase(others, replica.node);
  return TakeSpare(wanted, others, spares);
}

void NoteChange(NodeId node, const std::string& what, Home* home) {
  absl::StrAppend(&home->what, home->what.empty() ? "" : "; ", "node ", node.value(), " ", what);
}

// Drops the replicas that are out of service and have no successor, or adds some from `spares`.
Home Resized(const HomeWanted& wanted, std::vector<Replica> spares, Home home) {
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
  while (home.replicas.size() < wanted.resize.most) {
    std::optional<Replica> spare = TakeSpare(wanted, NodesOf(home.replicas), &spares);
    if (!spare) break;
    NoteChange(spare->node, "gets a replica", &home);
    home.replicas.push_back(*spare);
    home.lives.push_back(true);
    home.comes.push_back(true);
  }
  home.resized = home.replicas.size() != wanted.from.size();
  return home;
}

// Moves replicas from crowded zones to `spares`.
void Spread(const HomeWanted& wanted, const std::vector<Replica>& spares, Home* home) {
  std::vector<NodeId> nodes =
      Rebalance(wanted.zones, NodesOf(home->replicas), NodesOf(spares), wanted.preferred);
  for (size_t place = 0; place < nodes.size(); ++place) {
    Replica& replica = home->replicas[place];
    if (nodes[place] == replica.node || !home->lives[place] || home->comes[place]) continue;
    NoteChange(replica.node,
               absl::StrCat("shares its zone, node ", nodes[place].value(), " takes its place"),
               home);
    home->leaving.push_back(replica);
    replica = *std::ranges::find(spares, nodes[place], &Replica::node);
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
  std::vector<Replica> spares = SparesOf(wanted, answers);
  for (Replica& replica : home.replicas) {
    std::string why = WhyLeave(wanted, answers, replica);
    std::optional<Replica> successor;
    if (!why.empty()) successor = SuccessorOf(wanted, answers, home.replicas, replica, &spares);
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
  if (wanted.resize.most > 0) Spread(wanted, spares, &home);
  auto living = static_cast<size_t>(std::count(home.lives.begin(), home.lives.end(), true));
  if (living < wanted.least) {
    return absl::UnavailableError(
        absl::StrCat(living, " of the segment's target nodes are reachable; re-replication needs ",
                     wanted.least));
  }
  return home;
}

}  // namespace vlog::loglets::on_nodes

#include "virtuallog/reconciler_core.h"

#include <algorithm>
#include <utility>

#include "loglets/choose_nodes.h"
#include "loglets/quorums.h"
#include "virtuallog/inventory_core.h"

namespace vlog::virtuallog {
namespace {

using loglets::Inventory;
using loglets::NodeLife;

constexpr char kSealedWithFew[] = "too few replicas were up when it was sealed";

bool IsListed(const std::vector<NodeId>& nodes, NodeId node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

bool IsUp(const ClusterState& cluster, NodeId node) {
  return cluster.liveness({node, Incarnation(), DiskId()}) == Liveness::kAlive;
}

bool HasNewDisk(const ClusterState& cluster, const NodeLife& gone) {
  return cluster.in_service && IsListed(*cluster.in_service, gone.node) && IsUp(cluster, gone.node);
}

// The segment's nodes after replicas have moved so that it survives the loss of any zone. Empty if
// it does already, or if the `spares` are not enough for that.
std::vector<NodeId> SpreadNodes(const Target& target, const loglets::Needs& needs,
                                const loglets::Zones& zones, const std::vector<NodeId>& spares) {
  std::vector<NodeId> all;
  if (!loglets::FindFatalZone(zones, needs)) return all;
  for (const loglets::Needs& group : needs.groups()) {
    std::vector<NodeId> others = spares;
    for (const NodeLife& life : ReplicasOf(group)) std::erase(others, life.node);
    std::vector<NodeId> nodes =
        loglets::Rebalance(zones, NodesIn(group.some_of), others, target.policy.candidates);
    if (loglets::FindCrowdedZone(zones, nodes, loglets::MostPerZone(group))) return {};
    for (const NodeLife& life : group.beside) nodes.push_back(life.node);
    std::erase_if(nodes, [&all](NodeId node) { return IsListed(all, node); });
    all.insert(all.end(), nodes.begin(), nodes.end());
  }
  return all;
}

void FindProblems(const Target& target, const SegmentState& segment, const ClusterState& cluster,
                  std::vector<Problem>* problems) {
  if (segment.least_copies > 0) problems->push_back({Fault::kIncomplete, kFlagged});
  std::vector<NodeLife> replicas = ReplicasOf(segment.needs);
  for (const NodeLife& life : replicas) {
    if (cluster.in_service && !IsListed(*cluster.in_service, life.node)) {
      problems->push_back(AboutNode(Fault::kNotInService, life.node, "is not in service"));
    }
    Liveness state = cluster.liveness(life);
    if (state != Liveness::kAlive) {
      const char* what = state == Liveness::kDead ? "has another disk" : "does not answer";
      problems->push_back(AboutNode(Fault::kUnavailable, life.node, what));
    } else if (std::optional<Problem> problem = JudgeRecords(segment, life.node)) {
      problems->push_back(*std::move(problem));
    }
  }
  size_t nodes = cluster.in_service ? cluster.in_service->size() : target.replicas;
  size_t wanted = target.policy.copies > 0 ? target.replicas : std::min(target.replicas, nodes);
  size_t count = replicas.size();
  if (count < wanted) {
    std::string text =
        absl::StrCat("it has ", count, " of the ", wanted, " copies that it should have");
    if (nodes < wanted) absl::StrAppend(&text, ": only ", nodes, " nodes are in service");
    problems->push_back({Fault::kTooFew, text});
  }
  std::vector<NodeId> in_service = cluster.in_service.value_or(std::vector<NodeId>());
  if (!SpreadNodes(target, segment.needs, cluster.zones, in_service).empty()) {
    std::string zone = loglets::FindFatalZone(cluster.zones, segment.needs).value_or("");
    problems->push_back({Fault::kZone, loglets::FatalZoneText(zone)});
  }
  // An in-sync set that began on fewer nodes, or with an earlier default, has a minority's minimum.
  const loglets::Policy& policy = target.policy;
  const bool by_default = policy.least_copies == 0 &&
                          (policy.write_quorum == 0 || policy.write_quorum >= target.replicas);
  if (!segment.end && by_default && segment.needs.min_in_sync == 1 && count > 1 &&
      loglets::DefaultMinInSync(policy) > 1)
    problems->push_back({Fault::kLowQuorum, "its minimum in-sync set is 1 and not 2"});
  bool fixed_quorum = !segment.end && segment.needs.min_in_sync == 0;
  if (fixed_quorum && segment.needs.acknowledging() < target.policy.write_quorum) {
    problems->push_back(
        {Fault::kLowQuorum, absl::StrCat("its write quorum is ", segment.needs.acknowledging(),
                                         " and not ", target.policy.write_quorum)});
  }
}

bool LacksReplica(const Problem& problem) {
  return problem.fault == Fault::kIncomplete || problem.fault == Fault::kUnavailable ||
         problem.fault == Fault::kTooFew;
}

const Problem* FindFault(const Verdict& verdict, Fault fault) {
  for (const Problem& problem : verdict.problems) {
    if (problem.fault == fault) return &problem;
  }
  return nullptr;
}

// The step that replaces the overdue replicas, if there are any.
Step ReplacementOf(const loglets::Needs& needs, const ClusterState& cluster) {
  Step step{Fault::kUnavailable, ""};
  for (const NodeLife& life : needs.some_of) {
    auto away = cluster.overdue.find(life);
    if (away == cluster.overdue.end() || cluster.liveness(life) == Liveness::kAlive) continue;
    absl::StrAppend(&step.reason, step.gone.empty() ? "" : ", ", "node ", life.node.value(),
                    " has been down for ", away->second / std::chrono::seconds(1), " s");
    step.gone.push_back(life);
  }
  return step;
}

loglets::NodeChoice ChoiceIn(const ClusterState& cluster, const Target& target) {
  auto fitness = [&cluster](NodeId node) {
    return loglets::FitIf(IsUp(cluster, node) && !IsListed(cluster.full, node) &&
                          !IsListed(cluster.away, node));
  };
  return {cluster.in_service.value_or(std::vector<NodeId>()), fitness, cluster.zones,
          target.policy.candidates, cluster.spread};
}

// `nodes`, followed by nodes without a replica, up to `count` in all. Empty if there is none.
std::vector<NodeId> WithSpares(std::vector<NodeId> nodes, size_t count, const Target& target,
                               const loglets::Needs& needs, const ClusterState& cluster) {
  loglets::NodeChoice choice = ChoiceIn(cluster, target);
  for (const NodeLife& life : ReplicasOf(needs)) std::erase(choice.pool, life.node);
  if (target.policy.strict_zones && needs.parts.empty())
    choice.most_per_zone = std::max<size_t>(1, (count - 1) / 2);
  const size_t kept = nodes.size();
  nodes = ChooseNodes(choice, std::move(nodes), count);
  return nodes.size() > kept ? nodes : std::vector<NodeId>();
}

// The step that spreads a segment over the zones, if the nodes that answer allow it.
std::optional<Step> StepForZones(const Target& target, const loglets::Needs& needs,
                                 const ClusterState& cluster, const Verdict& verdict) {
  const Problem* problem = FindFault(verdict, Fault::kZone);
  if (problem == nullptr || FindFault(verdict, Fault::kUnavailable) != nullptr) return std::nullopt;
  const std::vector<NodeId> spares = ChooseNodes(ChoiceIn(cluster, target), {}, SIZE_MAX);
  std::vector<NodeId> nodes = SpreadNodes(target, needs, cluster.zones, spares);
  if (nodes.empty()) return std::nullopt;
  return Step{Fault::kZone, "spread over the zones: " + problem->text, nodes};
}

// Why a sealed part of this size stays as it is, if that is for lack of disk space.
std::optional<Problem> FindLackOfRoom(const Target& target, const loglets::Needs& needs,
                                      const ClusterState& cluster, const Verdict& verdict) {
  const auto cause = std::ranges::find_if(verdict.problems, LacksReplica);
  if (cause == verdict.problems.end() || cluster.copy_room.empty()) return std::nullopt;
  const auto lacks = [&cluster](NodeId node, uint64_t bytes) {
    return cluster.copy_room.contains(node) && cluster.copy_room.at(node) < bytes;
  };
  loglets::NodeChoice choice = ChoiceIn(cluster, target);
  for (const NodeLife& life : ReplicasOf(needs)) std::erase(choice.pool, life.node);
  const std::vector<NodeId> spares = ChooseNodes(choice, {}, SIZE_MAX);
  if (!std::ranges::all_of(spares, [&](NodeId node) { return lacks(node, verdict.bytes); }) ||
      (spares.empty() && (cause->fault != Fault::kIncomplete || !lacks(cause->node, 1))))
    return std::nullopt;
  return Problem{
      cause->fault,
      "no node has room for the missing replica; free disk space, trim the log or add a node"};
}

std::optional<Step> StepForActive(const Target& target, const loglets::Needs& needs,
                                  const ClusterState& cluster, const Verdict& verdict) {
  // A segment that takes no appends is left to the failover.
  if (Diagnose(needs, cluster.liveness).state != Liveness::kAlive) return std::nullopt;
  std::vector<NodeId> members;
  for (const NodeLife& life : ReplicasOf(needs)) members.push_back(life.node);
  Step replace = ReplacementOf(needs, cluster);
  std::vector<NodeId> staying = members;
  for (const NodeLife& life : replace.gone) std::erase(staying, life.node);
  replace.nodes = WithSpares(staying, members.size(), target, needs, cluster);
  // The parts of a loglet can share the nodes that are left.
  bool shares = !replace.gone.empty() && staying.size() >= needs.replica_count();
  if (replace.nodes.empty() && shares && !target.policy.strict_zones) replace.nodes = staying;
  // A swap while a node was down may have named the disk that it had before.
  auto has_new_disk = [&cluster](const NodeLife& life) { return HasNewDisk(cluster, life); };
  if (replace.nodes.empty() && std::ranges::any_of(replace.gone, has_new_disk))
    replace.nodes = members;
  if (!replace.nodes.empty()) {
    // With too few spares some absent nodes stay, or the log would have fewer replicas for good.
    for (const NodeLife& life : replace.gone) {
      if (replace.nodes.size() < needs.replica_count()) replace.nodes.push_back(life.node);
    }
    replace.reason = "copies restored: " + replace.reason;
    return replace;
  }
  std::vector<NodeId> wider = WithSpares(members, target.replicas, target, needs, cluster);
  if (!wider.empty() && wider.size() >= target.first_step) {
    return Step{Fault::kTooFew,
                absl::StrCat(std::string(kGrowthReason), "it had ", members.size(), " of the ",
                             target.replicas, " that it should have"),
                wider};
  }
  if (FindFault(verdict, Fault::kUnavailable) != nullptr) return std::nullopt;
  // A part can get more replicas on the nodes of the others.
  const Problem* few = FindFault(verdict, Fault::kTooFew);
  bool roomy = members.size() > needs.replica_count() && members.size() >= target.first_step;
  if (few != nullptr && roomy && cluster.in_service &&
      FindFault(verdict, Fault::kNotInService) == nullptr) {
    return Step{few->fault, std::string(kGrowthReason) + few->text, members};
  }
  const Problem* low = FindFault(verdict, Fault::kLowQuorum);
  if (low != nullptr && needs.some_of.size() >= target.first_step) {
    return Step{low->fault, "write quorum restored: " + low->text, members};
  }
  // Holes can be filled only in a sealed segment, and only on a disk that has room.
  const auto hole = std::ranges::find_if(verdict.problems, [&cluster](const Problem& each) {
    return each.fault == Fault::kIncomplete && !IsListed(cluster.full, each.node);
  });
  if (hole == verdict.problems.end()) return StepForZones(target, needs, cluster, verdict);
  return Step{hole->fault, std::string(kRepairReason) + hole->text, members};
}

// A segment with hidden records waits for no replica. It is repaired in place if enough of them are
// up and have room, because a spare node needs all of its records.
std::optional<Step> StepForHidden(const Target& target, const loglets::Needs& needs,
                                  const ClusterState& cluster) {
  Step step{Fault::kIncomplete, kSealedWithFew};
  step.urgent = true;
  bool full = false;
  bool can_replace = !WithSpares({}, 1, target, needs, cluster).empty();
  for (const NodeLife& life : needs.some_of) {
    if (cluster.liveness(life) == Liveness::kAlive) {
      full = full || IsListed(cluster.full, life.node);
    } else {
      step.gone.push_back(life);
      can_replace = can_replace || HasNewDisk(cluster, life);
    }
  }
  const size_t living = needs.some_of.size() - step.gone.size();
  if (living == 0 || (living < needs.promised() && !can_replace)) return std::nullopt;
  if (living >= needs.promised() && !(full && can_replace)) step.gone.clear();
  return step;
}

std::optional<Step> StepForSealed(const Target& target, const SegmentState& segment,
                                  const ClusterState& cluster, const Verdict& verdict) {
  const loglets::Needs& needs = segment.needs;
  if (!HasCopies(segment.least_copies, needs, target.policy))
    return StepForHidden(target, needs, cluster);
  size_t replicas = ReplicasOf(needs).size();
  bool has_spare = !WithSpares({}, 1, target, needs, cluster).empty();
  // A replica that has been away only briefly may return, and a rehome would replace it too.
  Step replace = ReplacementOf(needs, cluster);
  auto is_away = [&](const NodeLife& life) { return cluster.liveness(life) != Liveness::kAlive; };
  auto away =
      static_cast<size_t>(std::count_if(needs.some_of.begin(), needs.some_of.end(), is_away));
  auto has_new_disk = [&cluster](const NodeLife& life) { return HasNewDisk(cluster, life); };
  bool can_replace =
      has_spare || std::any_of(replace.gone.begin(), replace.gone.end(), has_new_disk);
  if (away > 0 && replace.gone.size() == away && can_replace) return replace;
  if (needs.some_of.size() - away < needs.least) {
    // The members of an in-sync set can complete each other, however few of them are up.
    const auto lacks = std::ranges::find_if(verdict.problems, [](const Problem& each) {
      return each.fault == Fault::kIncomplete && each.node != NodeId();
    });
    if (needs.min_in_sync == 0 || lacks == verdict.problems.end()) return std::nullopt;
    return Step{lacks->fault, lacks->text};
  }

  if (segment.least_copies > 0) return Step{Fault::kIncomplete, kSealedWithFew};
  if (const Problem* lacks = FindFault(verdict, Fault::kIncomplete)) {
    return Step{lacks->fault, lacks->text};
  }
  const Problem* few = FindFault(verdict, Fault::kTooFew);
  bool known = verdict.living == replicas && FindFault(verdict, Fault::kUnknown) == nullptr;
  if (!known || !has_spare) return std::nullopt;
  if (few == nullptr) return StepForZones(target, needs, cluster, verdict);
  return Step{few->fault, few->text};
}

}  // namespace

bool HasCopies(uint32_t least_copies, const loglets::Needs& needs, const loglets::Policy& policy) {
  const size_t accepted = needs.min_in_sync > 0 ? needs.min_in_sync : policy.least_copies;
  return least_copies == 0 || (accepted > 0 && least_copies >= accepted);
}

Target TargetOf(const loglets::Policy& policy, const loglets::Needs& active) {
  Target target{policy, loglets::CopiesWanted(policy)};
  if (active.min_in_sync == 0 && active.acknowledging() < policy.write_quorum) {
    size_t quorum = policy.write_quorum;
    target.first_step = std::max(quorum, std::min(target.replicas, 2 * quorum - 2));
  }
  if (policy.copies > 0) return target;
  target.replicas =
      std::max(loglets::DefaultMembers(policy, active.min_in_sync), active.replica_count());
  bool majority = policy.write_quorum == 0 && policy.options.empty() && active.min_in_sync == 0;
  if (majority && active.acknowledging() > 0) {
    target.replicas = std::max(target.replicas, 2 * active.acknowledging() - 1);
  }
  return target;
}

size_t FewestReplicas(const loglets::Policy& policy, bool allow_fewer_copies) {
  return allow_fewer_copies ? 1 : loglets::CopiesWanted(policy);
}

size_t QuorumAfterDrain(const loglets::Policy& policy, const loglets::Needs& active,
                        size_t replicas, bool allow_fewer_copies) {
  if (active.min_in_sync > 0) {
    return allow_fewer_copies ? replicas : std::max(replicas, active.min_in_sync);
  }
  bool fixed = policy.write_quorum > 0 || !policy.options.empty();
  bool shrinks =
      replicas < active.replica_count() && replicas >= FewestReplicas(policy, allow_fewer_copies);
  if (fixed || !shrinks) return active.acknowledging();
  return std::min(active.acknowledging(), replicas / 2 + 1);
}

Verdict Reconcile(const Target& target, const SegmentState& segment, const ClusterState& cluster) {
  Verdict verdict;
  if (segment.needs.external) return verdict;
  if (segment.needs.some_of.empty()) {
    verdict.problems.push_back(
        {Fault::kUnknown, "this program cannot locate the replicas of its loglet type"});
    return verdict;
  }
  verdict.living = SIZE_MAX;
  for (const SegmentState& part : SplitIntoParts(segment)) {
    Verdict own;
    own.living = LivingReplicas(part.needs, cluster.liveness).size();
    FindProblems(target, part, cluster, &own.problems);
    if (segment.end && !verdict.step) verdict.step = StepForSealed(target, part, cluster, own);
    verdict.living = std::min(verdict.living, own.living);
    for (const Inventory& each : part.inventories) own.bytes = std::max(own.bytes, each.bytes);
    verdict.bytes += own.bytes;
    if (auto lack = segment.end ? FindLackOfRoom(target, part.needs, cluster, own) : std::nullopt)
      own.problems.push_back(*std::move(lack));
    if (std::ranges::any_of(own.problems, LacksReplica))
      verdict.under_replicated_bytes += own.bytes;
    for (Problem& problem : own.problems) {
      bool known = std::ranges::count(verdict.problems, problem.text, &Problem::text) > 0;
      if (!known) verdict.problems.push_back(std::move(problem));
    }
  }
  // A swap replaces all parts at once.
  if (!segment.end) verdict.step = StepForActive(target, segment.needs, cluster, verdict);
  bool overdue = !ReplacementOf(segment.needs, cluster).gone.empty() ||
                 !HasCopies(segment.least_copies, segment.needs, target.policy);
  verdict.wants_nodes =
      !cluster.in_service && (overdue || FindFault(verdict, Fault::kTooFew) != nullptr ||
                              loglets::FindFatalZone(cluster.zones, segment.needs));
  return verdict;
}

}  // namespace vlog::virtuallog

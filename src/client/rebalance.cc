#include "client/rebalance.h"

#include <algorithm>
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "async/for_each.h"
#include "client/cluster.h"
#include "client/log_health.h"
#include "client/plan_parts.h"
#include "virtuallog/preferred_leader_core.h"

namespace vlog::client {
namespace {

constexpr size_t kSwapsAtOnce = 8;
// The nodes in service are read again after so many.
constexpr size_t kSwapsPerRound = 64;
constexpr Duration kTargetAnswers = std::chrono::seconds(3);

// The open segment of a log that may move.
struct Movable {
  RebalanceMove move;
  loglets::Placement from;
  bool lopsided = false;  // its stripes could have their leaders on more nodes
};

class Balance {
 public:
  explicit Balance(const ClusterView& view) : zones_(view.Zones()) {
    for (const Replica& each : view.directory.default_acceptors) {
      if (view.Serves(each) && NodeIsFull(view, each.node)) {
        full_.insert(each.node);
      } else if (view.Serves(each) && ImpairmentOf(view, each.node).empty()) {
        usable_.insert(each.node);
      }
    }
  }

  void Count(const std::vector<NodeId>& replicas, const std::set<NodeId>& leaders) {
    for (NodeId node : replicas) ++replicas_[node];
    for (NodeId node : leaders) ++leads_[node];
  }
  bool Usable(const std::vector<NodeId>& nodes) const {
    return std::ranges::all_of(nodes, [this](NodeId node) { return usable_.contains(node); });
  }
  // Some are full, and all others usable.
  bool LackRoom(std::vector<NodeId> nodes) const {
    return std::erase_if(nodes, [this](NodeId node) { return full_.contains(node); }) > 0 &&
           Usable(nodes);
  }

  // Each returns whether it has changed something. Every change leaves a full node or evens out the
  // counts, so repeating them ends.
  bool MoveReplicas(loglets::Placement& log) {
    bool moved = false;
    for (NodeId& from : log.nodes) {
      auto fitness = [&](NodeId node) {
        return loglets::FitIf((full_.contains(from) || replicas_[node] + 1 < replicas_[from]) &&
                              MayReplace(log.nodes, from, node));
      };
      loglets::NodeChoice choice{{usable_.begin(), usable_.end()}, fitness};
      std::ranges::stable_sort(choice.pool, {}, [this](NodeId node) { return replicas_[node]; });
      const std::vector<NodeId> chosen = ChooseNodes(choice, {}, 1);
      if (chosen.empty()) continue;
      const NodeId to = chosen.front();
      if (log.sequencer == from) Shift(leads_, log.sequencer, to);
      Shift(replicas_, from, to);
      moved = true;
    }
    return moved;
  }
  bool MoveLeader(loglets::Placement& log) {
    const NodeId to = std::ranges::min(log.nodes, {}, [this](NodeId node) { return leads_[node]; });
    if (log.sequencer == NodeId() || full_.contains(to) || leads_[to] + 1 >= leads_[log.sequencer])
      return false;
    Shift(leads_, log.sequencer, to);
    return true;
  }

 private:
  static void Shift(std::map<NodeId, size_t>& counts, NodeId& from, NodeId to) {
    --counts[std::exchange(from, to)];
    ++counts[to];
  }
  bool MayReplace(const std::vector<NodeId>& nodes, NodeId from, NodeId to) {
    auto in_zone_of = [&](NodeId one) {
      return std::ranges::count_if(nodes, [&](NodeId node) { return zones_[node] == zones_[one]; });
    };
    return std::ranges::count(nodes, to) == 0 &&
           (zones_[from] == zones_[to] ||
            (!zones_[from].empty() && !zones_[to].empty() && in_zone_of(to) < in_zone_of(from)));
  }

  loglets::Zones zones_;
  std::set<NodeId> usable_;
  std::set<NodeId> full_;
  std::map<NodeId, size_t> replicas_;
  std::map<NodeId, size_t> leads_;
};

// Where a pinned log belongs, if a failure has taken it off its nodes or its preferred leader.
std::optional<loglets::Placement> FindHome(const LogView& log, const LogHealth& health,
                                           const std::set<NodeId>& leaders,
                                           const Balance& balance) {
  const loglets::Needs& needs = log.open_segment()->needs;
  const std::vector<NodeId>& named = log.policy.candidates;
  const std::vector<NodeId> now = NodesWithCopies(needs);
  loglets::Placement home{now};
  const bool moves = named.size() == now.size() && !std::ranges::is_permutation(named, now) &&
                     balance.Usable(named) && needs.owner.empty();
  if (moves) home.nodes = named;
  const NodeId leader = leaders.empty() ? needs.leader() : *leaders.begin();
  const NodeId preferred = virtuallog::PreferredLeader(log.policy, needs);
  // A leader without a replica was named by an operator. A node that joins may be only an acceptor.
  const bool leads = Contains(home.nodes, preferred) && Contains(now, leader) &&
                     (Contains(now, preferred) || log.policy.options.empty()) &&
                     balance.Usable(home.nodes) && (moves || health.problem.empty());
  if (leads) home.sequencer = preferred;
  return moves || (leads && leader != preferred) ? std::optional(home) : std::nullopt;
}

std::vector<Movable> FindMovable(const ClusterView& view, Balance& balance, RebalancePlan& plan) {
  std::vector<Movable> movable;
  for (const LogView& log : view.logs) {
    const SegmentView* open = log.open_segment();
    if (open == nullptr || open->needs.some_of.empty()) continue;
    const LogHealth health = HealthOf(view, log);
    loglets::Placement now{NodesWithCopies(open->needs)};
    std::set<NodeId> leaders;
    for (NodeId node : NodesOf(health.sequencers)) leaders.insert(node);
    if (health.leader) leaders.insert(*health.leader);
    const size_t parts = open->needs.parts.size();
    if (std::optional<loglets::Placement> home = FindHome(log, health, leaders, balance)) {
      plan.moves.push_back({log.name, open->index, *home});
      now.nodes = home->nodes;
      if (home->sequencer != NodeId()) leaders = {home->sequencer};
    }
    // A striped log spreads its leaders over its own nodes.
    balance.Count(now.nodes, parts == 0 ? leaders : std::set<NodeId>());
    if (parts == 0 && !leaders.empty()) now.sequencer = *leaders.begin();
    if (!log.policy.candidates.empty() || !open->needs.owner.empty() ||
        (parts == 0 && !log.policy.options.empty())) {
      ++plan.pinned;
    } else if ((!health.problem.empty() || !balance.Usable(now.nodes)) &&
               !balance.LackRoom(now.nodes)) {
      ++plan.unhealthy;
    } else {
      movable.push_back({{log.name, open->index, now},
                         now,
                         leaders.size() < std::min(parts, open->needs.groups()[0].some_of.size())});
    }
  }
  return movable;
}

Task<Status> SwapTo(Cluster* cluster, RebalanceMove move) {
  StatusOr<virtuallog::SharedLog*> log = co_await cluster->OpenLog(move.log);
  VLOG_CO_RETURN_IF_ERROR(log);
  virtuallog::ReconfigureRequest request;
  request.reason = "vlog rebalance";
  request.replaces = move.replaces;
  request.placement = std::move(move.to);
  co_return co_await (*log)->Reconfigure(std::move(request));
}

// A swap accepts the nodes that it is told, even if they are down by now.
Task<Status> CheckTargets(Cluster* cluster, std::vector<NodeId> nodes) {
  rpc::Peers& peers = cluster->nodes().peers();
  for (NodeId node : nodes) {
    StatusOr<server::Members> members = co_await server::AskMembers(
        peers.Beside(node),
        cluster->env().scheduler().Now() + peers.round_trip().Nested(kTargetAnswers));
    if (!members.ok() || std::ranges::count(members->voters, node) == 0)
      co_return absl::UnavailableError(absl::StrCat("the rebalance has stopped, because node ",
                                                    node.value(),
                                                    " is no longer up and in service"));
  }
  co_return absl::OkStatus();
}

struct RebalanceRun {
  Task<void> Move(size_t number) {
    const RebalanceMove& move = result.plan.moves[number];
    if (!dry_run && stopped.ok()) {
      Status usable = co_await CheckTargets(cluster, move.to.nodes);
      stopped.Update(usable);
    }
    if (!stopped.ok()) co_return;
    Status moved;
    if (!dry_run) moved = co_await SwapTo(cluster, move);
    result.failed += moved.ok() ? 0 : 1;
    if (absl::IsUnknown(moved)) in_doubt.Update(Annotate(moved, "log " + move.log));
    std::string line = absl::StrCat(++done, "/", result.plan.moves.size(), " log ", move.log,
                                    ": nodes ", Listed(move.to.nodes));
    if (move.to.sequencer != NodeId())
      absl::StrAppend(&line, ", leader ", move.to.sequencer.value());
    if (tell) tell(moved.ok() ? line : line + ": failed: " + Message(moved));
  }

  Cluster* cluster;
  bool dry_run;
  Progress tell;
  RebalanceResult result;
  size_t done = 0;
  Status stopped = {};
  Status in_doubt = {};  // of a swap that may still happen
};

}  // namespace

RebalancePlan PlanRebalance(const ClusterView& view) {
  RebalancePlan plan;
  plan.unhealthy = view.unreadable.size();
  Balance balance(view);
  std::vector<Movable> movable = FindMovable(view, balance, plan);
  for (auto step : {&Balance::MoveReplicas, &Balance::MoveLeader}) {
    for (bool moved = true; std::exchange(moved, false);) {
      for (Movable& each : movable) moved = (balance.*step)(each.move.to) || moved;
    }
  }
  for (Movable& each : movable) {
    const loglets::Placement& to = each.move.to;
    if (!balance.Usable(to.nodes) && to.nodes == each.from.nodes) {
      ++plan.unhealthy;
      continue;
    }
    if (each.lopsided || to.sequencer != each.from.sequencer ||
        !std::ranges::is_permutation(to.nodes, each.from.nodes))
      plan.moves.push_back(std::move(each.move));
  }
  return plan;
}

Task<StatusOr<RebalanceResult>> Rebalance(Cluster* cluster, bool dry_run, Progress tell) {
  LookOptions options;
  options.skip_deleted = true;
  const ClusterView view = co_await Look(*cluster, options);
  VLOG_CO_RETURN_IF_ERROR(view.metastore);
  VLOG_CO_RETURN_IF_ERROR(view.whole);
  RebalanceRun run{cluster, dry_run, std::move(tell), {PlanRebalance(view)}};
  const size_t moves = run.result.plan.moves.size();
  Status ended;
  for (size_t first = 0;; first += kSwapsPerRound) {
    StatusOr<std::vector<NodeId>> in_service = co_await cluster->metastore().NodesInService();
    ended = in_service.status();
    if (ended.ok() && *in_service != view.InService())
      ended = absl::UnavailableError(
          "the rebalance has stopped, because the nodes in service have changed; run it again");
    ended.Update(run.stopped);
    if (!ended.ok() || first >= moves) break;
    async::IndexedWork move = [&run, first](size_t number) { return run.Move(first + number); };
    co_await async::ForEach(&cluster->env().scheduler(), std::min(kSwapsPerRound, moves - first),
                            kSwapsAtOnce, std::move(move));
  }
  VLOG_CO_RETURN_IF_ERROR(run.in_doubt);
  VLOG_CO_RETURN_IF_ERROR(ended);
  co_return std::move(run.result);
}

}  // namespace vlog::client

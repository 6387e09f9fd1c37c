#include "client/cluster_admin.h"

#include <algorithm>

#include "absl/strings/str_join.h"
#include "client/log_health.h"
#include "client/member_attempts.h"
#include "client/operations.h"
#include "client/swap.h"
#include "consensus/quorum.h"
#include "virtuallog/store_calls.h"

namespace vlog::client {
namespace {

Task<StatusOr<Cluster*>> NodesOfStore(virtuallog::LogStore* store) {
  auto* cluster = dynamic_cast<Cluster*>(store);
  if (cluster == nullptr)
    co_return absl::InvalidArgumentError("this call needs a cluster, but the store is a directory");
  Status found = co_await cluster->AwaitNodes();
  VLOG_CO_RETURN_IF_ERROR(found);
  co_return cluster;
}

// Logs the steps of one operation. After any of them, an error must not claim to have had no
// effect.
struct OperationSteps {
  explicit OperationSteps(Cluster* cluster)
      : tell([this, cluster](const std::string& step) {
          any = true;
          cluster->env().Log(Severity::kInfo, step);
        }) {}

  [[nodiscard]] StatusOr<Notes> End(StatusOr<OperationResult> result) const {
    if (result.ok() && result->unsafe.empty()) return std::move(result->notes);
    Status error = result.status();
    if (result.ok())
      error = absl::UnavailableError("the node is drained, but do not stop it yet: " +
                                     absl::StrJoin(result->unsafe, "; "));
    if (!any) return error;
    return WithCauses(
        absl::UnknownError("the change to the cluster stopped partway: " + Message(error)),
        CausesOf(error));
  }

  bool any = false;
  const Progress tell;
};

ClusterStatus::Node SummaryOfNode(const ClusterView& view, NodeId id, const NodeView& node) {
  std::vector<NodeId> in_service =
      view.metastore.ok() ? view.InService() : NodesOf(view.voters.acceptors);
  return {id.value(), node.member.address, node.serves(), std::ranges::count(in_service, id) > 0,
          ProblemOfNode(view, id)};
}

ClusterStatus::Log SummaryOfLog(const ClusterView& view, const LogView& log) {
  const LogHealth health = HealthOf(view, log);
  ClusterStatus::Log summary;
  summary.name = log.name;
  if (log.open_segment() != nullptr) summary.loglet_type = log.open_segment()->kind;
  if (!health.sequencers.empty()) summary.leader = health.sequencers.front().node.value();
  if (health.leader) summary.leader = health.leader->value();
  for (const CopyHealth& copy : health.copies)
    summary.replicas.push_back(copy.replica.node.value());
  summary.write_quorum = health.write_quorum;
  summary.problem = health.problem;
  std::vector<LogProblem> others = ProblemsOf(view, log);
  if (summary.problem.empty() && !others.empty()) summary.problem = others.front().problem.text;
  return summary;
}

}  // namespace

Task<StatusOr<ClusterStatus>> ReadClusterStatus(virtuallog::LogStore* cluster) {
  VLOG_CO_CANCELLABLE(DetachRead(*cluster, ReadClusterStatus(cluster)));
  StatusOr<Cluster*> nodes = co_await NodesOfStore(cluster);
  VLOG_CO_RETURN_IF_ERROR(nodes);
  LookOptions options;
  options.survey = true;
  options.skip_deleted = true;
  ClusterView view = co_await Look(**nodes, options);
  ClusterStatus status;
  status.available = QuorumsLive(view);
  status.replicated = IsReplicated(view);
  status.problem = Message(view.metastore.ok() ? view.whole : view.metastore);
  for (const auto& [id, node] : view.nodes) status.nodes.push_back(SummaryOfNode(view, id, node));
  for (const LogView& log : view.logs) status.logs.push_back(SummaryOfLog(view, log));
  for (const UnreadableLog& log : view.unreadable) {
    status.logs.emplace_back().name = log.name;
    status.logs.back().problem = Message(log.why);
  }
  co_return std::move(status);
}

Task<StatusOr<Notes>> AddNode(virtuallog::LogStore* cluster, uint64_t node, std::string address) {
  return AttemptToAdd(cluster, nullptr, node, std::move(address));
}

Task<StatusOr<Notes>> AttemptToAdd(virtuallog::LogStore* cluster, SharedGate gate, uint64_t node,
                                   std::string address) {
  VLOG_CO_CANCELLABLE(DetachChange(*cluster, [&](SharedGate own) {
    return AttemptToAdd(cluster, std::move(own), node, std::move(address));
  }));
  StatusOr<Cluster*> nodes = co_await NodesOfStore(cluster);
  VLOG_CO_RETURN_IF_ERROR(nodes);
  if (!address.empty()) {
    StatusOr<env::Address> parsed = env::Address::Parse(address);
    VLOG_CO_RETURN_IF_ERROR(parsed);
    Status found = co_await (*nodes)->nodes().Introduce(NodeId(node), *parsed);
    VLOG_CO_RETURN_IF_ERROR(found);
  } else if (const server::Members& known = (*nodes)->members();
             !known.nodes.contains(NodeId(node)) &&
             std::ranges::count(known.removed, NodeId(node)) == 0) {
    co_return absl::InvalidArgumentError(
        absl::StrCat("node ", node,
                     " is not known here (it is not in the cluster's member list); start it, and "
                     "pass its address"));
  }
  OperationSteps steps(*nodes);
  co_return steps.End(co_await Undrain(**nodes, NodeId(node), steps.tell, gate));
}

Task<StatusOr<Notes>> DrainNode(virtuallog::LogStore* cluster, uint64_t node) {
  return AttemptToDrain(cluster, nullptr, node);
}

Task<StatusOr<Notes>> AttemptToDrain(virtuallog::LogStore* cluster, SharedGate gate,
                                     uint64_t node) {
  VLOG_CO_CANCELLABLE(DetachChange(
      *cluster, [&](SharedGate own) { return AttemptToDrain(cluster, std::move(own), node); }));
  StatusOr<Cluster*> nodes = co_await NodesOfStore(cluster);
  VLOG_CO_RETURN_IF_ERROR(nodes);
  OperationSteps steps(*nodes);
  co_return steps.End(co_await Drain(**nodes, NodeId(node), steps.tell, gate));
}

Task<StatusOr<Notes>> RemoveNode(virtuallog::LogStore* cluster, uint64_t node,
                                 bool allow_fewer_copies) {
  return AttemptToRemove(cluster, nullptr, node, allow_fewer_copies);
}

Task<StatusOr<Notes>> AttemptToRemove(virtuallog::LogStore* cluster, SharedGate gate, uint64_t node,
                                      bool allow_fewer_copies) {
  VLOG_CO_CANCELLABLE(DetachChange(*cluster, [&](SharedGate own) {
    return AttemptToRemove(cluster, std::move(own), node, allow_fewer_copies);
  }));
  StatusOr<Cluster*> nodes = co_await NodesOfStore(cluster);
  VLOG_CO_RETURN_IF_ERROR(nodes);
  OperationSteps steps(*nodes);
  co_return steps.End(
      co_await Remove(**nodes, NodeId(node), steps.tell, allow_fewer_copies, nullptr, gate));
}

Task<StatusOr<Notes>> SetReplication(virtuallog::LogStore* cluster, std::string log,
                                     Replication replication) {
  return AttemptToSetReplication(cluster, nullptr, std::move(log), std::move(replication));
}

Task<StatusOr<Notes>> AttemptToSetReplication(virtuallog::LogStore* cluster, SharedGate gate,
                                              std::string log, Replication replication) {
  VLOG_CO_CANCELLABLE(DetachChange(*cluster, [&](SharedGate own) {
    return AttemptToSetReplication(cluster, std::move(own), std::move(log), std::move(replication));
  }));
  StatusOr<Cluster*> nodes = co_await NodesOfStore(cluster);
  VLOG_CO_RETURN_IF_ERROR(nodes);
  SwapOptions options{.leader = replication.leader,
                      .nodes = replication.nodes,
                      .replicas = replication.replicas,
                      .write_quorum = replication.write_quorum,
                      .allow_fewer_copies = replication.allow_fewer_copies,
                      .reason = "the replication policy was changed"};
  if (options.write_quorum == 0 && options.replicas == 0 && !options.nodes.empty())
    options.write_quorum = static_cast<uint32_t>(consensus::Majority(options.nodes.size()));
  const StatusOr<virtuallog::HeldLog> opened = co_await (*nodes)->HoldLog(log, nullptr);
  VLOG_CO_RETURN_IF_ERROR(opened);
  StatusOr<SwapResult> swapped =
      co_await PlanAndSwap(*nodes, opened->get(), std::move(options), std::move(gate));
  VLOG_CO_RETURN_IF_ERROR(swapped);
  co_return std::move(swapped->notes);
}

}  // namespace vlog::client

// An operator's changes to simulated clusters, and an oracle that reads their disks.
#ifndef VLOG_TESTS_SCENARIO_LIFECYCLE_H_
#define VLOG_TESTS_SCENARIO_LIFECYCLE_H_

#include <set>
#include <string>
#include <vector>

#include "client/log_health.h"
#include "client/operations.h"
#include "scenario/operator_world.h"
#include "server/kinds.h"
#include "sim/world/stored_replicas.h"

namespace vlog::testing::lifecycle {

inline client::NewLog OfKind(const std::string& kind) {
  client::NewLog made;
  made.kind = kind;
  return made;
}

using Operation = Task<StatusOr<client::OperationResult>> (*)(client::Cluster&, NodeId,
                                                              client::Progress);

// As the command line does it: with a new client that knows one address.
inline Status Operate(NodeWorld& nodes, uint64_t seed, Operation operation, uint64_t node) {
  Person person(nodes, "operator");
  person.Connect(seed);
  return person.Run(operation(*person.cluster, NodeId(node), Ignore)).status();
}

inline Task<StatusOr<client::OperationResult>> Remove(client::Cluster& cluster, NodeId node,
                                                      client::Progress tell) {
  return client::Remove(cluster, node, std::move(tell));
}

inline Task<StatusOr<client::OperationResult>> RemoveAnyway(client::Cluster& cluster, NodeId node,
                                                            client::Progress tell) {
  return client::Remove(cluster, node, std::move(tell), /*allow_fewer_copies=*/true);
}

// What 'vlog status --check' says is wrong with the one log.
inline std::string Problems(OperatorWorld& world) {
  client::LookOptions options;
  options.survey = true;
  client::ClusterView view = world.user.Run(client::Look(*world.user.cluster, options));
  if (!view.metastore.ok()) return Message(view.metastore);
  if (!view.unreadable.empty()) return Message(view.unreadable[0].why);
  REQUIRE(view.logs.size() == 1);
  std::string text;
  for (const client::LogProblem& each : client::ProblemsOf(view, view.logs[0])) {
    text += each.problem.text + ";";
  }
  return text;
}

inline client::LogView OnlyLog(OperatorWorld& world) {
  client::ClusterView view = world.user.Run(client::Look(*world.user.cluster, {}));
  REQUIRE(view.logs.size() == 1);
  return view.logs[0];
}

// On how many of `nodes` the journal itself holds the record that is on the fewest.
inline size_t FewestStoredReplicas(OperatorWorld& world, const std::set<uint64_t>& nodes) {
  client::LogView log = OnlyLog(world);
  StoredReplicas stored(world.nodes, nodes);
  size_t count = nodes.size();
  while (!stored.FindUnderReplicated(log, Lsn(world.acknowledged.size()), count).empty()) --count;
  return count;
}

inline void StartEmpty(NodeWorld& nodes, uint64_t node, uint64_t seed) {
  nodes.Format(node);
  nodes.SetPeers(node, {seed});
  nodes.Start(node);
  REQUIRE(nodes.AwaitJoined());
}

inline void Add(NodeWorld& nodes, uint64_t node, uint64_t seed) {
  StartEmpty(nodes, node, seed);
  Status added = Operate(nodes, node, client::Undrain, node);
  INFO(added.ToString());
  REQUIRE(added.ok());
}

}  // namespace vlog::testing::lifecycle

#endif  // VLOG_TESTS_SCENARIO_LIFECYCLE_H_

// An operator's changes to simulated clusters, and an oracle that reads their disks.
#ifndef VLOG_TESTS_SCENARIO_LIFECYCLE_H_
#define VLOG_TESTS_SCENARIO_LIFECYCLE_H_

#include <set>
#include <string>
#include <vector>

#include "backup/restore.h"
#include "client/log_health.h"
#include "client/operations.h"
#include "scenario/operator_world.h"
#include "server/kinds.h"
#include "storage/journal_view.h"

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

// The oracle: on how many of `nodes` the journal itself holds the record that is on the fewest.
inline size_t FewestStoredReplicas(OperatorWorld& world, const std::vector<uint64_t>& nodes) {
  std::shared_ptr<const virtuallog::Chain> chain = *world.user.Run(world.log->ReadChain());
  auto kinds = server::HostableKinds();
  std::vector<size_t> replicas(world.acknowledged.size());
  for (uint64_t node : nodes) {
    env::SimEnv& env = world.nodes.env(node);
    auto journal = RunTask(world.nodes.world, env,
                           storage::JournalView::Open(env, "journal", backup::NodeStreamStates()));
    REQUIRE(journal.has_value());
    REQUIRE(journal->ok());
    std::set<uint64_t> held;
    for (const virtuallog::Segment& segment : chain->segments()) {
      uint64_t end = chain->EndOf(segment.index).value_or(Lsn(replicas.size())) - segment.base;
      for (const auto& kind : kinds) {
        if (kind->name() != segment.made.kind) continue;
        LogletId id{"a", segment.index, segment.made.id};
        for (const loglets::Remains& part : kind->Salvage((**journal)->streams(), id)) {
          for (Offset at = part.trim; at < std::min(part.tail, Offset(end)); at += 1) {
            loglets::Remains::Place place = part.find(at, at + 1);
            if (place.from < place.to) held.insert(segment.base.value() + at.value());
          }
        }
      }
    }
    for (uint64_t lsn : held) ++replicas[lsn];
  }
  return *std::min_element(replicas.begin(), replicas.end());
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

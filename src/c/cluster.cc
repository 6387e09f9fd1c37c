// vlog_cluster_*().
#include "base/json_text.h"
#include "c/op.h"
#include "c/vlog_cluster.h"
#include "client/member_attempts.h"

namespace vlog::c {
namespace {

Outcome OutcomeOfCluster(const client::ClusterStatus& status) {
  JsonArray nodes;
  for (const client::ClusterStatus::Node& node : status.nodes) {
    JsonObject json;
    json.Number("id", node.id).Text("address", node.address).Bool("up", node.up);
    nodes.Raw(json.Bool("in_service", node.in_service).Text("problem", node.problem).Finish());
  }
  JsonArray logs;
  for (const client::ClusterStatus::Log& log : status.logs) {
    JsonArray replicas;
    for (uint64_t node : log.replicas) replicas.Raw(std::to_string(node));
    JsonObject json;
    json.Text("name", log.name).Text("loglet_type", log.loglet_type).Number("leader", log.leader);
    json.Raw("replicas", replicas.Finish()).Number("write_quorum", log.write_quorum);
    logs.Raw(json.Text("problem", log.problem).Finish());
  }
  JsonObject json;
  json.Bool("available", status.available).Bool("replicated", status.replicated);
  json.Text("problem", status.problem).Raw("nodes", nodes.Finish()).Raw("logs", logs.Finish());
  return {.text = json.Finish()};
}

Outcome OutcomeOfNotes(const client::Notes& notes) {
  Outcome outcome;
  for (const std::string& note : notes) outcome.records.Add(note);
  return outcome;
}

template <typename Change, typename... Arguments>
StatusOr<vlog_op*> BeginChange(vlog_store* store, Op op, Change change, Arguments... arguments) {
  if (store == nullptr) return Missing("store");
  auto make = [=, loop = store->loop.get(), gate = op.gate](const auto&) {
    return change(&loop->store(), gate, arguments...);
  };
  return BeginTask<client::Notes>(store->loop, std::move(op), make, OutcomeOfNotes);
}

}  // namespace

// C linkage makes these the functions of the header, whatever the namespace.
extern "C" {

vlog_op* vlog_cluster_status(vlog_store* store) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (store == nullptr) return Missing("store");
    auto make = [loop = store->loop.get()](const auto&) {
      return client::ReadClusterStatus(&loop->store());
    };
    return BeginTask<client::ClusterStatus>(store->loop, ops::ReadStatus(), make, OutcomeOfCluster);
  });
}

vlog_op* vlog_cluster_add(vlog_store* store, uint64_t node, const char* address) {
  return Guarded([=] {
    return BeginChange(store, ops::AddNode(node), client::AttemptToAdd, node, TextOr(address));
  });
}

vlog_op* vlog_cluster_drain(vlog_store* store, uint64_t node) {
  return Guarded(
      [=] { return BeginChange(store, ops::DrainNode(node), client::AttemptToDrain, node); });
}

vlog_op* vlog_cluster_remove(vlog_store* store, uint64_t node, int allow_fewer_copies) {
  return Guarded([=] {
    return BeginChange(store, ops::RemoveNode(node), client::AttemptToRemove, node,
                       allow_fewer_copies != 0);
  });
}

vlog_op* vlog_cluster_set_replication(vlog_store* store, const char* log,
                                      const vlog_replication* replication) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    constexpr size_t kFirst = offsetof(vlog_replication, allow_fewer_copies) + sizeof(uint64_t);
    if (log == nullptr) return Missing("log");
    if (replication == nullptr) return Missing("replication");
    StatusOr<vlog_replication> given = TakeStruct(replication, kFirst, "vlog_replication");
    VLOG_RETURN_IF_ERROR(given);
    client::Replication wanted{
        given->replicas, given->write_quorum, {}, given->allow_fewer_copies != 0, given->leader};
    for (const uint64_t* node = given->nodes; node != nullptr && *node != 0; ++node)
      wanted.nodes.push_back(*node);
    return BeginChange(store, ops::SetReplication(log), client::AttemptToSetReplication,
                       std::string(log), wanted);
  });
}

}  // extern "C"

}  // namespace vlog::c

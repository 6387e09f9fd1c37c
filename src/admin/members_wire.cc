// The request and the reply of kMembersMethod.
#include <algorithm>

#include "admin/node.pb.h"
#include "admin/node_wire.h"

namespace vlog::server {

std::string EncodeUnreachable(const std::vector<NodeId>& nodes) {
  pb::MembersRequest out;
  for (NodeId node : nodes) out.add_unreachable(node.value());
  return out.SerializeAsString();
}

std::vector<NodeId> DecodeUnreachable(const std::string& header) {
  pb::MembersRequest in;
  if (!in.ParseFromString(header)) return {};
  return std::vector<NodeId>(in.unreachable().begin(), in.unreachable().end());
}

rpc::Message EncodeMembers(const Members& members, const Vitals& vitals) {
  pb::MembersReply out;
  out.set_cluster(members.cluster.value());
  out.set_cluster_name(members.cluster_name);
  for (const auto& [node, member] : members.nodes) {
    pb::Member* added = out.add_members();
    added->set_node(node.value());
    added->set_name(member.name);
    added->set_address(member.address);
  }
  out.mutable_new_logs()->set_kind(members.new_logs.kind);
  out.mutable_new_logs()->set_replicas(members.new_logs.replicas);
  out.mutable_new_logs()->set_write_quorum(members.new_logs.write_quorum);
  out.set_max_record_bytes(members.max_record_bytes);
  if (members.tls_grace) out.set_tls_grace_ns(members.tls_grace->count());
  for (const auto& [name, all] : members.protocols)
    all ? out.add_in_sync_protocols(name) : out.add_majority_protocols(name);
  out.set_cluster_incarnation(members.cluster_incarnation);
  for (NodeId node : members.voters) out.add_voters(node.value());
  for (NodeId node : members.removed) out.add_removed(node.value());
  out.set_round_trip_ns(static_cast<uint64_t>(vitals.round_trip.count()));
  out.set_wall_millis(vitals.now.unix_millis);
  if (vitals.disk_free) out.set_disk_free(*vitals.disk_free);
  for (const auto& [replica, life] : vitals.served) {
    pb::ServedLife* added = out.add_served();
    added->set_node(replica.node.value());
    added->set_disk(replica.disk.value());
    added->set_incarnation(life.incarnation.value());
    added->set_instance(life.instance);
    added->set_reached(life.reached);
  }
  return rpc::Message(out.SerializeAsString());
}

StatusOr<Members> DecodeMembers(const rpc::Reply& reply, Vitals* vitals) {
  pb::MembersReply in;
  if (!in.ParseFromString(reply.header))
    return absl::InvalidArgumentError("cannot parse the node's reply");
  Members members;
  members.cluster = ClusterId(in.cluster());
  members.cluster_name = in.cluster_name();
  for (const pb::Member& member : in.members()) {
    members.nodes[NodeId(member.node())] = {member.name(), member.address()};
  }
  members.new_logs.kind = in.new_logs().kind();
  members.new_logs.replicas = in.new_logs().replicas();
  members.new_logs.write_quorum = in.new_logs().write_quorum();
  members.max_record_bytes = in.max_record_bytes();
  if (in.has_tls_grace_ns()) members.tls_grace = Duration(in.tls_grace_ns());
  for (const std::string& name : in.majority_protocols()) members.protocols[name] = false;
  for (const std::string& name : in.in_sync_protocols()) members.protocols[name] = true;
  members.cluster_incarnation = in.cluster_incarnation();
  for (uint64_t node : in.voters()) members.voters.emplace_back(node);
  for (uint64_t node : in.removed()) members.removed.emplace_back(node);
  if (vitals == nullptr) return members;
  vitals->now.unix_millis = in.wall_millis();
  if (in.has_disk_free()) vitals->disk_free = in.disk_free();
  vitals->round_trip = Duration(std::min<uint64_t>(in.round_trip_ns(), Duration::max().count()));
  for (const pb::ServedLife& life : in.served()) {
    vitals->served[{NodeId(life.node()), DiskId(life.disk())}] = {
        Incarnation(life.incarnation()), life.instance(), /*named=*/true, life.reached()};
  }
  return members;
}

}  // namespace vlog::server

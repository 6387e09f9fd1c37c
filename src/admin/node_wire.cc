#include "admin/node_wire.h"

#include "admin/node.pb.h"
#include "metastore/paxos/directory.h"

namespace vlog::server {
namespace {

void Put(const std::vector<Replica>& replicas,
         google::protobuf::RepeatedPtrField<pb::Replica>* out) {
  for (const Replica& replica : replicas) {
    pb::Replica* added = out->Add();
    added->set_node(replica.node.value());
    added->set_disk(replica.disk.value());
  }
}

std::vector<Replica> Get(const google::protobuf::RepeatedPtrField<pb::Replica>& in) {
  std::vector<Replica> replicas;
  for (const pb::Replica& replica : in) {
    replicas.push_back({NodeId(replica.node()), DiskId(replica.disk())});
  }
  return replicas;
}

void Put(const LogletStatus& status, pb::Loglet* out) {
  out->set_kind(status.kind);
  out->set_log(status.loglet.id.log);
  out->set_segment(status.loglet.id.segment.value());
  out->set_proposal(status.loglet.id.proposal.value());
  out->set_role(status.loglet.role);
  out->set_trim(status.loglet.trim.value());
  out->set_tail(status.loglet.tail.value());
  out->set_known_tail(status.loglet.known_tail.value());
  out->set_sealed(status.loglet.sealed);
  out->set_no_vote(status.loglet.no_vote);
}

LogletStatus Get(const pb::Loglet& in) {
  LogletStatus status;
  status.kind = in.kind();
  status.loglet.id = {in.log(), SegmentIndex(in.segment()), ProposalId(in.proposal())};
  status.loglet.role = in.role();
  status.loglet.trim = Offset(in.trim());
  status.loglet.tail = Offset(in.tail());
  status.loglet.known_tail = Offset(in.known_tail());
  status.loglet.sealed = in.sealed();
  status.loglet.no_vote = in.no_vote();
  return status;
}

void Put(const PeerStatus& peer, pb::PeerStatus* out) {
  out->set_node(peer.node.value());
  out->set_name(peer.name);
  if (peer.zone) out->set_zone(*peer.zone);
  out->set_address(peer.address);
  out->set_incarnation(peer.incarnation.value());
  out->set_disk(peer.disk.value());
  out->set_heard(peer.silence.has_value());
  if (peer.silence) out->set_silent_ns(static_cast<uint64_t>(peer.silence->count()));
  out->set_failure(peer.failure);
}

// A duration from outside; what does not fit is the longest one.
Duration GetDuration(uint64_t nanoseconds) {
  auto most = static_cast<uint64_t>(Duration::max().count());
  return Duration(static_cast<int64_t>(std::min(nanoseconds, most)));
}

PeerStatus Get(const pb::PeerStatus& in) {
  PeerStatus peer;
  peer.node = NodeId(in.node());
  peer.name = in.name();
  if (in.has_zone()) peer.zone = in.zone();
  peer.address = in.address();
  peer.incarnation = Incarnation(in.incarnation());
  peer.disk = DiskId(in.disk());
  if (in.heard()) peer.silence = GetDuration(in.silent_ns());
  peer.failure = in.failure();
  return peer;
}

void Put(const TlsStatus& tls, pb::TlsStatus* out) {
  out->set_mode(tls.mode);
  for (const TlsStatus::End& end : tls.certificates) {
    pb::CertificateEnd* added = out->add_certificates();
    added->set_name(end.name);
    added->set_unix_millis(end.ends.unix_millis);
  }
  for (const std::string& problem : tls.problems) out->add_problems(problem);
  for (const std::string& peer : tls.plain) out->add_plain(peer);
  out->set_cut_off(tls.cut_off);
  for (const std::string& key : tls.keys) out->add_keys(key);
}

TlsStatus Get(const pb::TlsStatus& in) {
  TlsStatus tls;
  tls.mode = in.mode();
  for (const pb::CertificateEnd& end : in.certificates()) {
    tls.certificates.push_back({end.name(), WallTime{end.unix_millis()}});
  }
  tls.problems.assign(in.problems().begin(), in.problems().end());
  tls.plain.assign(in.plain().begin(), in.plain().end());
  tls.cut_off = in.cut_off();
  tls.keys.assign(in.keys().begin(), in.keys().end());
  return tls;
}

void Put(const ScrubStatus& scrub, pb::ScrubStatus* out) {
  out->set_begun(scrub.begun);
  out->set_finished(scrub.finished);
  out->set_files(scrub.files);
  out->set_files_done(scrub.files_done);
  out->set_bytes(scrub.bytes);
  out->set_found(scrub.found);
  out->set_corrupt_replicas(scrub.corrupt_replicas);
  out->set_problem(scrub.problem);
  out->set_beyond_repair(scrub.beyond_repair);
  out->set_finished_at_ms(scrub.finished_at.unix_millis);
}

ScrubStatus Get(const pb::ScrubStatus& in) {
  return {
      in.begun(), in.finished(), WallTime{in.finished_at_ms()}, in.files(),   in.files_done(),
      in.bytes(), in.found(),    in.corrupt_replicas(),         in.problem(), in.beyond_repair()};
}

void Put(const JournalStatus& journal, pb::JournalStatus* out) {
  out->set_groups(journal.stats.groups);
  out->set_entries(journal.stats.entries);
  out->set_bytes(journal.stats.bytes);
  out->set_segments(journal.segments);
  out->set_damaged(journal.damaged);
  out->set_problem(journal.problem);
  out->set_full(journal.full);
  Put(journal.scrub, out->mutable_scrub());
  if (journal.disk_free) out->set_disk_free(*journal.disk_free);
  if (journal.copy_room) out->set_copy_room(*journal.copy_room);
}

JournalStatus Get(const pb::JournalStatus& in) {
  JournalStatus journal;
  journal.stats = {in.groups(), in.entries(), in.bytes()};
  journal.segments = in.segments();
  journal.damaged = in.damaged();
  journal.problem = in.problem();
  journal.full = in.full();
  journal.scrub = Get(in.scrub());
  if (in.has_disk_free()) journal.disk_free = in.disk_free();
  if (in.has_copy_room()) journal.copy_room = in.copy_room();
  return journal;
}

void Put(const rpc::ServerStats& stats, pb::RpcStatus* out) {
  out->set_accepted(stats.accepted);
  out->set_refused_handshakes(stats.refused_handshakes);
  out->set_refused_connections(stats.refused_connections);
  out->set_malformed(stats.malformed);
  out->set_silent(stats.silent);
  out->set_requests(stats.requests);
  out->set_replies(stats.replies);
  out->set_errors(stats.errors);
  out->set_unknown_methods(stats.unknown_methods);
  out->set_streams(stats.streams);
  out->set_pushes(stats.pushes);
  out->set_pushed_bytes(stats.pushed_bytes);
  out->set_paused_reads(stats.paused_reads);
  out->set_accept_failures(stats.accept_failures);
  out->set_expired(stats.expired);
  out->set_connections(stats.connections);
  out->set_bytes(stats.bytes);
}

rpc::ServerStats Get(const pb::RpcStatus& in) {
  rpc::ServerStats stats;
  stats.accepted = in.accepted();
  stats.refused_handshakes = in.refused_handshakes();
  stats.refused_connections = in.refused_connections();
  stats.malformed = in.malformed();
  stats.silent = in.silent();
  stats.requests = in.requests();
  stats.replies = in.replies();
  stats.errors = in.errors();
  stats.unknown_methods = in.unknown_methods();
  stats.streams = in.streams();
  stats.pushes = in.pushes();
  stats.pushed_bytes = in.pushed_bytes();
  stats.paused_reads = in.paused_reads();
  stats.accept_failures = in.accept_failures();
  stats.expired = in.expired();
  stats.connections = in.connections();
  stats.bytes = in.bytes();
  return stats;
}

void Put(const std::map<NodeId, std::string>& addresses,
         google::protobuf::RepeatedPtrField<pb::Member>* out) {
  for (const auto& [node, address] : addresses) {
    pb::Member* added = out->Add();
    added->set_node(node.value());
    added->set_address(address);
  }
}

std::map<NodeId, std::string> Get(const google::protobuf::RepeatedPtrField<pb::Member>& in) {
  std::map<NodeId, std::string> addresses;
  for (const pb::Member& member : in) addresses[NodeId(member.node())] = member.address();
  return addresses;
}

template <typename T>
Status Parse(std::string_view data, T* out) {
  if (out->ParseFromArray(data.data(), static_cast<int>(data.size()))) return absl::OkStatus();
  return absl::InvalidArgumentError("cannot parse the node's reply");
}

void PutLoad(const LoadStatus& load, pb::LoadStatus* out) {
  out->set_stalled_ns(load.stalled.count());
  out->set_disk_delay_ns(load.disk_delay.count());
  out->set_link_delay_ns(load.link_delay.count());
  out->set_queued_bytes(load.queued_bytes);
  for (NodeId node : load.unheard) out->add_unheard(node.value());
  out->set_impaired(load.impaired);
  out->set_problem(load.problem);
}

LoadStatus GetLoad(const pb::LoadStatus& in) {
  return {Duration(in.stalled_ns()),
          Duration(in.disk_delay_ns()),
          Duration(in.link_delay_ns()),
          in.queued_bytes(),
          std::vector<NodeId>(in.unheard().begin(), in.unheard().end()),
          in.impaired(),
          in.problem()};
}

}  // namespace

rpc::Message EncodeStatus(const NodeStatus& status) {
  pb::Status out;
  out.set_cluster(status.identity.cluster.value());
  out.set_cluster_name(status.identity.cluster_name);
  out.set_node(status.identity.node.value());
  out.set_disk(status.identity.disk.value());
  out.set_incarnation(status.identity.incarnation.value());
  out.set_name(status.name);
  out.set_zone(status.zone);
  out.set_process(status.process);
  out.set_version(status.version);
  out.set_state(static_cast<uint32_t>(status.state));
  out.set_problem(status.problem);
  out.set_unreached(status.unreached);
  PutLoad(status.load, out.mutable_load());
  out.set_uptime_ns(static_cast<uint64_t>(status.uptime.count()));
  out.set_listen(status.listen);
  out.set_advertise(status.advertise);
  Put(status.first_acceptors, out.mutable_first_acceptors());
  out.set_votes(status.votes);
  out.set_lost_votes(status.lost_votes);
  out.set_directory_version(status.directory_version.value());
  Put(status.voters, out.mutable_voters());
  Put(status.journal, out.mutable_journal());
  Put(status.rpc, out.mutable_rpc());
  Put(status.tls, out.mutable_tls());
  for (const PeerStatus& peer : status.peers) Put(peer, out.add_peers());
  out.set_loglet_count(status.loglet_count);
  for (const LogSize& each : status.largest_logs) {
    auto* added = out.add_largest_logs();
    added->set_log(each.log);
    added->set_stored_bytes(each.bytes);
  }
  for (const LogletStatus& loglet : status.loglets) Put(loglet, out.add_loglets());
  return rpc::Message(std::string(), rpc::Payload(Bytes(out.SerializeAsString())));
}

StatusOr<NodeStatus> DecodeStatus(const rpc::Reply& reply) {
  pb::Status in;
  Status parsed = Parse(reply.payload.view(), &in);
  VLOG_RETURN_IF_ERROR(parsed);
  NodeStatus status;
  status.identity.cluster = ClusterId(in.cluster());
  status.identity.cluster_name = in.cluster_name();
  status.identity.node = NodeId(in.node());
  status.identity.disk = DiskId(in.disk());
  status.identity.incarnation = Incarnation(in.incarnation());
  status.name = in.name();
  status.zone = in.zone();
  status.process = in.process();
  status.version = in.version();
  status.state = static_cast<NodeState>(in.state());
  status.problem = in.problem();
  status.unreached = in.unreached();
  status.load = GetLoad(in.load());
  status.uptime = GetDuration(in.uptime_ns());
  status.listen = in.listen();
  status.advertise = in.advertise();
  status.first_acceptors = Get(in.first_acceptors());
  status.votes = in.votes();
  status.lost_votes = in.lost_votes();
  status.directory_version = Version(in.directory_version());
  status.voters = Get(in.voters());
  status.journal = Get(in.journal());
  status.rpc = Get(in.rpc());
  status.tls = Get(in.tls());
  for (const pb::PeerStatus& peer : in.peers()) status.peers.push_back(Get(peer));
  for (const auto& each : in.largest_logs())
    status.largest_logs.push_back({each.log(), each.stored_bytes()});
  status.loglet_count = in.loglet_count();
  for (const pb::Loglet& loglet : in.loglets()) status.loglets.push_back(Get(loglet));
  return status;
}

std::vector<NodeId> Roster::Removed() const {
  std::vector<NodeId> removed;
  for (const Replica& each : retired) {
    auto same = [&each](const Replica& voter) { return voter.node == each.node; };
    // An older program may have let the node join again without erasing the mark.
    bool votes = std::any_of(voters.begin(), voters.end(), same);
    if (each == metastore::RemovalOf(each.node) && !votes) removed.push_back(each.node);
  }
  return removed;
}

rpc::Message EncodeOrigin(const Origin& origin) {
  pb::OriginReply out;
  for (NodeId node : origin.configured) out.add_configured(node.value());
  Put(origin.first_acceptors, out.mutable_first_acceptors());
  Put(origin.retired, out.mutable_retired());
  out.mutable_connection()->set_connected(origin.connection.connected);
  out.mutable_connection()->set_tried(origin.connection.tried);
  out.mutable_connection()->set_error(origin.connection.error);
  out.set_catalog_version(origin.roster.version.value());
  Put(origin.roster.voters, out.mutable_voters());
  Put(origin.roster.addresses, out.mutable_addresses());
  Put(origin.configured_addresses, out.mutable_configured_addresses());
  out.set_round_trip_ns(static_cast<uint64_t>(origin.round_trip.count()));
  out.set_started_without_peers(origin.started_without_peers);
  out.set_stale(origin.stale);
  return rpc::Message(out.SerializeAsString());
}

StatusOr<Origin> DecodeOrigin(const rpc::Reply& reply) {
  pb::OriginReply in;
  Status parsed = Parse(reply.header, &in);
  VLOG_RETURN_IF_ERROR(parsed);
  Origin origin;
  for (uint64_t node : in.configured()) origin.configured.push_back(NodeId(node));
  origin.first_acceptors = Get(in.first_acceptors());
  origin.retired = Get(in.retired());
  const pb::ConnectionWord& word = in.connection();
  origin.connection = {word.connected(), word.tried(), word.error()};
  origin.roster = {Version(in.catalog_version()), Get(in.voters()), Get(in.addresses()),
                   origin.retired};
  origin.configured_addresses = Get(in.configured_addresses());
  origin.round_trip = GetDuration(in.round_trip_ns());
  origin.started_without_peers = in.started_without_peers();
  origin.stale = in.stale();
  return origin;
}

std::string EncodeScrub(const ScrubCall& call) {
  pb::Scrub out;
  out.set_pass(call.pass);
  out.set_rate(call.rate);
  Put(call.status, out.mutable_status());
  return out.SerializeAsString();
}

StatusOr<ScrubCall> DecodeScrub(const std::string& header) {
  pb::Scrub in;
  Status parsed = Parse(header, &in);
  VLOG_RETURN_IF_ERROR(parsed);
  return ScrubCall{in.pass(), in.rate(), Get(in.status())};
}

}  // namespace vlog::server

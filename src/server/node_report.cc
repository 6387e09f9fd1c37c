// What a node says about itself and its cluster.
#include <algorithm>
#include <bit>
#include <set>

#include "registry/lookup.h"
#include "server/act_server.h"
#include "server/load_watch.h"
#include "server/member_table.h"
#include "server/move_table.h"
#include "server/node.h"
#include "server/scrubber.h"
#include "server/stream_owners.h"
#include "server/tls_watch.h"

namespace vlog::server {
namespace {

// How often a node looks whether its journal still works.
constexpr Duration kJournalWatch = std::chrono::milliseconds(50);
// The same for the room on its disk.
constexpr Duration kDiskWatch = std::chrono::seconds(1);
constexpr Duration kComplaintsWatch = std::chrono::seconds(1);
constexpr size_t kMostPlainShown = 100;

// Who is connected without a certificate, each process once.
std::vector<std::string> PlainPeers(const rpc::Server& server) {
  std::set<std::string> names;
  for (const std::shared_ptr<const rpc::Peer>& peer : server.peers()) {
    if (peer->certificate != nullptr || names.size() == kMostPlainShown) continue;
    bool node = peer->node != NodeId();
    std::string name = node ? absl::StrCat("node ", peer->node.value()) : peer->process;
    names.insert(name + " at " + peer->address.substr(0, peer->address.rfind(':')));
  }
  return std::vector<std::string>(names.begin(), names.end());
}

std::vector<LogSize> LargestLogs(const Hostables& kinds, const storage::StreamTable& streams,
                                 const std::string& only) {
  constexpr size_t kShown = 20;
  std::map<std::string, uint64_t> by_log;
  for (const storage::Stream* stream : streams.EndingWith(only)) {
    if (stream->StoredBytes() == 0) continue;
    const std::optional<LogletId> id = FindLogletOf(kinds, *stream);
    if (id && (only.empty() || id->log == only)) by_log[id->log] += stream->StoredBytes();
  }
  std::vector<LogSize> logs;
  logs.reserve(by_log.size());
  for (const auto& [log, bytes] : by_log) logs.push_back({log, bytes});
  std::ranges::stable_sort(logs, std::greater(), &LogSize::bytes);
  logs.resize(std::min(logs.size(), kShown));
  return logs;
}

}  // namespace

// A node that was told to take any port can only be reached under the one that it got.
std::string Node::Advertised() const {
  bool derived = config_.network.advertise == config_.network.listen;
  StatusOr<env::Address> address = env::Address::Parse(config_.network.advertise);
  if (!derived || server_ == nullptr || !address.ok()) return config_.network.advertise;
  address->port = server_->address().port;
  return address->ToString();
}

std::string Node::Unreached() const {
  std::string loopback;
  StatusOr<env::Address> listen = env::Address::Parse(config_.network.listen);
  if (server_ != nullptr && listen.ok()) loopback = NameOfLoopback(*listen, server_->address());
  return join_->complaints().Text(Advertised(), loopback, env_.scheduler().Now());
}

Task<void> Node::WatchJournal() {
  Instant due = env_.scheduler().Now();
  while (!stopping_ && failure_.ok()) {
    if (!journal_->status().ok()) Fail(Annotate(journal_->status(), "the journal has failed"));
    load_->Look(std::max(env_.scheduler().Now() - due, Duration(0)), joined());
    // A fixed period would hide pauses of the same period, such as those of a CPU quota.
    due = env_.scheduler().Now() + Duration(env_.RandomBelow(2 * kJournalWatch.count()));
    Status waited = co_await changed_.Wait(due);
    if (absl::IsCancelled(waited)) co_return;
  }
}

Task<void> Node::WatchDisk() {
  constexpr int kFilesPerWatch = 32;
  bool was_full = false;
  uint64_t uncounted = UINT64_MAX;  // the files from before this start
  while (!stopping_ && failure_.ok()) {
    const uint64_t written = journal_->stats().bytes;
    StatusOr<uint64_t> free = co_await env_.disk().FreeBytes();
    if (free.ok()) std::tie(disk_free_, written_by_then_) = std::pair(*free, written);
    bool full = !journal_->full().ok();
    if (full && !was_full)
      log_.Error("the disk is full; rejecting appends", {{"reason", FullDiskText(disk_free_)}});
    if (was_full && !full) log_.Info("the disk has free space again; accepting appends");
    was_full = full;
    Instant next = env_.scheduler().Now() + kDiskWatch;
    Status waited;
    while (waited.ok() && !stopping_ && failure_.ok()) waited = co_await changed_.Wait(next);
    if (absl::IsCancelled(waited)) co_return;
    for (int i = 0; i < kFilesPerWatch && uncounted > 0 && !stopping_; ++i)
      uncounted = co_await journal_->CountFile(uncounted);
  }
}

Task<void> Node::WatchComplaints() {
  std::string told;
  Instant next_look = env_.scheduler().Now() + env::TlsSecurity::kLookEvery;
  while (!stopping_ && failure_.ok()) {
    std::string unreached = Unreached();
    if (unreached != told && !unreached.empty()) {
      log_.Warning("other nodes cannot reach this node", {{"reason", unreached}});
    } else if (unreached != told) {
      log_.Info("other nodes can reach this node again");
    }
    told = std::move(unreached);
    if (tls_watch_ != nullptr && env_.scheduler().Now() >= next_look) {
      tls_watch_->Look(false);
      next_look = env_.scheduler().Now() + env::TlsSecurity::kLookEvery;
    }
    Status waited = co_await changed_.Wait(env_.scheduler().Now() + kComplaintsWatch);
    if (absl::IsCancelled(waited)) co_return;
  }
}

NodeStatus Node::BriefStatus() const {
  NodeStatus status;
  status.identity = identity();
  status.name = config_.node.name;
  status.zone = config_.node.zone;
  status.process = env_.ProcessName();
  status.version = version_;
  status.state = joined() ? NodeState::kServing : NodeState::kJoining;
  status.problem = join_->waiting_for();
  if (stopping_) status.state = NodeState::kStopping;
  if (!failure_.ok()) {
    status.state = NodeState::kFailed;
    status.problem = Message(failure_);
  }
  status.unreached = Unreached();
  status.uptime = env_.scheduler().Now() - started_;
  if (server_ != nullptr) {
    status.listen = server_->address().ToString();
    status.rpc = server_->stats();
  }
  status.advertise = Advertised();
  status.first_acceptors = acceptor_->record().acceptors;
  const Roster& roster = members_->roster();
  status.directory_version = roster.version;
  status.votes = acceptor_->core().votes() &&
                 std::count(roster.voters.begin(), roster.voters.end(), identity().replica()) > 0;
  status.lost_votes = acceptor_->core().formatted() && !acceptor_->core().votes();
  status.voters = roster.voters;
  status.journal.stats = journal_->stats();
  status.journal.segments = journal_->segment_count();
  status.journal.scrub = scrubber_->status();
  // What an earlier recovery has lost stays lost.
  status.journal.damaged =
      std::max<uint64_t>(
          journal_->damage().size(),
          journal_->streams().lost_bound() || !status.journal.scrub.beyond_repair.empty() ? 1 : 0) +
      status.journal.scrub.corrupt_replicas;
  if (!journal_->status().ok()) status.journal.problem = Message(journal_->status());
  status.journal.disk_free = disk_free_;
  status.journal.copy_room = CopyRoom();
  if (!journal_->full().ok()) status.journal.full = FullDiskText(disk_free_);
  status.tls.mode = "off";
  if (tls_) status.tls = tls_();
  if (tls_watch_ != nullptr) status.tls = tls_watch_->status();
  status.tls.cut_off = CertificateTrouble();
  if (!status.tls.cut_off.empty()) status.tls.problems.push_back(status.tls.cut_off);
  if (status.tls.mode == "both" && server_ != nullptr) status.tls.plain = PlainPeers(*server_);
  status.peers = PeerStatuses();
  status.load = load_->status();
  const size_t backlog = watch_ == nullptr ? 0 : watch_->monitor().backlog();
  if (backlog > 0 && status.load.problem.empty())
    status.load.problem = absl::StrCat(backlog, " logs wait to be checked or recovered");
  if (watch_ != nullptr) status.catching_up = watch_->monitor().catch_up().WaitsFor();
  return status;
}

NodeStatus Node::status(const std::string& logs) const {
  NodeStatus status = BriefStatus();
  AddLoglets(logs, &status);
  status.fsync_nanos = std::make_shared<Histogram>(journal_->load().write_nanos());
  status.commit_nanos = std::make_shared<Histogram>(*commit_nanos_);
  status.rehome_bytes = moves_->bytes();
  status.failovers = failovers_;
  const std::string only = logs == rpc::kAllLogs ? "" : logs;
  status.largest_logs = LargestLogs(kinds_, journal_->streams(), only);
  if (watch_ != nullptr) status.consumers = watch_->consumers();
  if (acts_ != nullptr) status.kept = acts_->kept_logs();
  virtuallog::FaultCounts faults = {};
  // Each of these visits all logs.
  if (watch_ != nullptr && only.empty()) {
    status.fullest_chain = watch_->monitor().FullestChain();
    status.under_replicated_bytes = watch_->monitor().under_replicated_bytes();
    faults = watch_->monitor().faults();
  }
  for (size_t i = 0; i < faults.size(); ++i) {
    status.segment_problems[virtuallog::kFaultNames[i]] = faults[i];
  }
  return status;
}

std::vector<PeerStatus> Node::PeerStatuses() const {
  std::vector<PeerStatus> peers;
  Instant now = env_.scheduler().Now();
  for (const auto& [node, member] : members().nodes) {
    if (node == identity().node) continue;
    if (peers.size() == kMostPeersShown) break;
    rpc::NodeHealth health = peers_->health().Of(node);
    PeerStatus peer;
    peer.node = node;
    peer.name = member.name;
    peer.address = member.address;
    peer.incarnation = health.incarnation;
    peer.disk = health.disk;
    if (peers_->health().zones().contains(node)) peer.zone = peers_->health().zones().at(node);
    if (health.last_heard != Instant()) peer.silence = now - health.last_heard;
    const rpc::Detector& detector = peers_->health().detector();
    peer.round_trip = detector.Of(node).distance;
    peer.delay = detector.Of(node).delay.recurring();
    peer.suspect_after = detector.SilenceBound(node, now);
    if (health.failure) peer.failure = env::ToString(*health.failure);
    peers.push_back(std::move(peer));
  }
  return peers;
}

void Node::AddLoglets(const std::string& logs, NodeStatus* status) const {
  for (const HostedKind& hosted : hosts_) {
    if (!hosted.started) continue;
    for (loglets::HostedLoglet& loglet :
         hosted.host->LogletsOf(logs == rpc::kAllLogs ? "" : logs)) {
      status->loglets.push_back({hosted.name, std::move(loglet)});
    }
  }
  status->loglet_count = status->loglets.size();
  auto open = [](const LogletStatus& each) { return !each.loglet.sealed; };
  std::stable_partition(status->loglets.begin(), status->loglets.end(), open);
  status->loglets.resize(
      std::min(status->loglets.size(), kMostLogletsShown * (logs.empty() ? 1 : 100)));
}

Vitals Node::vitals() const {
  Vitals vitals;
  vitals.now = env_.WallNow();
  vitals.disk_free = disk_free_;
  vitals.round_trip = peers_->health().longest_round_trip();
  for (const auto& [replica, life] : peers_->health().disks().known()) {
    if (life.named && peers_->AddressOf(replica.node)) vitals.served[replica] = life;
  }
  const rpc::Identity& self = peers_->identity();
  if (*reached_ > 0) {
    vitals.served[identity().replica()] = {self.incarnation, self.instance, /*named=*/true,
                                           *reached_};
  }
  return vitals;
}

Members Node::members() const {
  Members members;
  members.cluster = identity().cluster;
  members.cluster_name = identity().cluster_name;
  members.cluster_incarnation = *cluster_incarnation_;
  const Roster& roster = members_->roster();
  for (const Replica& voter : roster.voters) members.voters.push_back(voter.node);
  members.removed = roster.Removed();
  // This node may be a successor of the removed one, and about to be put into service.
  std::erase(members.removed, identity().node);
  for (NodeId node : peers_->Nodes()) {
    members.nodes[node].address = peers_->AddressOf(node).value_or(env::Address()).ToString();
  }
  for (const PeerConfig& peer : config_.peers) {
    if (members.nodes.contains(peer.id)) members.nodes[peer.id] = {peer.name, peer.address};
  }
  members.nodes[identity().node] = {config_.node.name, Advertised()};
  members.max_record_bytes = config_.limits.record;
  if (tls_watch_ != nullptr) members.tls_grace = config_.tls.grace;
  for (const auto& [name, make] : registry::Protocols()) {
    for (const auto& kind : kinds_) {
      if (kind->Serves(name)) members.protocols[name] = registry::TraitsOf(name).in_sync;
    }
  }
  members.new_logs.kind = config_.new_logs.kind;
  members.new_logs.replicas = static_cast<uint32_t>(config_.new_logs.replicas);
  members.new_logs.write_quorum = static_cast<uint32_t>(config_.new_logs.write_quorum);
  return members;
}

Task<void> Node::LoadScrubber() {
  auto repair = [this](virtuallog::SegmentSet segments) {
    if (watch_ != nullptr) watch_->SetCorrupt(std::move(segments));
  };
  Scrubber::Options options{config_.storage.scrub_every, config_.storage.scrub_rate, repair,
                            [this](Status why) { Fail(std::move(why)); }};
  scrubber_ = std::make_unique<Scrubber>(env_, *journal_, kinds_, options, log_.Component("scrub"));
  auto serve = [this](const rpc::Request& request, rpc::Responder respond) {
    StatusOr<ScrubCall> call = DecodeScrub(request.header);
    if (!call.ok()) return respond(call.status());
    respond(rpc::Message(EncodeScrub(scrubber_->Serve(*call)), rpc::Payload()));
  };
  dispatcher_.Register(kScrubMethod, rpc::Access::kOperate, serve);
  return scrubber_->Load();
}

}  // namespace vlog::server

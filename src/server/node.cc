#include "server/node.h"

#include <utility>

#include "admin/cluster_services.h"
#include "admin/node_wire.h"
#include "admin/record_ages.h"
#include "env/real/http/http_server.h"
#include "server/act_server.h"
#include "server/audit.h"
#include "server/engine_link.h"
#include "server/foreign_streams.h"
#include "server/health_wire.h"
#include "server/known_directory.h"
#include "server/load_watch.h"
#include "server/member_table.h"
#include "server/move_table.h"
#include "server/node_limits.h"
#include "server/scrubber.h"
#include "server/tls_watch.h"

namespace vlog::server {

Node::Node(env::Env& env, NodeOptions options, Logger log)
    : env_(env),
      given_(options.config),
      config_(std::move(options.config)),
      kinds_(std::move(options.kinds)),
      client_kinds_(std::move(options.client_kinds)),
      version_(std::move(options.version)),
      tls_(std::move(options.tls)),
      protocols_(options.protocols),
      sweep_(options.sweep),
      strict_access_(options.strict_access),
      needs_default_http_(options.needs_default_http),
      engine_driver_(std::move(options.engine_driver)),
      archive_driver_(std::move(options.archive_driver)),
      on_stall_(std::move(options.on_stall)),
      on_protocol_error_(options.on_protocol_error ? options.on_protocol_error : on_stall_),
      log_(std::move(log)),
      started_(env.scheduler().Now()),
      dispatcher_(env),
      reached_(std::make_shared<uint64_t>(0)),
      progress_(env.scheduler()),
      memory_(env),
      changed_(env.scheduler()),
      keeping_(env.scheduler()),
      tasks_(env.scheduler()) {}

Node::~Node() = default;

Task<StatusOr<std::unique_ptr<Node>>> Node::Start(env::Env& env, NodeOptions options, Logger log) {
  std::unique_ptr<Node> node(new Node(env, std::move(options), std::move(log)));
  Status started = node->ApplySettings();
  if (started.ok()) started = co_await node->OpenDirectory();
  VLOG_CO_RETURN_IF_ERROR(started);
  started = co_await node->OpenJournal();
  VLOG_CO_RETURN_IF_ERROR(started);
  started = co_await node->OpenPeers();
  if (!started.ok()) {
    Status closed = co_await node->journal_->Close();
    co_return started;
  }
  co_await node->LoadScrubber();
  started = co_await node->StartHosts();
  if (started.ok()) started = co_await node->LinkEngine();
  if (started.ok()) started = co_await node->Listen();
  if (started.ok()) started = co_await node->ServePages();
  if (!started.ok()) {
    // Nobody was served: whatever goes wrong now changes nothing.
    Status stopped = co_await node->Stop(env.scheduler().Now());
    co_return started;
  }
  node->keeping_.Spawn(node->KeepMemory());
  node->tasks_.Spawn(node->WatchJournal());
  node->tasks_.Spawn(node->WatchDisk());
  node->tasks_.Spawn(node->scrubber_->Run());
  node->tasks_.Spawn(node->WatchComplaints());
  node->tasks_.Spawn(node->Join());
  co_return std::move(node);
}

Task<Status> Node::OpenDirectory() {
  ExpectedIdentity expected;
  expected.node = config_.node.id;
  expected.cluster = ConfiguredCluster(config_);
  StatusOr<std::unique_ptr<DataDirectory>> directory =
      co_await DataDirectory::Open(env_, std::move(expected));
  VLOG_CO_RETURN_IF_ERROR(directory);
  directory_ = *std::move(directory);
  log_.Info("opened the data directory",
            {{"directory", env_.disk().RootName()},
             {"node", identity().node},
             {"cluster", absl::StrFormat("%016x", identity().cluster.value())},
             {"disk", absl::StrFormat("%016x", identity().disk.value())},
             {"boot", identity().incarnation}});
  StatusOr<std::unique_ptr<OwnLives>> lives = co_await OwnLives::Open(env_);
  VLOG_CO_RETURN_IF_ERROR(lives);
  lives_ = *std::move(lives);
  co_return absl::OkStatus();
}

Task<Status> Node::OpenJournal() {
  Status there = co_await directory_->CheckJournal(kJournalDirectory);
  VLOG_CO_RETURN_IF_ERROR(there);
  storage::JournalOptions options;
  options.segment_bytes = config_.storage.segment_size;
  options.compact_at_close = Duration(0);
  options.backlog_bytes = config_.limits.in_flight / 8;
  options.check_streams = CheckForeignStreams;
  auto factory = [this](const std::string& kind) { return NewStreamState(kinds_, kind); };
  StatusOr<std::unique_ptr<storage::Journal>> journal =
      co_await storage::Journal::Open(env_, kJournalDirectory, options, factory);
  if (absl::IsDataLoss(journal.status())) {
    // The journal's own advice is for an embedded directory.

    co_return absl::DataLossError(
        PayloadOf(journal.status(), storage::kJournalFaultUrl).value_or(Message(journal.status())) +
        "; keep this directory, start the node on an empty disk and run 'vlog replace-disk'");
  }
  VLOG_CO_RETURN_IF_ERROR(journal);
  journal_ = *std::move(journal);
  journal_->OnProgress([this](storage::JournalPosition end) { NoteWritten(end); });
  for (const storage::Damage& damage : journal_->damage()) {
    log_.Error("found corruption in the journal", {{"from", storage::ToString(damage.begin)},
                                                   {"to", storage::ToString(damage.end)},
                                                   {"lost_records", damage.lost_records}});
  }
  Status noted = co_await directory_->NoteJournal();
  if (noted.ok()) noted = co_await lives_->Begin(journal_->id(), ReachOf(journal_->durable_end()));
  if (!noted.ok()) {
    Status closed = co_await journal_->Close();
    co_return noted;
  }
  co_return absl::OkStatus();
}

Task<Status> Node::OpenPeers() {
  rpc::Identity self;
  self.cluster = identity().cluster;
  self.node = identity().node;
  self.incarnation = identity().incarnation;
  self.disk = identity().disk;
  self.instance = env_.RandomId();
  self.process = env_.ProcessName();
  self.protocols = protocols_;
  self.zone = config_.node.zone;
  self.past = lives_->past();
  self.reached = reached_;
  self.cluster_incarnation = cluster_incarnation_;
  peers_ =
      std::make_unique<rpc::Peers>(env_, std::move(self), &dispatcher_, PeersOptionsOf(config_));
  load_ = std::make_unique<LoadWatch>(env_, *journal_, *peers_, log_.Component("load"));
  for (const PeerConfig& peer : config_.peers) {
    StatusOr<env::Address> address = env::Address::Parse(peer.address);
    VLOG_CO_RETURN_IF_ERROR(address);
    peers_->SetAddress(peer.id, *std::move(address));
  }
  co_return co_await memory_.Load(peers_->health().disks());
}

Task<Status> Node::StartHosts() {
  metastore::AcceptorServerOptions voting;
  voting.protocols = [this] { return peers_->health().disks().protocols(); };
  voting.round_trip = [this] { return peers_->round_trip(); };
  voting.report = [log = log_.Component("metastore")](const std::string& name, const Status& why) {
    log.Error("rejected an invalid metastore request", {{"log", name}, {"reason", why}});
  };
  acceptor_ =
      std::make_unique<metastore::AcceptorServer>(env_, *journal_, dispatcher_, std::move(voting));
  std::map<NodeId, std::string> configured;
  for (const PeerConfig& peer : config_.peers) configured[peer.id] = peer.address;
  members_ = std::make_unique<MemberTable>(*peers_, *acceptor_, std::move(configured));
  join_ = std::make_unique<ClusterJoin>(env_, identity(), *lives_, *members_, cluster_incarnation_,
                                        dispatcher_, *peers_, *acceptor_, log_.Component("join"));
  BeginToGuard();
  RegisterMethods();
  // What it says before it knows that its disk is not an old copy may contradict what it said.
  dispatcher_.SetGate([this](rpc::Method method) {
    const bool of_node = method >= rpc::kNodeBase && method < rpc::kNodeEnd;
    if (joined() || rpc::IsDiscovery(method) || (of_node && *cluster_incarnation_ != 0))
      return absl::OkStatus();
    const std::string& why = join_->waiting_for();
    return absl::UnavailableError(
        absl::StrCat("node ", identity().node.value(),
                     " is not ready yet: ", why.empty() ? "it is starting" : why));
  });
  MakeHosts();
  for (HostedKind& hosted : hosts_) {
    Status started = co_await hosted.host->Start();
    if (!started.ok()) co_return Annotate(started, "cannot start loglets of type " + hosted.name);
    hosted.started = true;
  }
  co_return absl::OkStatus();
}

void Node::RegisterMethods() {
  // A status costs in proportion to the logs, and many clients may ask at once.
  auto tell_status = [this, recent = std::map<std::string, rpc::Message>(), until = Instant()](
                         const rpc::Request& request, rpc::Responder respond) mutable {
    if (!request.header.empty() || journal_->streams().streams().size() < kMostLogletsShown)
      return respond(EncodeStatus(StatusFor(request)));
    if (const Instant now = env_.scheduler().Now(); now >= until) {
      recent.clear();
      until = now + std::chrono::seconds(1);
    }
    const bool proven = request.peer != nullptr && request.peer->certificate != nullptr;
    auto [reply, added] = recent.try_emplace(proven ? request.Who() : "");
    if (added) reply->second = EncodeStatus(StatusFor(request));
    respond(reply->second);
  };
  // The rpc budget forgets the requests of a connection that ends, but the journal keeps them.
  dispatcher_.SetPayloadGate([this] {
    if (journal_->QueuedBytes() <= config_.limits.in_flight) return absl::OkStatus();
    return absl::UnavailableError(absl::StrCat("the disk of node ", identity().node.value(),
                                               " has a write backlog above limits.in_flight"));
  });
  auto tell_members = [this](const rpc::Request& request, rpc::Responder respond) {
    for (NodeId node : DecodeUnreachable(request.header)) load_->Complain(node);
    // members() may notice a removal, which changes the vitals. Arguments have no defined order.
    const Members current = members();
    respond(EncodeMembers(current, vitals()));
  };
  dispatcher_.Register(kStatusMethod, rpc::Access::kAnybody, std::move(tell_status));
  dispatcher_.Register(kMembersMethod, rpc::Access::kAnybody, std::move(tell_members));
  dispatcher_.Register(kTestimonyMethod, rpc::Access::kNode,
                       [this](const rpc::Request& request, rpc::Responder respond) {
                         StatusOr<rpc::Message> reply = absl::UnavailableError(
                             "this node's failure detector has not started yet");
                         if (watch_ != nullptr) reply = watch_->health().Testify(request);
                         respond(std::move(reply));
                       });
}

Task<Status> Node::Listen() {
  StatusOr<env::Address> at = env::Address::Parse(config_.network.listen);
  VLOG_CO_RETURN_IF_ERROR(at);
  server_ =
      rpc::NewServer(env_, peers_->identity(), dispatcher_, MakeServerOptions(), &peers_->health());
  Status listening = co_await server_->Listen(*std::move(at));
  if (!listening.ok()) {
    server_ = nullptr;
    co_return Annotate(listening, "network.listen = " + config_.network.listen);
  }
  log_.Info("listens", {{"listen", server_->address().ToString()}, {"advertise", Advertised()}});
  co_return absl::OkStatus();
}

Task<void> Node::Join() {
  Status joined = co_await join_->Join();
  server_->Recheck();  // Requests may be queued from before the incarnation was known.
  if (joined.ok()) joined = co_await BeginToServe();
  if (joined.ok()) {
    if (client_kinds_ && !stopping_) StartWatch();
    if (client_kinds_ && !stopping_) BeginToAct();
    TellJoined();
    joined = co_await join_->Watch();
  }
  if (join_->disk_is_old()) co_await RefuseForGood(joined);
  if (!absl::IsCancelled(joined)) Fail(joined);
}

void Node::TellJoined() {
  changed_.NotifyAll();
  log_.Info("serves", {{"listen", server_->address().ToString()}});
  if (!acceptor_->core().votes()) {
    log_.Error(
        "the journal lost entries, so this node does not vote any more",
        {{"advice",
          absl::StrCat(
              "stop it, move its directory aside, format a new one with 'vlogd --init', start "
              "it and run 'vlog replace-disk ",
              identity().node.value(), "'")}});
  }
}

void Node::StartWatch() {
  auto in_service = [this] { return watch_->NodesInService(); };
  FillClusterServices(env_, *peers_, in_service, &client_factory_.services());
  client_kinds_(env_, *peers_, peers_->Nodes(), in_service, &client_factory_);
  WatchOptions options;
  options.bounds = {config_.timeouts.suspect_min, config_.timeouts.suspect_max};
  options.replace_after = config_.monitor.replace_after;
  options.rehome_after = config_.monitor.rehome_after;
  options.moves = moves_.get();
  options.unreached_by = [this](NodeId node) {
    return join_->complaints().ComeFrom(node, env_.scheduler().Now());
  };
  options.leads = [this](const std::string& log, NodeId from, const virtuallog::Proposal& made) {
    NoteLeadership(log, from, made.reason, made.fail_overs > 0);
  };
  options.sweep.known_version = [this](const std::string& log) {
    return acceptor_->core().version(log);
  };
  options.sweep.forget_registers = [this](SegmentSweep::Options::ListLogs list) {
    return acceptor_->ForgetUncreated(std::move(list));
  };
  options.sweep.streams = [this] { return journal_->streams().streams().size(); };
  options.sweep.bounds = sweep_;
  options.consumers = ConsumersKnownTo(acceptor_->core());
  options.kept = [this](const std::string& log) { acts_->Keep(log); };
  if (engine_ != nullptr) engine_->AddTo(&client_factory_, &options);
  std::vector<loglets::KindHost*> hosts;
  for (const HostedKind& hosted : hosts_) hosts.push_back(hosted.host.get());
  watch_ = std::make_unique<ClusterWatch>(env_, *peers_, client_factory_, std::move(hosts), options,
                                          log_.Component("monitor"));
  watch_->Start();
}

void Node::Fail(Status why) {
  if (!failure_.ok() || stopping_) return;
  failure_ = std::move(why);
  log_.Error("the node has failed", {{"reason", failure_}});
  changed_.NotifyAll();
}

Task<Status> Node::AwaitJoined() {
  while (failure_.ok() && !joined()) {
    if (stopping_) co_return absl::CancelledError("the node was stopped");
    Status waited = co_await changed_.Wait();
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  co_return failure_;
}

Task<Status> Node::AwaitFailure() {
  while (failure_.ok()) {
    if (stopping_) co_return absl::CancelledError("the node was stopped");
    Status waited = co_await changed_.Wait();
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  co_return failure_;
}

Task<void> Node::StopServer(std::shared_ptr<rpc::Server> server, Instant deadline) {
  co_await server->Stop(deadline);
}

// The server reads nothing more before the hosts go, so that nobody is told of a missing method;
// the hosts end what still waits in them, or the server would wait for that until the deadline.
Task<Status> Node::Stop(Instant deadline) {
  if (stopping_) co_return absl::InvalidArgumentError("Stop() was already called on this node");
  stopping_ = true;
  changed_.NotifyAll();
  progress_.NotifyAll();
  // First whoever would act: what stops now must not look like something to be mended.
  if (engine_ != nullptr) co_await engine_->Stop();
  if (acts_ != nullptr) co_await acts_->Stop();
  if (watch_ != nullptr) co_await watch_->Stop();
  join_->Stop();
  scrubber_->Stop();
  co_await tasks_.Join();
  if (server_ != nullptr) tasks_.Spawn(StopServer(server_, deadline));
  Status turned = co_await env_.scheduler().Sleep(Duration(0));
  co_await acceptor_->Close();
  for (auto hosted = hosts_.rbegin(); hosted != hosts_.rend(); ++hosted) {
    if (hosted->started) co_await hosted->host->Stop();
  }
  co_await tasks_.Join();
  for (rpc::Method method :
       {kStatusMethod, kMembersMethod, kOriginMethod, kTestimonyMethod, kScrubMethod}) {
    dispatcher_.Unregister(method);
  }
  co_await dispatcher_.Drain();
  if (peers_ != nullptr) peers_->TellReached();
  Status closed = co_await journal_->Close();
  memory_.Stop();
  co_await keeping_.Join();
  http_.reset();
  if (tls_watch_ != nullptr) tls_watch_->TellRefusals();
  log_.Info("stopped", {{"journal", closed}});
  co_return closed;
}

}  // namespace vlog::server

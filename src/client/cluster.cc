#include "client/cluster.h"

#include <algorithm>

#include "absl/strings/str_split.h"
#include "admin/cluster_services.h"
#include "admin/node_clocks.h"
#include "base/backoff.h"
#include "client/asked_acts.h"
#include "client/asked_keeper.h"
#include "client/cluster_types.h"
#include "client/cluster_view.h"
#include "client/following_metastore.h"
#include "client/kinds.h"
#include "client/shared_disks.h"
#include "env/real/real_env.h"
#include "metastore/cluster/node_metastore.h"
#include "metastore/engine/engine_metastore.h"
#include "smr/repairs.h"
#include "virtuallog/log_table.h"
#include "virtuallog/store_calls.h"

namespace vlog::client {
namespace {

// A client stores nothing.
constexpr char kNoDisk[] = "/nonexistent";
constexpr int kUnwindTurns = 8;
// Closing waits this long for the work of cancelled calls, such as a swap that has begun.
constexpr Duration kCancelledCallsTime = std::chrono::seconds(2);

// "node 2 at HOST:PORT, node 3 at HOST:PORT"
std::string UnreachableNodes(rpc::Peers& peers) {
  std::string text;
  for (NodeId node : peers.Nodes()) {
    std::optional<env::Address> address = peers.AddressOf(node);
    if (!address || !peers.health().Of(node).failure) continue;
    absl::StrAppend(&text, text.empty() ? "node " : ", node ", node.value(), " at ",
                    address->ToString());
  }
  return text;
}

Task<void> AskDisk(server::NodeClient& nodes, NodeId node, Instant deadline,
                   std::vector<loglets::FullDisk>* full) {
  StatusOr<server::NodeStatus> status = co_await nodes.StatusOf(node, deadline);
  if (status.ok() && !status->journal.full.empty()) full->push_back({node, status->journal.full});
}

}  // namespace

Cluster::Cluster(std::shared_ptr<env::Env> env, ClusterOptions options)
    : env_(std::move(env)),
      options_(std::move(options)),
      search_ended_(env_->scheduler()),
      logs_(std::make_unique<virtuallog::LogTable>(*env_)),
      tasks_(env_->scheduler()) {}

Cluster::~Cluster() = default;

Task<StatusOr<std::unique_ptr<Cluster>>> Cluster::Connect(boost::asio::any_io_executor executor,
                                                          ClusterOptions options) {
  StatusOr<std::shared_ptr<env::Security>> security =
      SecurityOf(options.credentials ? *options.credentials : CredentialsOfEnvironment());
  VLOG_CO_RETURN_IF_ERROR(security);
  auto started = env::StartRealEnv(std::move(executor), kNoDisk, *std::move(security));
  VLOG_CO_RETURN_IF_ERROR(started);
  std::shared_ptr<env::Env> env = *std::move(started);
  co_return co_await ConnectOn(std::move(env), std::move(options));
}

StatusOr<ClusterOptions> ClusterOptions::Of(const std::string& seeds) {
  ClusterOptions options;
  if (seeds.starts_with("http://") || seeds.starts_with("https://")) {
    return absl::InvalidArgumentError(
        "a cluster has no HTTP address; write HOST:PORT for nodes, or etcd://HOST:PORT/PREFIX");
  }
  if (engine::IsUrl(seeds)) {
    options.engine_url = seeds;
    return options;
  }
  std::vector<std::string> texts = absl::StrSplit(seeds, ',');
  for (const std::string& text : texts) {
    StatusOr<env::Address> seed = env::Address::Parse(text);
    VLOG_RETURN_IF_ERROR(seed);
    options.seeds.push_back(*std::move(seed));
  }
  return options;
}

Task<StatusOr<std::unique_ptr<Cluster>>> Cluster::Connect(boost::asio::any_io_executor executor,
                                                          std::string seeds) {
  StatusOr<ClusterOptions> options = ClusterOptions::Of(seeds);
  VLOG_CO_RETURN_IF_ERROR(options);
  co_return co_await Connect(std::move(executor), *std::move(options));
}

Task<StatusOr<std::unique_ptr<Cluster>>> Cluster::ConnectOn(std::shared_ptr<env::Env> env,
                                                            ClusterOptions options) {
  VLOG_CO_CANCELLABLE(
      async::Detach(nullptr, ConnectOn(env, std::move(options)), virtuallog::StopOnCancel(env)));
  std::unique_ptr<Cluster> cluster(new Cluster(std::move(env), std::move(options)));
  Status found = co_await cluster->Find();
  if (cluster->env_->scheduler().stopping()) found = async::CallCancelled();
  if (!found.ok()) {
    co_await cluster->Close();
    co_return found;
  }
  co_return std::move(cluster);
}

Task<Status> Cluster::Find() {
  ActCaller::FindPeers peers = [this] { return AwaitPeers(); };
  if (options_.engine_url.empty()) {
    auto nodes = std::make_unique<server::NodeClient>(*env_, options_.seeds, options_.cluster);
    Instant deadline = env_->scheduler().Now() + options_.patience;
    StatusOr<server::Members> found = co_await nodes->FindMembers(deadline);
    for (env::Retry retry(*env_);;) {
      const bool tries = co_await retry.After(found.status(), options_.retry_until);
      if (!tries) break;
      auto again = co_await nodes->FindMembers(env_->scheduler().Now() + options_.patience);
      if (!env_->scheduler().stopping()) found = std::move(again);
    }
    VLOG_CO_RETURN_IF_ERROR(found);
    UseNodes(std::move(nodes));
  }
  bool only_asks = nodes_ != nullptr && env_->network().certificate() != nullptr;
  caller_ = only_asks ? std::make_unique<ActCaller>(*env_, nodes_->peers())
                      : std::make_unique<ActCaller>(*env_, std::move(peers));
  acts_ = std::make_unique<AskedActs>(*env_, *caller_,
                                      [this](const std::string& kind) { return AsksFor(kind); });
  metastore_ = std::make_unique<FollowingMetastore>(*env_, *caller_, [this] { ReadChainsAgain(); });
  keeper_ = std::make_unique<AskedKeeper>(*caller_, *metastore_);
  logs_->after_free = [this](const std::string& log) { metastore_->DropCacheOf(log); };
  factory_.services().keep = keeper_.get();
  factory_.services().machine_hold = smr::FindSafeTrim;  // an engine may have no nodes
  factory_.services().record_limit = [this] { return members().max_record_bytes; };
  factory_.services().full_disks = [this,
                                    shared = std::make_shared<SharedDisks>(env_->scheduler())] {
    return SharedDisks::Get(shared, AskFullDisks());
  };
  factory_.services().unreachable = [this] {
    return nodes_ == nullptr ? "" : UnreachableNodes(nodes_->peers());
  };
  factory_.services().load_kind = [this](std::string kind) { return LoadKind(std::move(kind)); };
  if (nodes_ == nullptr) co_return co_await FindEngine();
  if (only_asks) co_return absl::OkStatus();
  metastore::ClusterMetastoreOptions options;
  options.cluster = members().cluster;
  metastore_->UseNodes(metastore::NewClusterMetastore(*env_, nodes_->peers(), options));
  co_return absl::OkStatus();
}

void Cluster::UseNodes(std::unique_ptr<server::NodeClient> nodes) {
  nodes_ = std::move(nodes);
  nodes_->OnLost([this](const Status& why) {
    lost_ = why;
    logs_->ForEach([&why](virtuallog::SharedLog& log) { log.Abandon(why); });
  });
  auto in_service = [this] { return metastore_->NodesInService(); };
  server::FillClusterServices(*env_, nodes_->peers(), in_service, &factory_.services());
  if (!options_.register_kinds) options_.register_kinds = RegisterKinds;
  options_.register_kinds(*env_, nodes_->peers(), nodes_->peers().Nodes(), in_service, &factory_);
  const registry::ClientContext context{*env_, nodes_->peers(), nodes_->peers().Nodes(),
                                        in_service};
  factory_.services().learn_kind = [this, context](const std::string& name,
                                                   const std::string& params) {
    const auto type = IsNodeKind(name) ? std::nullopt : TypeOn(members(), name, params);
    return type ? type->client(context) : nullptr;
  };
  for (const auto& [name, all] : members().protocols) (void)factory_.Find(name);
  if (members().tls_grace) env_->network().SetNodeGrace(*members().tls_grace);
  factory_.services().clocks = [this] {
    return server::AskNodeClocks(env_.get(), &nodes_->peers(), members().voters);
  };
}

bool Cluster::AsksFor(const std::string& kind) const {
  return metastore_->asks() || (engine_ != nullptr && TypeOn(members(), kind));
}

Task<Status> Cluster::LoadKind(std::string kind) {
  if (IsNodeKind(kind)) co_return co_await AwaitNodes();
  if (nodes_ == nullptr) {
    const Status found = co_await AwaitNodes();
    if (on_engine_->root().cluster != ClusterId()) co_return found;
  }
  if (nodes_ == nullptr) {
    co_return absl::InvalidArgumentError(
        Message(factory_.Find(kind).status()) +
        "; attached nodes add others, such as sequencer and raft (see 'vlog engine --help')");
  }
  if (!engine::IsEngineKind(kind)) co_await nodes_->Refresh();  // they may have a new protocol
  if (engine_ != nullptr || !engine::IsEngineKind(kind)) co_return absl::OkStatus();
  co_return absl::InvalidArgumentError("segments on " + kind +
                                       " need the engine's URL instead of the nodes' addresses; "
                                       "connect with etcd://... or zk://...");
}

Task<StatusOr<rpc::Peers*>> Cluster::AwaitPeers() {
  Status found = co_await AwaitNodes();
  VLOG_CO_RETURN_IF_ERROR(found);
  co_return &nodes_->peers();
}

// An idle log would otherwise go on with a segment whose engine may be gone by then.
void Cluster::ReadChainsAgain() {
  logs_->ForEach([this](virtuallog::SharedLog& log) {
    metastore_->EndWaits(log.name());
    log.WatchChain();
  });
}

metastore::ClusterMetastore& Cluster::metastore() { return *metastore_; }

const server::Members& Cluster::members() const {
  static const auto& kNone = *new server::Members();
  return nodes_ == nullptr ? kNone : nodes_->members();
}

Task<loglets::FullDisks> Cluster::AskFullDisks() {
  loglets::FullDisks full;
  Status room;
  if (engine_ != nullptr && !metastore_->asks()) {
    room = co_await engine_->CheckRoom(engine::Engine::Write::kControl);
  }
  if (absl::IsResourceExhausted(room)) full.engine = Message(room);
  if (nodes_ == nullptr) co_return std::move(full);
  async::TaskGroup asking(env_->scheduler());
  Instant deadline = env_->scheduler().Now() + nodes_->peers().round_trip().Nested(kDiskAnswer);
  for (const auto& [node, member] : members().nodes) {
    asking.Spawn(AskDisk(*nodes_, node, deadline, &full.nodes));
  }
  co_await asking.Join();
  if (full.nodes.empty()) co_return std::move(full);
  StatusOr<std::vector<NodeId>> acceptors = co_await metastore_->NodesInService();
  if (!acceptors.ok()) co_return std::move(full);
  size_t without_room = 0;
  for (const loglets::FullDisk& disk : full.nodes) {
    without_room += std::count(acceptors->begin(), acceptors->end(), disk.node);
  }
  full.chains = 2 * without_room >= acceptors->size();
  co_return std::move(full);
}

Task<void> Cluster::Close() {
  VLOG_CO_CANCELLABLE(async::Shield(Close()));
  async::Scheduler& scheduler = env_->scheduler();
  if (scheduler.detached_calls > 0)
    scheduler.StartTimer(scheduler.Now() + kCancelledCallsTime, [&scheduler] { scheduler.Stop(); });
  co_await scheduler.store_calls().Join();
  if (engine_ != nullptr) engine_->Close();
  co_await logs_->Close();
  if (metastore_ != nullptr) co_await metastore_->Close();
  env_->scheduler().Stop();
  co_await tasks_.Join();
  // Each wait now ends as work of its own; let those that are parked unwind.
  for (int turn = 0; turn < kUnwindTurns; ++turn) {
    Status unwound = co_await env_->scheduler().Sleep(Duration(0));
    if (unwound.ok()) break;
  }
}

}  // namespace vlog::client

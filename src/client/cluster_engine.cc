// How a client that was opened on an engine follows an attach and a detach.
#include "client/cluster.h"
#include "client/following_metastore.h"
#include "loglets/engine/engine_kind.h"
#include "metastore/engine/engine_metastore.h"
#include "virtuallog/store_calls.h"

namespace vlog::client {

Task<Status> Cluster::FindEngine() {
  StatusOr<std::shared_ptr<engine::Engine>> opened =
      engine::Open(*env_, options_.engine_url, options_.engine);
  VLOG_CO_RETURN_IF_ERROR(opened);
  engine_ = *std::move(opened);
  StatusOr<engine::Root> root = co_await engine::ReadRoot(engine_.get());
  VLOG_CO_RETURN_IF_ERROR(root);
  on_engine_ = std::make_unique<metastore::EngineMetastore>(env_->scheduler(), *engine_, root->id);
  metastore_->UseEngine(on_engine_.get());
  if (root->closed) metastore_->Leave();
  auto has_chain = [this](const std::string& log) { return on_engine_->held().contains(log); };
  factory_.Register(loglets::NewEngineKind(*env_, *engine_, has_chain));
  tasks_.Spawn(FollowEngine());
  co_return absl::OkStatus();
}

Task<Status> Cluster::AwaitNodes() {
  if (nodes_ != nullptr) co_return absl::OkStatus();
  VLOG_CO_CANCELLABLE(DetachRead(*this, AwaitNodes()));
  if (std::exchange(found_nodes_, std::nullopt)) {
    Status found = co_await FindAttached();
    found_nodes_ = found;
    search_ended_.NotifyAll();
    co_return found;
  }
  while (!found_nodes_) {
    Status waited = co_await search_ended_.Wait();
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  co_return *found_nodes_;
}

Task<Status> Cluster::FindAttached() {
  Status read;
  if (on_engine_->root().cluster == ClusterId()) read = co_await on_engine_->RefreshRoot();
  VLOG_CO_RETURN_IF_ERROR(read);
  engine::Root root = on_engine_->root();
  if (root.cluster == ClusterId()) {
    co_return absl::UnavailableError(
        "no nodes are attached to the engine (etcd or ZooKeeper); see 'vlog engine --help'");
  }
  std::vector<env::Address> seeds;
  for (const auto& [node, address] : root.seeds) {
    StatusOr<env::Address> seed = env::Address::Parse(address);
    if (seed.ok()) seeds.push_back(*std::move(seed));
  }
  auto nodes = std::make_unique<server::NodeClient>(*env_, std::move(seeds), root.cluster);
  StatusOr<server::Members> members =
      co_await nodes->FindMembers(env_->scheduler().Now() + options_.patience);
  StatusOr<metastore::Directory> directory;
  if (members.ok()) {
    ActCaller caller(*env_, nodes->peers());
    AskedMetastore asked(*env_, caller);
    directory = co_await asked.ReadDirectory();
  }
  read = members.ok() ? directory.status() : members.status();
  if (read.ok() && directory->engine != root.id) {
    (void)co_await on_engine_->RefreshRoot();
    bool detached = directory->engine == EngineId() && on_engine_->root().closed;
    if (!detached) read = absl::UnavailableError("they belong to a new cluster with the same ID");
  }
  if (absl::IsPermissionDenied(read) && !std::exchange(warned_, true)) {
    env_->Warn("logs that move from etcd or ZooKeeper to the attached nodes will wait, because " +
               Message(read));
  }
  // Whatever the cause, an operator can mend it while appends wait.
  if (!read.ok())
    co_return absl::UnavailableError(
        "this client of etcd or ZooKeeper cannot use the attached nodes: " + Message(read));
  UseNodes(std::move(nodes));
  co_return absl::OkStatus();
}

// Finds the nodes before a swap needs them, and before the engine is shut down.
Task<void> Cluster::FollowEngine() {
  async::Scheduler& scheduler = env_->scheduler();
  std::vector<std::string> keys(1, engine::kRootKey);
  engine::KeyWatch watch(*engine_, scheduler, keys);
  env::Retry retry(*env_);
  for (Status waited; !absl::IsCancelled(waited) && !scheduler.stopping();) {
    uint64_t hints = watch.hints();
    Status read = co_await on_engine_->RefreshRoot();
    Status found;
    if (on_engine_->root().cluster != ClusterId()) found = co_await AwaitNodes();
    if (on_engine_->root().closed) metastore_->Leave();
    bool calm = read.ok() && !on_engine_->root().closed;
    if (!calm && nodes_ != nullptr) {
      // The directory named the engine before the root named the cluster.
      StatusOr<metastore::Directory> directory = co_await metastore_->ReadDirectory();
      if (directory.ok() && directory->engine == EngineId()) {
        metastore_->Leave();
        engine_->Close();
        co_return;
      }
    }
    Instant next = calm && found.ok() ? Instant::Max() : retry.NextAttempt();
    waited = co_await watch.Wait(hints, next);
  }
}

}  // namespace vlog::client

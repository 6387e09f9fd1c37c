#include "member/home.h"

#include <algorithm>
#include <boost/asio/post.hpp>
#include <future>

#include "absl/strings/str_cat.h"
#include "admin/new_disk.h"
#include "base/crc64.h"
#include "client/access.h"
#include "client/home.h"
#include "client/operations.h"
#include "client/rehome.h"
#include "env/real/real_env.h"
#include "env/real/real_network.h"
#include "env/start_threads.h"
#include "env/trust.h"
#include "member/config.h"
#include "member/node_run.h"

namespace vlog::member {
namespace {

constexpr Duration kStartPoll = std::chrono::milliseconds(20);
constexpr Duration kQuietStart = std::chrono::seconds(1);  // then it says what it waits for
constexpr Duration kAskPeers = std::chrono::seconds(1);
constexpr int kRehomeAttempts = 20;
// An empty file, which is there until the first start has granted the client its permissions.
constexpr char kGrantFile[] = "grant";

// A node on a thread of its own. Its calls wait for that thread.
class NodeThread {
 public:
  ~NodeThread() { (void)Stop(); }

  // Returns when it listens. `on_failure` runs on its thread.
  Status Start(const server::LoadedConfig& loaded, const MemberOptions& options,
               std::function<void(Status)> on_failure) {
    const Status runs = env::StartThreads([this] { loop_ = std::make_unique<env::LoopThread>(); });
    VLOG_RETURN_IF_ERROR(runs);
    std::future<Status> started = started_.get_future();
    loop_->Post([this, &loaded, &options, on_failure = std::move(on_failure)]() mutable {
      const Status made = env::StartThreads([&] {
        run_ = std::make_unique<NodeRun>(loop_->executor(), loaded, options.engine_driver,
                                         options.archive_driver);
      });
      if (!made.ok()) return started_.set_value(made);
      run_->network().real()->Share(pipes_);
      async::SpawnRoot(loop_->executor(), Main(std::move(on_failure)));
    });
    return started.get();
  }

  const std::shared_ptr<env::MemoryPipes>& pipes() const { return pipes_; }

  // An error if the node has failed.
  StatusOr<server::NodeStatus> status() {
    std::promise<StatusOr<server::NodeStatus>> promise;
    loop_->Post([&] {
      if (run_->node() == nullptr) return promise.set_value(Annotate(result_, "the node"));
      promise.set_value(run_->node()->status());
    });
    return promise.get_future().get();
  }

  // It does not wait, because the metastore may be unavailable.
  std::future<Status> Grant(std::string client) {
    const auto done = std::make_shared<std::promise<Status>>();
    loop_->Post([=, this] { async::SpawnRoot(loop_->executor(), GrantOnNode(client, done)); });
    return done->get_future();
  }

  Status Stop(Instant deadline = Instant::Max()) {
    if (run_ == nullptr) return result_;
    loop_->Post([this, deadline] { run_->RequestStop(deadline); });
    ended_.wait();
    // Sockets to unresponsive peers linger. If that would be too late, the destructor waits for
    // them.
    if (run_->scheduler().Now() + env::kCloseLinger > deadline) return result_;
    loop_->Join();
    run_->log().Flush();
    run_.reset();
    return result_;
  }

 private:
  Task<void> GrantOnNode(std::string client, std::shared_ptr<std::promise<Status>> done) {
    Status granted = Annotate(result_, "the node");
    if (run_->node() != nullptr) granted = co_await run_->node()->GrantToMember(std::move(client));
    done->set_value(granted);
  }

  Task<void> Main(std::function<void(Status)> on_failure) {
    NodeRun::Hooks hooks;
    hooks.started = [this](const Status& started) { started_.set_value(started); };
    result_ = co_await run_->Run(std::move(hooks));
    if (!result_.ok()) on_failure(result_);
    ending_.set_value();
  }

  const std::shared_ptr<env::MemoryPipes> pipes_ = std::make_shared<env::MemoryPipes>();
  std::unique_ptr<env::LoopThread> loop_;
  std::unique_ptr<NodeRun> run_;
  std::promise<Status> started_;
  std::promise<void> ending_;
  std::future<void> ended_ = ending_.get_future();
  Status result_;
};

class MemberHome final : public blocking::StoreHome {
 public:
  explicit MemberHome(MemberOptions options) : options_(std::move(options)) {}

  Task<StatusOr<virtuallog::LogStore*>> Open(boost::asio::any_io_executor executor) override {
    StatusOr<server::LoadedConfig> loaded = ConfigOf(options_);
    VLOG_CO_RETURN_IF_ERROR(loaded);
    config_ = loaded->config;
    std::vector<std::string> warnings;  // the node logs them itself
    Status done = server::CheckCertificates(&config_, &warnings);
    VLOG_CO_RETURN_IF_ERROR(done);
    StatusOr<std::shared_ptr<env::Security>> security = client::SecurityOf(credentials());
    VLOG_CO_RETURN_IF_ERROR(security);
    auto env = env::StartRealEnv(executor, options_.directory, *std::move(security));
    VLOG_CO_RETURN_IF_ERROR(env);
    env_ = *std::move(env);
    began_ = env_->scheduler().Now();
    done = co_await PrepareDirectory();
    VLOG_CO_RETURN_IF_ERROR(done);
    done = node_.Start(*loaded, options_, [this, executor](const Status& why) {
      boost::asio::post(executor, [this, why] { on_failure(why); });
    });
    if (done.ok()) done = co_await AwaitJoined();
    if (done.ok()) done = co_await Connect(executor);
    if (done.ok()) done = co_await GrantAtFirstStart();
    if (done.ok() && options_.replace_disk) done = co_await ReplaceDisk();
    if (!done.ok() && options_.init) {
      done = Status(done.code(), Message(done) + ". " + options_.directory +
                                     " is formatted now, so start again without init");
    }
    VLOG_CO_RETURN_IF_ERROR(done);
    co_return &cluster_->cluster();
  }

  void Interrupt() override {
    if (env_ != nullptr) env_->scheduler().Stop();
    if (cluster_ != nullptr) cluster_->Interrupt();
  }

  [[nodiscard]] bool runs_node() const override { return true; }

  [[nodiscard]] std::unique_ptr<client::ClusterHome> NewClient() const {
    std::string seeds = config_.network.advertise;
    for (const server::PeerConfig& peer : config_.peers) absl::StrAppend(&seeds, ",", peer.address);
    client::BlockingOptions options;
    options.credentials = credentials();
    std::unique_ptr<client::ClusterHome> home = client::NewHome(seeds, options);
    home->SetOwnNode(config_.node.id, node_.pipes());
    return home;
  }

  Task<Status> CheckAvailable() override { return cluster_->CheckAvailable(); }

  Task<StatusOr<SwapResult>> Swap(virtuallog::SharedLog* log, SwapOptions options,
                                  SharedGate gate) override {
    return cluster_->Swap(log, std::move(options), std::move(gate));
  }

  Task<Status> Close(Instant deadline) override {
    if (cluster_ != nullptr) (void)co_await cluster_->Close(deadline);
    if (env_ != nullptr) env_->scheduler().Stop();
    co_return node_.Stop(deadline);
  }

 private:
  client::Credentials credentials() const { return {options_.certificates, options_.client_name}; }
  std::string Self() const { return absl::StrCat("node ", options_.id); }

  Status NeedsReplacement() const {
    return absl::FailedPreconditionError(
        "the cluster has registered a different disk for " + Self() + ". If " + options_.directory +
        " is the wrong directory, correct it. If the disk was lost, start once with replace_disk");
  }

  // One pause of a start that waits for `what`.
  Task<Status> Pause(std::string what, Duration pause) {
    Duration waited = env_->scheduler().Now() - began_;
    if (options_.patience && waited >= *options_.patience) {
      co_return absl::UnavailableError(Self() + " did not start within the timeout: " + what);
    }
    if (waited >= kQuietStart && std::exchange(said_, what) != what)
      env_->Warn(Self() + ": " + what);
    co_return co_await env_->scheduler().Sleep(pause);
  }

  Task<StatusOr<server::Members>> AskPeers() {
    std::vector<env::Address> seeds;
    for (const server::PeerConfig& peer : config_.peers) {
      seeds.push_back(*env::Address::Parse(peer.address));
    }
    if (seeds.empty())
      co_return absl::UnavailableError(
          "there are no other nodes in 'peers' to ask for the cluster's members");
    server::NodeClient nodes(*env_, std::move(seeds));
    co_return co_await nodes.FindMembers(env_->scheduler().Now() + kAskPeers);
  }

  // Formats an empty directory, but only if the caller and the other nodes agree on what it is for.
  Task<Status> PrepareDirectory() {
    StatusOr<server::NodeIdentity> identity = co_await server::ReadIdentity(*env_);
    if (identity.ok() && options_.init) {
      co_return absl::AlreadyExistsError(options_.directory +
                                         " is formatted already: start without init");
    }
    if (!absl::IsNotFound(identity.status())) co_return identity.status();
    if (!options_.init && !options_.replace_disk) {
      co_return absl::NotFoundError(
          options_.directory +
          " is empty. Check its path, and that its disk is mounted. Set init " + "if " + Self() +
          " never ran, or replace_disk if it lost its disk");
    }
    StatusOr<server::Members> others = co_await AskPeers();
    env::Retry retry(*env_);
    while (options_.replace_disk &&
           (others.ok() ? others->voters.empty() : absl::IsUnavailable(others.status()))) {
      Status paused =
          co_await Pause("replace_disk is waiting for another node to answer", retry.NextPause());
      VLOG_CO_RETURN_IF_ERROR(paused);
      others = co_await AskPeers();
    }
    if (!others.ok() && !absl::IsUnavailable(others.status())) co_return others.status();
    bool known = others.ok() &&
                 std::count(others->voters.begin(), others->voters.end(), config_.node.id) > 0;
    if (known && options_.init) co_return NeedsReplacement();
    server::FormatRequest request = server::FormatRequestOf(config_);
    // The founders of a cluster without certificates agree on an ID without talking.
    ClusterId of_name(Crc64(config_.cluster.name) | 1);
    if (!request.cluster) request.cluster = others.ok() ? others->cluster : of_name;
    identity = co_await server::FormatDataDirectory(*env_, std::move(request));
    if (!identity.ok() || !options_.init || OwnClient().empty()) co_return identity.status();
    const auto marked = co_await env_->disk().Open(kGrantFile, env::OpenMode::kCreate);
    VLOG_CO_RETURN_IF_ERROR(marked);
    co_return co_await env_->disk().SyncDirectory("");
  }

  // The name that needs permissions; "" without certificates, and for an operator.
  std::string OwnClient() const {
    const std::shared_ptr<const env::Certificate> own = env_->network().certificate();
    return own != nullptr && own->kind == env::PeerKind::kClient ? env::NameOf(*own) : "";
  }

  Task<Status> GrantAtFirstStart() {
    const auto marked = co_await env_->disk().Open(kGrantFile, env::OpenMode::kRead);
    if (absl::IsNotFound(marked.status()) || OwnClient().empty()) co_return absl::OkStatus();
    VLOG_CO_RETURN_IF_ERROR(marked);
    const std::string what = "waiting for the metastore to grant " + OwnClient() + " permissions";
    for (std::future<Status> grant = node_.Grant(OwnClient());;) {
      const Status paused = co_await Pause(what, kStartPoll);
      VLOG_CO_RETURN_IF_ERROR(paused);
      if (grant.wait_for(Duration(0)) != std::future_status::ready) continue;
      const Status granted = grant.get();
      if (granted.ok()) break;
      if (!env::IsTransient(granted)) co_return granted;
      grant = node_.Grant(OwnClient());
    }
    co_await client::AskNodesForClients(&cluster_->cluster());
    const Status removed = co_await env_->disk().Remove(kGrantFile);
    VLOG_CO_RETURN_IF_ERROR(removed);
    co_return co_await env_->disk().SyncDirectory("");
  }

  Task<Status> AwaitJoined() {
    for (;;) {
      StatusOr<server::NodeStatus> status = node_.status();
      VLOG_CO_RETURN_IF_ERROR(status);
      bool replaced = server::HasNewDisk(status->identity.replica(), status->voters);
      if (status->state == server::NodeState::kServing) {
        co_return replaced && !options_.replace_disk ? NeedsReplacement() : absl::OkStatus();
      }
      Status paused = co_await Pause(status->problem, kStartPoll);
      VLOG_CO_RETURN_IF_ERROR(paused);
    }
  }

  Task<Status> Connect(boost::asio::any_io_executor executor) {
    cluster_ = NewClient();
    StatusOr<virtuallog::LogStore*> store = co_await cluster_->Open(std::move(executor));
    VLOG_CO_RETURN_IF_ERROR(store);
    // The others may have answered this node before they serve themselves.
    for (;;) {
      StatusOr<std::vector<NodeId>> nodes =
          co_await cluster_->cluster().metastore().NodesInService();
      Status serving = nodes.status();
      if (nodes.ok() && options_.init) serving = co_await CheckNoneJoins(*nodes);
      if (!env::IsTransient(serving)) co_return serving;
      Status paused = co_await Pause(Message(serving), kStartPoll);
      VLOG_CO_RETURN_IF_ERROR(paused);
    }
  }

  // So that the first logs are placed on all founders.
  Task<Status> CheckNoneJoins(std::vector<NodeId> nodes) {
    for (NodeId node : nodes) {
      StatusOr<server::NodeStatus> status =
          co_await cluster_->cluster().nodes().StatusOf(node, env_->scheduler().Now() + kAskPeers);
      if (status.ok() && status->state == server::NodeState::kJoining) {
        co_return absl::UnavailableError(
            absl::StrCat("waiting for node ", node.value(), " to join"));
      }
    }
    co_return absl::OkStatus();
  }

  Task<Status> ReplaceDisk() {
    client::Progress tell = [this](const std::string& step) { env_->Warn(Self() + ": " + step); };
    env::Retry retry(*env_);
    for (;;) {
      StatusOr<client::OperationResult> replaced =
          co_await client::ReplaceDisk(cluster_->cluster(), config_.node.id, tell);
      if (replaced.ok()) break;
      Status why = Annotate(replaced.status(), "replace_disk");
      if (!env::IsTransient(why)) co_return why;
      Status paused = co_await Pause(Message(why), retry.NextPause());
      VLOG_CO_RETURN_IF_ERROR(paused);
    }
    client::RehomeOptions own;
    own.node = config_.node.id;
    retry.Reset();
    for (int attempt = 0; attempt < kRehomeAttempts; ++attempt) {
      StatusOr<client::RehomeResult> copied =
          co_await client::Rehome(cluster_->cluster(), own, tell);
      if (copied.ok() && copied->stayed == 0) co_return absl::OkStatus();
      Status paused =
          co_await Pause("replace_disk is still copying sealed segments", retry.NextPause());
      VLOG_CO_RETURN_IF_ERROR(paused);
    }
    co_return absl::UnavailableError(
        Self() + " votes again, but some of its sealed segments could not be copied. Start it " +
        "without replace_disk; 'vlog status --check' lists them");
  }

  const MemberOptions options_;
  server::NodeConfig config_;
  std::unique_ptr<env::Env> env_;  // of the start: the directory, and the client's certificate
  Instant began_;
  std::string said_;
  NodeThread node_;
  std::unique_ptr<client::ClusterHome> cluster_;
};

}  // namespace

std::unique_ptr<blocking::StoreHome> NewHome(MemberOptions options) {
  return std::make_unique<MemberHome>(std::move(options));
}

std::unique_ptr<client::ClusterHome> NewClientOf(const blocking::StoreHome& home) {
  return dynamic_cast<const MemberHome&>(home).NewClient();
}

}  // namespace vlog::member

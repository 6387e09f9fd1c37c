#include "member/node_run.h"

#include "client/kinds.h"
#include "config/values.h"
#include "env/real/real_env.h"
#include "server/kinds.h"

namespace vlog::member {
namespace {

// For requests that have arrived, when the node is told to stop.
constexpr Duration kStopPatience = std::chrono::seconds(5);
constexpr Duration kLeastStop = std::chrono::milliseconds(250);

server::Logger NewLogger(const server::NodeConfig& config, env::Env& env) {
  server::LogOptions options;
  options.level = server::ParseLogLevel(config.logging.level);
  options.format = server::ParseLogFormat(config.logging.format);
  auto now = [&env] { return env.WallNow(); };
  return server::Logger(options, server::StderrSink(), now).Component("node");
}

}  // namespace

NodeRun::NodeRun(boost::asio::any_io_executor executor, const server::LoadedConfig& loaded,
                 engine::Driver engine_driver, keep::Driver archive_driver)
    : config_(loaded.config),
      engine_driver_(std::move(engine_driver)),
      archive_driver_(std::move(archive_driver)),
      env_(env::NewRealEnv(std::move(executor), config_.node.data_dir)),
      log_(NewLogger(config_, *env_)),
      changed_(env_->scheduler()),
      tasks_(env_->scheduler()) {
  for (const std::string& warning : loaded.warnings) {
    log_.Warning("configuration warning", {{"what", warning}});
  }
}

void NodeRun::RequestStop(Instant deadline) {
  stop_by_ = deadline;
  stop_ = true;
  changed_.NotifyAll();
}

Task<Status> NodeRun::Run(Hooks hooks) {
  Status started = co_await Start();
  failure_.Update(started);  // a node that started may have failed already
  hooks.started(started);
  while (failure_.ok() && !stop_) {
    Status waited = co_await changed_.Wait();
    if (!waited.ok()) break;
  }
  if (node_ != nullptr) {
    if (hooks.stopping) hooks.stopping();
    // Recoveries that wait for other nodes are cut short. The next start then treats it as a crash.
    if (stop_by_ != Instant::Max())
      scheduler().StartTimer(std::max(stop_by_, scheduler().Now() + kLeastStop),
                             [this] { scheduler().Stop(); });
    Status stopped = co_await node_->Stop(std::min(stop_by_, scheduler().Now() + kStopPatience));
    if (scheduler().stopping()) stopped = absl::OkStatus();
    co_await tasks_.Join();
    failure_.Update(stopped);
    node_.reset();
  }
  // Every wait ends, and what it belonged to is freed, while the loop still runs.
  scheduler().Stop();
  co_return failure_;
}

Task<Status> NodeRun::Start() {
  server::NodeOptions options;
  options.config = config_;
  options.kinds = server::HostableKinds();
  options.client_kinds = client::RegisterKinds;
  options.version = VLOG_VERSION;
  options.needs_default_http = true;
  options.engine_driver = engine_driver_;
  options.archive_driver = archive_driver_;
  StatusOr<std::unique_ptr<server::Node>> node =
      co_await server::Node::Start(*env_, std::move(options), log_);
  VLOG_CO_RETURN_IF_ERROR(node);
  node_ = *std::move(node);
  tasks_.Spawn(WatchFailure());
  tasks_.Spawn(TellReady());
  co_return absl::OkStatus();
}

Task<void> NodeRun::TellReady() {
  Status joined = co_await node_->AwaitJoined();
  if (!joined.ok()) co_return;
  server::NodeStatus status = node_->status();
  std::string cluster = server::HexIdText(status.identity.cluster.value());
  log_.Info("ready", {{"node", status.identity.node},
                      {"cluster", cluster},
                      {"boot", status.identity.incarnation},
                      {"listen", status.listen},
                      {"advertise", status.advertise},
                      {"http", node_->http_address()}});
}

Task<void> NodeRun::WatchFailure() {
  Status failure = co_await node_->AwaitFailure();
  if (!absl::IsCancelled(failure)) failure_ = std::move(failure);
  changed_.NotifyAll();
}

}  // namespace vlog::member

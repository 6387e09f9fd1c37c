#include "program.h"

#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <optional>

#include "async/task_group.h"
#include "backup/restore.h"
#include "certificates.h"
#include "client/kinds.h"
#include "env/real/http/http_server.h"
#include "env/real/real_env.h"
#include "file_limit.h"
#include "http_pages.h"
#include "notify.h"
#include "server/config/values.h"
#include "server/kinds.h"
#include "server/log.h"
#include "server/node.h"
#include "server/node_identity.h"
#include "server/tls_watch.h"
#include "stop_signals/stop_signals.h"

namespace vlog::vlogd {
namespace {

// For requests that have arrived, when the node is told to stop.
constexpr Duration kStopPatience = std::chrono::seconds(5);
// A node that has not stopped by itself after so long is ended; kill -9 would lose no more.
constexpr Duration kStopLimit = std::chrono::seconds(20);
// For what unwinds after the node has stopped.
constexpr Duration kUnwindLimit = std::chrono::milliseconds(500);
constexpr Duration kCertificateWatch = std::chrono::minutes(1);

using Reload = std::function<StatusOr<server::LoadedConfig>()>;

server::Logger NewLogger(const server::NodeConfig& config, env::Env& env) {
  server::LogOptions options;
  options.level = server::ParseLogLevel(config.logging.level);
  options.format = server::ParseLogFormat(config.logging.format);
  auto now = [&env] { return env.WallNow(); };
  return server::Logger(options, server::StderrSink(), now).Component("node");
}

// One run of the node, on the loop.
class Program {
 public:
  Program(const server::LoadedConfig& loaded, std::shared_ptr<env::TlsSecurity> security,
          Reload reload, boost::asio::io_context& loop)
      : config_(loaded.config),
        reload_(std::move(reload)),
        loop_(loop),
        env_(env::NewRealEnv(loop.get_executor(), config_.node.data_dir, security)),
        log_(NewLogger(config_, *env_)),
        security_(std::move(security)),
        hang_up_(loop, SIGHUP),
        changed_(env_->scheduler()),
        tasks_(env_->scheduler()),
        signals_(loop.get_executor(), [this] { OnSignal(); }) {
    for (const std::string& warning : loaded.warnings) {
      log_.Warning("the configuration is unusual", {{"what", warning}});
    }
    if (security_ != nullptr) watch_.emplace(security_, log_.Component("tls"));
  }

  ExitCode Run() {
    // While nothing else runs, for a lookup of its name may take long.
    if (!config_.network.http.empty()) http_at_ = env::HttpServer::LookUp(config_.network.http);
    async::SpawnRoot(loop_.get_executor(), Main());
    while (!done_) loop_.run_one();
    // Every wait ends, and what it belonged to is freed, while the loop still runs.
    env_->scheduler().Stop();
    loop_.run_for(kUnwindLimit);
    log_.Flush();
    return exit_code_;
  }

 private:
  void OnSignal() {
    log_.Info("was told to stop", {{"advice", "a second signal ends the process at once"}});
    stop_ = true;
    changed_.NotifyAll();
  }

  void AwaitHangUp() {
    hang_up_.async_wait([this](const boost::system::error_code& error, int) {
      if (error) return;
      OnHangUp();
      AwaitHangUp();
    });
  }

  // Also whoever moves log files away sends it, and a terminal that closes.
  void OnHangUp() {
    if (!watch_) return;
    StatusOr<server::LoadedConfig> fresh = reload_();
    if (fresh.ok()) {
      watch_->SetMode(server::ParseTlsMode(fresh->config.tls.mode));
    } else {
      log_.Warning("the configuration cannot be read again", {{"reason", fresh.status()}});
    }
    watch_->Look(true);
  }

  void LookAtCertificates() {
    watch_->Look(false);
    Instant next = env_->scheduler().Now() + kCertificateWatch;
    env_->scheduler().StartTimer(next, [this] { LookAtCertificates(); });
  }

  Task<void> Main() {
    AwaitHangUp();
    if (watch_) LookAtCertificates();
    Status started = co_await Start();
    if (!started.ok()) {
      log_.Error("cannot start", {{"reason", started}});
      exit_code_ = kFailed;
    }
    while (started.ok() && failure_.ok() && !stop_) {
      Status waited = co_await changed_.Wait();
      if (!waited.ok()) break;
    }
    if (node_ != nullptr) co_await Stop();
    http_.reset();
    node_.reset();
    hang_up_.cancel();
    done_ = true;
  }

  Task<Status> Start() {
    server::NodeOptions options;
    options.config = config_;
    options.kinds = server::HostableKinds();
    options.client_kinds = client::RegisterKinds;
    options.version = VLOG_VERSION;
    if (watch_) options.tls = [this] { return watch_->status(); };
    StatusOr<std::unique_ptr<server::Node>> node =
        co_await server::Node::Start(*env_, std::move(options), log_);
    VLOG_CO_RETURN_IF_ERROR(node);
    node_ = *std::move(node);
    tasks_.Spawn(WatchFailure());
    Status served = ServePages();
    VLOG_CO_RETURN_IF_ERROR(served);
    // Not only once it has joined: the other nodes may still have to be started.
    NotifyReady();
    tasks_.Spawn(TellReady());
    co_return absl::OkStatus();
  }

  Status ServePages() {
    if (config_.network.http.empty()) return absl::OkStatus();
    env::HttpServerOptions options;
    options.max_connections = config_.limits.http_connections;
    options.idle_timeout = config_.timeouts.http_idle;
    std::string setting = "network.http = " + config_.network.http;
    if (!http_at_.ok()) return Annotate(http_at_.status(), setting);
    ProtectPages(&options);
    StatusOr<std::unique_ptr<env::HttpServer>> http =
        env::HttpServer::Listen(loop_.get_executor(), *http_at_, options);
    if (!http.ok()) return Annotate(http.status(), setting);
    http_ = *std::move(http);
    RoutePages(*http_, *node_, config_.network.http_open);
    log_.Info("serves pages", {{"http", http_->address()}});
    return absl::OkStatus();
  }

  // Where there are certificates. What only this machine reaches stays plain, and is safe from
  // pages of strangers by the name that they have to call it by.
  void ProtectPages(env::HttpServerOptions* options) {
    if (security_ == nullptr) return;
    StatusOr<env::Address> at = server::ParseAddress(*http_at_);
    if (!at.ok() || !server::IsLoopback(*at)) {
      options->security = security_;
      return;
    }
    char host[256] = "";
    ::gethostname(host, sizeof host - 1);
    options->hosts = {host, server::ParseAddress(config_.network.http)->host};
  }

  Task<void> TellReady() {
    Status joined = co_await node_->AwaitJoined();
    if (!joined.ok()) co_return;
    server::NodeStatus status = node_->status();
    std::string cluster = server::HexIdText(status.identity.cluster.value());
    std::string http = http_ == nullptr ? "" : http_->address();
    log_.Info("ready", {{"node", status.identity.node},
                        {"cluster", cluster},
                        {"boot", status.identity.incarnation},
                        {"listen", status.listen},
                        {"advertise", status.advertise},
                        {"http", http}});
  }

  Task<void> WatchFailure() {
    Status failure = co_await node_->AwaitFailure();
    if (!absl::IsCancelled(failure)) failure_ = std::move(failure);
    changed_.NotifyAll();
  }

  Task<void> Stop() {
    Instant now = env_->scheduler().Now();
    env_->scheduler().StartTimer(now + kStopLimit, [this] {
      log_.Error("does not stop by itself and is ended");
      log_.Flush();
      std::_Exit(kFailed);
    });
    Status stopped = co_await node_->Stop(now + kStopPatience);
    co_await tasks_.Join();
    if (!stopped.ok() || !failure_.ok()) exit_code_ = kFailed;
  }

  const server::NodeConfig config_;
  const Reload reload_;
  boost::asio::io_context& loop_;
  std::unique_ptr<env::Env> env_;
  server::Logger log_;
  const std::shared_ptr<env::TlsSecurity> security_;  // null without tls.dir
  std::optional<server::TlsWatch> watch_;             // the same
  boost::asio::signal_set hang_up_;
  async::Event changed_;
  async::TaskGroup tasks_;
  tools::GracefulStop signals_;
  std::unique_ptr<server::Node> node_;
  StatusOr<std::string> http_at_ = std::string();  // network.http, looked up
  std::unique_ptr<env::HttpServer> http_;
  bool stop_ = false;
  Status failure_;
  bool done_ = false;
  ExitCode exit_code_ = kGood;
};

ExitCode Complain(const Status& why, ExitCode code = kFailed) {
  std::fprintf(stderr, "vlogd: %s\n", Message(why).c_str());
  return code;
}

Task<void> Format(Task<StatusOr<server::NodeIdentity>> formatting,
                  std::shared_ptr<StatusOr<server::NodeIdentity>> result) {
  *result = co_await std::move(formatting);
}

}  // namespace

ExitCode RunNode(server::LoadedConfig loaded, Reload reload) {
  // Until the loop takes it: it is no reason to stop.
  std::signal(SIGHUP, SIG_IGN);
  FitFileLimit(&loaded);
  StatusOr<std::shared_ptr<env::TlsSecurity>> security = OpenCertificates(&loaded);
  if (!security.ok()) return Complain(security.status(), kUsage);
  boost::asio::io_context loop(1);
  Program program(loaded, *std::move(security), std::move(reload), loop);
  return program.Run();
}

ExitCode FormatNode(server::LoadedConfig loaded, const std::string& backup) {
  StatusOr<std::shared_ptr<env::TlsSecurity>> security = OpenCertificates(&loaded);
  if (!security.ok()) return Complain(security.status(), kUsage);
  const server::NodeConfig& config = loaded.config;
  boost::asio::io_context loop(1);
  std::unique_ptr<env::Env> env = env::NewRealEnv(loop.get_executor(), config.node.data_dir);
  server::FormatRequest request;
  request.node = config.node.id;
  request.cluster_name = config.cluster.name;
  request.cluster = server::ConfiguredCluster(config);
  bool is_new = !request.cluster.has_value();
  Status none = absl::UnknownError("not formatted");
  auto result = std::make_shared<StatusOr<server::NodeIdentity>>(none);
  std::shared_ptr<env::Env> source;
  if (!backup.empty()) source = env::NewRealEnv(loop.get_executor(), backup);
  auto tell = [](const backup::SavedLog& log) {
    std::fprintf(stderr, "vlogd: %s\n", backup::DescribeRanges(log).c_str());
  };
  Task<StatusOr<server::NodeIdentity>> formatting =
      source == nullptr
          ? server::FormatDataDirectory(*env, request)
          : backup::Restore(env.get(), source, request, config.storage.segment_size, tell);
  async::SpawnRoot(loop.get_executor(), Format(std::move(formatting), result));
  loop.run();
  if (!result->ok()) return Complain(result->status());
  std::string id = server::HexIdText((*result)->cluster.value());
  std::fprintf(stderr, "vlogd: formatted %s for node %s of %s cluster %s%s%s\n",
               config.node.data_dir.c_str(), std::to_string(config.node.id.value()).c_str(),
               is_new ? "the new" : "the", id.c_str(),
               is_new ? "; format the other nodes with --cluster-id " : "",
               is_new ? id.c_str() : "");
  std::printf("%s\n", id.c_str());
  return kGood;
}

}  // namespace vlog::vlogd

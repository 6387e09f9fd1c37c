#include "program.h"

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>

#include "async/task_group.h"
#include "backup/restore.h"
#include "base/user_text.h"
#include "client/kinds.h"
#include "env/real/process_stats.h"
#include "env/real/real_env.h"
#include "notify.h"
#include "server/config/values.h"
#include "server/kinds.h"
#include "server/log.h"
#include "server/node.h"
#include "server/node_identity.h"
#include "stop_signals/stop_signals.h"

namespace vlog::vlogd {
namespace {

// For requests that have arrived, when the node is told to stop.
constexpr Duration kStopPatience = std::chrono::seconds(5);
// A node that has not stopped by itself after so long is ended; kill -9 would lose no more.
constexpr Duration kStopLimit = std::chrono::seconds(20);
// For what unwinds after the node has stopped.
constexpr Duration kUnwindLimit = std::chrono::milliseconds(500);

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
  Program(const server::LoadedConfig& loaded, Reload reload, boost::asio::io_context& loop)
      : config_(loaded.config),
        reload_(std::move(reload)),
        loop_(loop),
        env_(env::NewRealEnv(loop.get_executor(), config_.node.data_dir)),
        log_(NewLogger(config_, *env_)),
        hang_up_(loop, SIGHUP),
        changed_(env_->scheduler()),
        tasks_(env_->scheduler()),
        signals_(loop.get_executor(), [this] { OnSignal(); }) {
    for (const std::string& warning : loaded.warnings) {
      log_.Warning("the configuration is unusual", {{"what", warning}});
    }
  }

  ExitCode Run() {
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
    if (node_ != nullptr) node_->Reload(reload_());
  }

  Task<void> Main() {
    Status started = co_await Start();
    AwaitHangUp();  // one that came during the start was queued
    if (!started.ok()) {
      log_.Error("cannot start", {{"reason", started}});
      exit_code_ = kFailed;
    }
    while (started.ok() && failure_.ok() && !stop_) {
      Status waited = co_await changed_.Wait();
      if (!waited.ok()) break;
    }
    if (node_ != nullptr) co_await Stop();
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
    options.needs_default_http = true;
    StatusOr<std::unique_ptr<server::Node>> node =
        co_await server::Node::Start(*env_, std::move(options), log_);
    VLOG_CO_RETURN_IF_ERROR(node);
    node_ = *std::move(node);
    tasks_.Spawn(WatchFailure());
    // Not only once it has joined: the other nodes may still have to be started.
    NotifyReady();
    tasks_.Spawn(TellReady());
    co_return absl::OkStatus();
  }

  Task<void> TellReady() {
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
  boost::asio::signal_set hang_up_;
  async::Event changed_;
  async::TaskGroup tasks_;
  tools::GracefulStop signals_;
  std::unique_ptr<server::Node> node_;
  bool stop_ = false;
  Status failure_;
  bool done_ = false;
  ExitCode exit_code_ = kGood;
};

ExitCode Complain(const Status& why, ExitCode code = kFailed) {
  std::fprintf(stderr, "vlogd: %s\n", PrintableLines(Message(why)).c_str());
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
  env::RaiseOpenFileLimit();
  // The node checks them too, but a supervisor tells this mistake by the exit status.
  server::LoadedConfig checked = loaded;
  Status usable = server::CheckCertificates(&checked.config, &checked.warnings);
  if (!usable.ok()) return Complain(usable, kUsage);
  boost::asio::io_context loop(1);
  Program program(loaded, std::move(reload), loop);
  return program.Run();
}

ExitCode FormatNode(server::LoadedConfig loaded, const std::string& backup) {
  Status usable = server::CheckCertificates(&loaded.config, &loaded.warnings);
  if (!usable.ok()) return Complain(usable, kUsage);
  const server::NodeConfig& config = loaded.config;
  boost::asio::io_context loop(1);
  std::unique_ptr<env::Env> env = env::NewRealEnv(loop.get_executor(), config.node.data_dir);
  server::FormatRequest request = server::FormatRequestOf(config);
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

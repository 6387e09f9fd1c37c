#include "program.h"

#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>

#include "archive/connect.h"
#include "async/task_group.h"
#include "backup/restore.h"
#include "base/user_text.h"
#include "config/values.h"
#include "engine/drivers/drivers.h"
#include "env/real/process_stats.h"
#include "env/real/real_env.h"
#include "member/node_run.h"
#include "notify.h"
#include "server/log.h"
#include "server/node.h"
#include "server/node_identity.h"
#include "stop_signals/stop_signals.h"

namespace vlog::vlogd {
namespace {

// A node that has not stopped by itself after so long is ended; kill -9 would lose no more.
constexpr Duration kStopLimit = std::chrono::seconds(20);
// For what unwinds after the node has stopped.
constexpr Duration kUnwindLimit = std::chrono::milliseconds(500);

using Reload = std::function<StatusOr<server::LoadedConfig>()>;

// The node on the main thread, with the signals that concern it.
class Program {
 public:
  Program(const server::LoadedConfig& loaded, Reload reload, boost::asio::io_context& loop)
      : reload_(std::move(reload)),
        loop_(loop),
        run_(loop.get_executor(), loaded, engine::Connect, archive::Connect),
        hang_up_(loop, SIGHUP),
        signals_(loop.get_executor(), [this] { OnSignal(); }) {}

  ExitCode Run() {
    async::SpawnRoot(loop_.get_executor(), Main());
    while (!exit_code_) loop_.run_one();
    loop_.run_for(kUnwindLimit);
    run_.log().Flush();
    return *exit_code_;
  }

 private:
  void OnSignal() {
    run_.log().Info("received a stop signal",
                    {{"advice", "a second signal ends the process at once"}});
    run_.RequestStop();
  }

  // Also whoever moves log files away sends it, and a terminal that closes.
  void AwaitHangUp() {
    hang_up_.async_wait([this](const boost::system::error_code& error, int) {
      if (error) return;
      if (run_.node() != nullptr) run_.node()->Reload(reload_());
      AwaitHangUp();
    });
  }

  void OnStarted(const Status& started) {
    if (!started.ok()) return run_.log().Error("cannot start", {{"reason", started}});
    // Not only once it has joined: the other nodes may still have to be started.
    NotifyReady();
    AwaitHangUp();  // one that came during the start was queued
  }

  void LimitStop() {
    run_.scheduler().StartTimer(run_.scheduler().Now() + kStopLimit, [this] {
      run_.log().Error("shutdown timed out; exiting immediately");
      run_.log().Flush();
      std::_Exit(kFailed);
    });
  }

  Task<void> Main() {
    member::NodeRun::Hooks hooks;
    hooks.started = [this](const Status& started) { OnStarted(started); };
    hooks.stopping = [this] { LimitStop(); };
    Status ran = co_await run_.Run(std::move(hooks));
    hang_up_.cancel();
    exit_code_ = ran.ok() ? kGood : kFailed;
  }

  const Reload reload_;
  boost::asio::io_context& loop_;
  member::NodeRun run_;
  boost::asio::signal_set hang_up_;
  tools::GracefulStop signals_;
  std::optional<ExitCode> exit_code_;
};

ExitCode Complain(const Status& why, ExitCode code = kFailed) {
  std::fprintf(stderr, "vlogd: %s\n", PrintableLines(Message(why)).c_str());
  return code;
}

using IdentityTask = Task<StatusOr<server::NodeIdentity>>;

Task<void> Keep(IdentityTask task, std::shared_ptr<StatusOr<server::NodeIdentity>> result) {
  *result = co_await std::move(task);
}

StatusOr<server::NodeIdentity> Finish(boost::asio::io_context& loop, IdentityTask task) {
  Status none = absl::UnknownError("the data directory was not initialized");
  auto result = std::make_shared<StatusOr<server::NodeIdentity>>(none);
  async::SpawnRoot(loop.get_executor(), Keep(std::move(task), result));
  loop.restart();
  loop.run();
  return *result;
}

}  // namespace

ExitCode RunNode(server::LoadedConfig loaded, Reload reload) {
  // Until the loop takes it: it is no reason to stop.
  std::signal(SIGHUP, SIG_IGN);
  env::RaiseOpenFileLimit();
  engine::SilenceDrivers();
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
  std::shared_ptr<env::Env> source;
  if (!backup.empty()) source = env::NewRealEnv(loop.get_executor(), backup);
  auto tell = [](const backup::SavedLog& log) {
    std::fprintf(stderr, "vlogd: %s\n", backup::DescribeRanges(log).c_str());
  };
  std::vector<std::string> steps;
  IdentityTask formatting =
      source == nullptr
          ? server::FormatDataDirectory(*env, request)
          : backup::Restore(env.get(), source, request, config.storage.segment_size, tell, &steps);
  StatusOr<server::NodeIdentity> result = Finish(loop, std::move(formatting));
  if (!result.ok()) return Complain(result.status());
  std::string id = server::HexIdText(result->cluster.value());
  std::fprintf(stderr, "vlogd: formatted %s for node %s of %s cluster %s%s%s\n",
               config.node.data_dir.c_str(), std::to_string(config.node.id.value()).c_str(),
               is_new ? "the new" : "the", id.c_str(),
               is_new ? "; format the other nodes with --cluster-id " : "",
               is_new ? id.c_str() : "");
  for (const std::string& step : steps) std::fprintf(stderr, "vlogd: %s\n", step.c_str());
  std::printf("%s\n", id.c_str());
  return kGood;
}

ExitCode FormatIfEmpty(server::LoadedConfig loaded) {
  Status usable = server::CheckCertificates(&loaded.config, &loaded.warnings);
  if (!usable.ok()) return Complain(usable, kUsage);
  if (!loaded.config.peers.empty() && !server::ConfiguredCluster(loaded.config)) {
    return Complain(
        absl::InvalidArgumentError(
            "--init-if-empty needs the cluster's ID, or each node would start a cluster "
            "of its own; set tls.dir, or give all nodes the same 16 hexadecimal digits "
            "in --cluster-id or VLOG_CLUSTER_ID"),
        kUsage);
  }
  boost::asio::io_context loop(1);
  const std::string& directory = loaded.config.node.data_dir;
  std::unique_ptr<env::Env> env = env::NewRealEnv(loop.get_executor(), directory);
  if (!absl::IsNotFound(Finish(loop, server::ReadIdentity(*env)).status())) return kGood;
  // Only other nodes can tell a first start from a lost volume. Without them, this node would found
  // a second cluster with the same ID.
  if (loaded.config.peers.empty() && server::ConfiguredCluster(loaded.config)) {
    return Complain(
        absl::InvalidArgumentError(
            directory +
            " is empty, and there is no peer to ask whether this cluster exists "
            "already; list the other nodes in --peers or VLOG_PEERS, or run 'vlogd --init' "
            "once to start a new cluster of one node"),
        kUsage);
  }
  StatusOr<server::NodeIdentity> formatted =
      Finish(loop, server::FormatDataDirectory(*env, server::FormatRequestOf(loaded.config)));
  if (!formatted.ok()) {
    return Complain(Annotate(formatted.status(),
                             absl::StrCat("user ", ::geteuid(), " cannot initialize ", directory)));
  }
  std::fprintf(stderr, "vlogd: formatted %s, because it was empty\n", directory.c_str());
  return kGood;
}

}  // namespace vlog::vlogd

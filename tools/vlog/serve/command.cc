#include "vlog/serve/command.h"
#include <dirent.h>
#include <sys/stat.h>
#include <boost/asio/ip/address.hpp>
#include "absl/strings/ascii.h"
#include "env/real/process_stats.h"
#include "env/real/text_file.h"
#include "env/real/tls/web_security.h"
#include "metastore/engine/engine_metastore.h"
#include "vlog/exit_code.h"
#include "vlog/serve/problem.h"

namespace vlog::cli::serve {
namespace {

StatusOr<std::string> ReadToken(const std::string& file) {
  StatusOr<std::string> token = env::ReadUserFile(file, /*most_mib=*/1);
  if (!token.ok()) return Annotate(token.status(), "--token-file");
  absl::StripAsciiWhitespace(&*token);
  if (token->size() >= 16 && token->size() <= 1024 &&
      std::ranges::all_of(*token, absl::ascii_isgraph))
    return token;
  return absl::InvalidArgumentError(file +
                                    " must hold one token of 16 to 1024 ASCII characters without "
                                    "spaces; create one with 'openssl rand -hex 32'");
}

bool IsAt(DIR* directory, const std::string& path) {
  struct stat open = {};
  struct stat named = {};
  return fstat(dirfd(directory), &open) == 0 && stat(path.c_str(), &named) == 0 &&
         open.st_ino == named.st_ino;
}

// False from the detach on.
bool UsesEngine(client::Cluster* cluster) {
  return cluster->on_engine() != nullptr && engine::IsEngineKind(cluster->UsualKind());
}

// After the detach, the engine would also lead to a cluster that was created again. Its ID
// therefore counts only in a gateway that was running before.
std::vector<uint64_t> IdentitiesOf(client::Cluster* cluster, bool began_on_engine) {
  std::vector<uint64_t> identities;
  if (began_on_engine || UsesEngine(cluster))
    identities.push_back(cluster->on_engine()->id().value());
  // Version 0.1.6 named every engine 0.
  if (cluster->on_engine() != nullptr) identities.push_back(0);
  if (cluster->members().cluster != ClusterId()) {
    identities.insert(UsesEngine(cluster) ? identities.end() : identities.begin(),
                      *cluster->nodes().peers().identity().cluster_incarnation);
  }
  return identities;
}

// A quorum read that every valid certificate may make.
Task<Status> ProbeMetastore(client::Cluster* cluster) {
  if (UsesEngine(cluster)) co_return co_await cluster->on_engine()->RefreshRoot();
  const auto voters = co_await cluster->metastore().ReadAcceptors(metastore::kDirectoryLog);
  co_return voters.status();
}

class ServeCommand {
 public:
  ServeCommand(Shell& shell, ServeArguments arguments)
      : shell_(shell), arguments_(std::move(arguments)) {}

  Task<Status> Run() {
    Status done = Configure();
    VLOG_CO_RETURN_IF_ERROR(done);
    while (done.ok() && !stopped_) {
      const StatusOr<Backend> backend = co_await OpenBackend();
      VLOG_CO_RETURN_IF_ERROR(backend);
      if (server_ == nullptr) done = Listen();
      VLOG_CO_RETURN_IF_ERROR(done);
      gateway_.emplace(*backend, arguments_.gateway, metrics_);
      for (auto& exchange : std::exchange(waiting_, {})) gateway_->Serve(std::move(exchange));
      done = co_await Watch();
      if (stopped_ || !done.ok()) server_->Drain();
      co_await gateway_->Stop();
      gateway_.reset();
      done.Update(co_await shell_.Close());
    }
    co_return done;
  }

 private:
  Status Configure() {
    if (shell_.arguments().log_named)
      return absl::InvalidArgumentError(
          "--log does not apply, because the gateway serves all logs that its certificate allows");
    const StatusOr<std::string> numeric = env::HttpServer::LookUp(arguments_.listen);
    if (!numeric.ok()) return Annotate(numeric.status(), "--listen");
    address_ = *numeric;
    const bool local =
        boost::asio::ip::make_address(env::Address::Parse(address_)->host).is_loopback();
    if (!local && (arguments_.token_file.empty() || arguments_.tls_key.empty())) {
      return absl::InvalidArgumentError(arguments_.listen +
                                        " is not a loopback address, so the gateway needs "
                                        "--token-file, --tls-cert and --tls-key");
    }
    if (!arguments_.token_file.empty()) {
      const StatusOr<std::string> token = ReadToken(arguments_.token_file);
      VLOG_RETURN_IF_ERROR(token);
      arguments_.gateway.access.token = *token;
    }
    if (!arguments_.tls_key.empty()) {
      const auto security = env::OpenWebSecurity(arguments_.tls_certificate, arguments_.tls_key);
      VLOG_RETURN_IF_ERROR(security);
      http_.security = *security;
    }
    env::RaiseOpenFileLimit();
    // The logs need file descriptors too.
    http_.max_connections =
        std::min<uint64_t>(arguments_.gateway.connections, env::OpenFileLimit() / 2);
    if (std::exchange(arguments_.gateway.connections, http_.max_connections) >
        http_.max_connections)
      Say(absl::StrCat("the limit on open files allows only ", http_.max_connections,
                       " connections"));
    http_.max_header_bytes = 16 << 10;
    http_.hosts = arguments_.hosts;
    http_.hosts.push_back(env::Address::Parse(arguments_.listen)->host);
    return absl::OkStatus();
  }

  Task<StatusOr<Backend>> OpenBackend() {
    if (!shell_.on_cluster()) {
      const auto access =
          arguments_.gateway.access.read_only ? Shell::Access::kRead : Shell::Access::kAppend;
      const StatusOr<embedded::Directory*> directory = co_await shell_.OpenDirectory(access);
      VLOG_CO_RETURN_IF_ERROR(directory);
      co_return Backend{*directory, std::bind_front(&embedded::Directory::OpenOwnedLog, *directory),
                        [id = (*directory)->id()] { return std::vector{id}; }};
    }
    const StatusOr<client::Cluster*> opened = co_await shell_.OpenCluster();
    VLOG_CO_RETURN_IF_ERROR(opened);
    client::Cluster* cluster = *opened;
    metastore::EngineMetastore* engine = cluster->on_engine();
    const bool logs_in = engine != nullptr && (!shell_.arguments().engine_config.empty() ||
                                               std::getenv("VLOG_ENGINE_CONFIG") != nullptr);
    if ((cluster->env().network().certificate() != nullptr || logs_in) &&
        arguments_.token_file.empty()) {
      co_return absl::InvalidArgumentError(
          "the gateway would lend its credentials to every local user, so it needs --token-file; "
          "create a token with 'openssl rand -hex 32'");
    }
    co_return Backend{cluster, std::bind_front(&client::Cluster::OpenOwnedLog, cluster),
                      std::bind_front(IdentitiesOf, cluster, UsesEngine(cluster)),
                      std::bind_front(ProbeMetastore, cluster)};
  }

  Status Listen() {
    auto server = env::HttpServer::Listen(shell_.executor(), address_, http_);
    if (!server.ok())
      return absl::InvalidArgumentError(Message(server.status()) +
                                        "; choose another address with --listen");
    server_ = *std::move(server);
    auto serve = [this](std::shared_ptr<env::HttpExchange> exchange) {
      gateway_ ? gateway_->Serve(std::move(exchange)) : waiting_.push_back(std::move(exchange));
    };
    server_->Serve({serve, [this](int status, const std::string& why) {
                      metrics_.Count(Order().verb, status, Duration(0));
                      return ProblemResponse(Refusal(status, why));
                    }});
    const std::string url =
        (http_.security != nullptr ? "https://" : "http://") + server_->address() + "/v1/logs";
    shell_.Answer(url, JsonObject().Text("url", url));
    shell_.out().Flush();
    return absl::OkStatus();
  }

  // Returns when the gateway must stop, or its directory must be opened again.
  Task<Status> Watch() {
    // While it is open, no new directory gets its inode.
    const std::string& path = shell_.arguments().directory;
    const std::unique_ptr<DIR, int (*)(DIR*)> directory(opendir(path.c_str()), closedir);
    while (!stopped_) {
      Status fine = co_await shell_.scheduler().Sleep(std::chrono::milliseconds(200));
      if (shell_.on_cluster()) fine.Update(shell_.cluster().lost());
      if (directory != nullptr && !IsAt(directory.get(), path))
        fine = absl::NotFoundError(path + " was removed or replaced; start the gateway again");
      VLOG_CO_RETURN_IF_ERROR(fine);
      gateway_->Tick();
      // The directory's writer may have recycled the files that this process knows.
      if (!shell_.on_cluster() && arguments_.gateway.access.read_only && gateway_->saw_outage())
        break;
    }
    co_return absl::OkStatus();
  }

  Shell& shell_;
  ServeArguments arguments_;
  std::string address_;
  env::HttpServerOptions http_;
  Metrics metrics_;
  std::optional<Gateway> gateway_;
  std::vector<std::shared_ptr<env::HttpExchange>> waiting_;  // while the directory is opened again
  std::unique_ptr<env::HttpServer> server_;
  bool stopped_ = false;
  tools::GracefulStop stop_{shell_.executor(), [this] { stopped_ = true; }};
};

}  // namespace

Task<int> Serve(Shell* shell, ServeArguments arguments) {
  ServeCommand command(*shell, std::move(arguments));
  const Status done = co_await command.Run();
  co_return done.ok() ? kDone : Fail(done);
}

}  // namespace vlog::cli::serve

// The parts of a node that only the real world has: certificate files, HTTP endpoints and engines.
#include <set>
#include <utility>

#include "config/keys.h"
#include "config/values.h"
#include "env/real/process_stats.h"
#include "env/real/real_disk.h"
#include "env/real/real_network.h"
#include "env/real/uring/uring.h"
#include "server/audit.h"
#include "server/engine_link.h"
#include "server/move_table.h"
#include "server/node.h"
#include "server/node_http.h"
#include "server/node_limits.h"
#include "server/tls_watch.h"

namespace vlog::server {
namespace {

std::string DefaultOf(const std::string& key) {
  for (const auto& row : NodeRows()) {
    if (row.key.key == key) return row.key.fallback;
  }
  return "";
}

// The settings that differ and that a reload does not apply, as "a, b".
std::string ChangedSettings(NodeConfig was, NodeConfig is) {
  std::string changed;
  for (const auto& row : NodeRows()) {
    bool same = ConfigFieldText(row.key, row.field(was)) == ConfigFieldText(row.key, row.field(is));
    const bool applied = row.key.key == "tls.mode" || row.key.key == "monitor.rehome_rate";
    if (!same && !applied) changed += (changed.empty() ? "" : ", ") + row.key.key;
  }
  if (was.peers != is.peers) changed += changed.empty() ? "peers" : ", peers";
  return changed;
}

}  // namespace

Status CheckCertificates(NodeConfig* config, std::vector<std::string>* warnings) {
  return OpenCertificates(config, warnings).status();
}

// A configuration that was built in code has not passed the loader.
static Status CheckClusterId(const NodeConfig& config) {
  if (config.cluster.id.empty()) return absl::OkStatus();
  const Status parsed = ParseHexId(config.cluster.id).status();
  return parsed.ok() ? parsed : Annotate(parsed, "cluster.id");
}

Task<StatusOr<NodeIdentity>> FormatNode(env::Env& env, NodeConfig config) {
  std::vector<std::string> unused;
  Status usable = CheckClusterId(config);
  if (usable.ok()) usable = CheckCertificates(&config, &unused);
  VLOG_CO_RETURN_IF_ERROR(usable);
  FormatRequest request = FormatRequestOf(config);
  co_return co_await FormatDataDirectory(env, std::move(request));
}

FormatRequest FormatRequestOf(const NodeConfig& config) {
  FormatRequest request;
  request.node = config.node.id;
  request.cluster_name = config.cluster.name;
  request.cluster = ConfiguredCluster(config);
  return request;
}

Status Node::ApplySettings() {
  const Status id = CheckClusterId(config_);
  VLOG_RETURN_IF_ERROR(id);
  // The caller's LogOptions hold unless the configuration asks for something else.
  auto is_set = [](const std::string& value, const char* key) {
    return !value.empty() && value != DefaultOf(key);
  };
  const auto& [level, format] = config_.logging;
  if (!std::set<std::string>{"", "debug", "info", "warning", "error"}.contains(level))
    return absl::InvalidArgumentError("logging.level must be debug, info, warning or error");
  if (!format.empty() && format != "json" && format != "logfmt")
    return absl::InvalidArgumentError("logging.format must be json or logfmt");
  if (is_set(level, "logging.level")) log_.SetLevel(ParseLogLevel(level));
  if (is_set(format, "logging.format")) log_.SetFormat(ParseLogFormat(format));

  if (env::RealDisk* disk = env_.disk().real(); disk != nullptr && config_.storage.io != "thread") {
    auto failed = [log = log_](const Status& why) {
      log.Warning("writing the journal without io_uring until the next start", {{"reason", why}});
    };
    auto ring = env::NewUring(env_.scheduler().executor(), std::move(failed));
    if (ring.ok()) {
      disk->UseRing(*std::move(ring));
    } else {
      log_.Info("writing the journal without io_uring", {{"reason", ring.status()}});
    }
  }
  env::RealNetwork* network = env_.network().real();
  bool needs_tls = !config_.tls.mode.empty() && config_.tls.mode != "off";
  if (needs_tls && (config_.tls.dir.empty() || network == nullptr)) {
    return absl::InvalidArgumentError(
        "tls.mode needs tls.dir and a real network: set tls.dir to the certificate directory "
        "(simulations have no TLS)");
  }
  const std::optional<Exposure> open = FindExposure(config_);
  if (open && env_.network().certificate() == nullptr)
    return absl::InvalidArgumentError(open->key + " " + open->problem);
  if (network == nullptr) return absl::OkStatus();
  std::vector<std::string> warnings;
  std::string lowered = FitOpenFiles(env::OpenFileLimit(), &config_);
  if (!lowered.empty()) warnings.push_back(std::move(lowered));
  StatusOr<std::shared_ptr<env::TlsSecurity>> security = OpenCertificates(&config_, &warnings);
  VLOG_RETURN_IF_ERROR(security);
  for (const std::string& each : warnings) {
    log_.Warning("configuration warning", {{"what", each}});
  }
  if (*security == nullptr) return absl::OkStatus();
  network->Protect(*security);
  tls_watch_ = std::make_unique<TlsWatch>(*std::move(security), log_.Component("tls"));
  tls_watch_->Look(false);
  return absl::OkStatus();
}

Task<Status> Node::LinkEngine() {
  if (config_.engine.url.empty()) co_return absl::OkStatus();
  StatusOr<std::shared_ptr<engine::Engine>> engine =
      engine::Open(env_, config_.engine.url, {engine_driver_, config_.engine.config});
  if (!engine.ok()) co_return Annotate(engine.status(), "engine.url");
  engine_ = std::make_unique<EngineLink>(
      env_, *std::move(engine), identity().node, identity().cluster, [this] { return members(); },
      log_.Component("engine"));
  co_return co_await engine_->Start();
}

void Node::Reload(const StatusOr<LoadedConfig>& fresh) {
  if (!fresh.ok()) {
    log_.Warning("cannot reload the configuration", {{"reason", fresh.status()}});
  } else if (std::string changed = ChangedSettings(given_, fresh->config); !changed.empty()) {
    log_.Warning("changed settings need a restart", {{"settings", changed}});
  }
  if (fresh.ok() && config_.stores != fresh->config.stores) {
    config_.stores = fresh->config.stores;
    log_.Info("reloaded the object store settings", {{"stores", uint64_t{config_.stores.size()}}});
  }
  if (fresh.ok() && config_.monitor.rehome_rate != fresh->config.monitor.rehome_rate) {
    config_.monitor.rehome_rate = fresh->config.monitor.rehome_rate;
    moves_->SetRate(config_.monitor.rehome_rate);
    log_.Info("reloaded monitor.rehome_rate", {{"bytes", config_.monitor.rehome_rate}});
  }
  if (tls_watch_ == nullptr) return;
  if (fresh.ok()) tls_watch_->Reconfigure(fresh->config);
  tls_watch_->Look(true);
}

Task<Status> Node::ServePages() {
  env::RealNetwork* network = env_.network().real();
  if (network == nullptr || config_.network.http.empty()) co_return absl::OkStatus();
  StatusOr<env::Address> at = ParseAddress(config_.network.http);
  if (at.ok()) at = co_await network->Resolve(*at);
  Status served = at.ok() ? ListenForPages(*at) : at.status();
  if (served.ok()) co_return served;
  served = Annotate(served, "network.http = " + config_.network.http);
  if (needs_default_http_ || config_.network.http != DefaultOf("network.http")) co_return served;
  log_.Warning("cannot serve the HTTP endpoints", {{"reason", served}});
  co_return absl::OkStatus();
}

Status Node::ListenForPages(const env::Address& at) {
  env::HttpServerOptions options;
  options.max_connections = config_.limits.http_connections;
  options.idle_timeout = config_.timeouts.http_idle;
  // Loopback stays plain. Checking the Host header protects it against DNS rebinding.
  if (IsLoopback(at)) {
    std::string process = env_.ProcessName();
    options.hosts = {process.substr(0, process.rfind(':')),
                     ParseAddress(config_.network.http)->host};
  } else if (tls_watch_ != nullptr) {
    options.security = tls_watch_->security();
  }
  StatusOr<std::unique_ptr<env::HttpServer>> http =
      env::HttpServer::Listen(env_.scheduler().executor(), at.ToString(), options);
  VLOG_RETURN_IF_ERROR(http);
  http_ = *std::move(http);
  NodePages pages;
  pages.status = [this] { return status(); };
  pages.brief = [this] { return BriefStatus(); };
  pages.status_for = [this](const env::Certificate& who) { return StatusFor(who); };
  pages.refused = [this](const env::HttpRequest& request, const Status& why) {
    rpc::Peer peer;
    peer.certificate = request.who;
    peer.process = peer.address = request.remote;
    audit_->Refused(peer, request.path, why);
  };
  pages.open = config_.network.http_open;
  RoutePages(*http_, pages);
  log_.Info("serves pages", {{"http", http_->address()}});
  return absl::OkStatus();
}

std::string Node::http_address() const { return http_ == nullptr ? "" : http_->address(); }

}  // namespace vlog::server

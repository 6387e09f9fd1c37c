#include "server/node_limits.h"

#include <algorithm>
#include <set>

#include "config/values.h"

namespace vlog::server {
namespace {

// What a node has open beside connections: its journal, readers of it, its own files.
constexpr uint64_t kOwnFiles = 48;
constexpr uint64_t kLeastConnections = 8;

rpc::KeepAlive KeepAliveOf(const NodeConfig& config) {
  rpc::KeepAlive keep_alive;
  keep_alive.ping_every = config.timeouts.keep_alive;
  // Clients do not know the node's settings, and no failover waits for a connection to end.
  int64_t checks = std::max(config.timeouts.suspect_max, rpc::SuspicionBounds().longest) /
                   config.timeouts.keep_alive;
  keep_alive.dead_after_checks = static_cast<int>(std::clamp<int64_t>(checks, 3, INT32_MAX));
  return keep_alive;
}

// Where a browser finds them; "" if there are none.
std::string PagesOf(const NodeConfig& config) {
  StatusOr<env::Address> http = ParseAddress(config.network.http);
  if (!http.ok()) return "";
  bool secure = config.tls.mode == "required" && !IsLoopback(*http);
  return (secure ? "https://" : "http://") + config.network.http + "/status";
}

}  // namespace

rpc::ServerOptions ServerOptionsOf(const NodeConfig& config) {
  rpc::ServerOptions options;
  options.pages = PagesOf(config);
  options.keep_alive = KeepAliveOf(config);
  options.limits.max_payload_bytes = config.limits.frame;
  options.limits.max_connections = config.limits.connections;
  options.limits.max_total_bytes = config.limits.in_flight;
  options.limits.max_name_connections = config.limits.client_connections;
  options.limits.max_name_bytes = config.limits.client_in_flight;
  options.limits.max_request_bytes =
      std::max<size_t>(options.limits.max_request_bytes, config.limits.frame);
  options.limits.max_unsent_bytes =
      std::max<size_t>(options.limits.max_unsent_bytes, config.limits.frame);
  return options;
}

rpc::PeersOptions PeersOptionsOf(const NodeConfig& config) {
  rpc::PeersOptions options;
  options.keep_alive = KeepAliveOf(config);
  options.limits.max_payload_bytes = config.limits.frame;
  options.limits.max_pending_bytes = std::max<size_t>(
      {options.limits.max_pending_bytes, config.limits.frame, config.limits.in_flight});
  return options;
}

std::string FitOpenFiles(uint64_t files, NodeConfig* config) {
  auto& limits = config->limits;
  uint64_t own = kOwnFiles + 2 * config->peers.size();
  uint64_t wanted = own + limits.connections + limits.http_connections;
  if (wanted <= files) return "";
  uint64_t left = std::max(files, own + kLeastConnections) - own;
  limits.http_connections =
      std::min<uint64_t>(limits.http_connections, std::max<uint64_t>(left / 8, 1));
  limits.connections = std::min<uint64_t>(limits.connections, left - limits.http_connections);
  return absl::StrCat("the open file limit is ", files, ", but ", wanted,
                      " are needed: limits.connections is lowered to ", limits.connections,
                      " and limits.http_connections to ", limits.http_connections,
                      "; raise the limit ('ulimit -n', LimitNOFILE)");
}

}  // namespace vlog::server

// The HTTP endpoints of a node: /livez, /healthz, /readyz, /readyz/strict, /status and /metrics.
#ifndef VLOG_SERVER_NODE_HTTP_H_
#define VLOG_SERVER_NODE_HTTP_H_

#include <functional>
#include <string>

#include "admin/node_status.h"
#include "env/real/http/http_server.h"

namespace vlog::server {

struct NodePages {
  std::function<NodeStatus()> status;
  std::function<NodeStatus()> brief;  // enough for the probes
  // The status without the logs that `who` may not read. An error: the certificate is revoked.
  std::function<StatusOr<NodeStatus>(const env::Certificate& who)> status_for;
  std::function<void(const env::HttpRequest& request, const Status& why)> refused;
  std::string open;  // network.http_open
};

// Over HTTPS, /status and /metrics need a certificate of the cluster unless `open` names them.
void RoutePages(env::HttpServer& http, const NodePages& pages);

}  // namespace vlog::server

#endif  // VLOG_SERVER_NODE_HTTP_H_

// The pages of a node over HTTP: /livez, /readyz, which is /healthz as well, /status, /metrics.
#ifndef VLOG_TOOLS_VLOGD_HTTP_PAGES_H_
#define VLOG_TOOLS_VLOGD_HTTP_PAGES_H_

#include <string>

#include "env/real/http/http_server.h"
#include "server/node.h"

namespace vlog::vlogd {

// The node outlives the server. Over HTTPS the last two are for certificates of the cluster, and
// for all if `open` names them.
void RoutePages(env::HttpServer& http, const server::Node& node, const std::string& open);

}  // namespace vlog::vlogd

#endif  // VLOG_TOOLS_VLOGD_HTTP_PAGES_H_

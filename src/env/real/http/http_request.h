// What the head of an HTTP request says. Pure.
#ifndef VLOG_ENV_REAL_HTTP_HTTP_REQUEST_H_
#define VLOG_ENV_REAL_HTTP_HTTP_REQUEST_H_

#include <string>
#include <string_view>
#include <vector>

#include "env/real/http/http_server.h"

namespace vlog::env {

// Of "/status?verbose=1", say.
HttpRequest SplitTarget(std::string_view target);
// Whether a request for this Host, which may have a port, is meant for a server that is called so,
// or by any address. `known` empty: always.
bool IsKnownHost(const std::string& host, const std::vector<std::string>& known);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_HTTP_HTTP_REQUEST_H_

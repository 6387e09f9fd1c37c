// vlog serve: checks its settings, and runs a gateway until a signal stops it.
#ifndef VLOG_TOOLS_VLOG_SERVE_COMMAND_H_
#define VLOG_TOOLS_VLOG_SERVE_COMMAND_H_

#include <string>
#include <vector>
#include "vlog/serve/gateway.h"
#include "vlog/shell.h"

namespace vlog::cli::serve {

struct ServeArguments {
  std::string listen = "127.0.0.1:7490";
  std::string token_file;
  std::string tls_certificate;
  std::string tls_key;
  std::vector<std::string> hosts;
  GatewayOptions gateway;
};

Task<int> Serve(Shell* shell, ServeArguments arguments);

}  // namespace vlog::cli::serve

#endif  // VLOG_TOOLS_VLOG_SERVE_COMMAND_H_

// How a node inside the application is set up.
#ifndef VLOG_MEMBER_MEMBER_OPTIONS_H_
#define VLOG_MEMBER_MEMBER_OPTIONS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <stop_token>
#include <string>

#include "base/time.h"
#include "engine/access.h"
#include "keep/driver.h"

namespace vlog {

struct MemberOptions {
  uint64_t id = 0;         // of this node, from 1
  std::string peers = {};  // all nodes, this one too: "1=a:7400,2=b:7400,3=c:7400"
  std::string directory = {};

  // As 'vlog cert make' fills it: the CA, this node's certificate and a client's. "": no TLS.
  std::string certificates = {};
  std::string client_name = {};  // which client certificate; "": the only one
  std::string http = {};         // "HOST:PORT" of /livez, /readyz, /status and /metrics; "": none

  // An empty directory needs one of these two. `init` is for a node's first start only.
  bool init = false;
  // The node lost its disk. The start returns once its votes and replicas are restored.
  bool replace_disk = false;

  // Further settings by their names in docs/node.toml, as {"limits.record", "4MiB"}.
  std::map<std::string, std::string> settings = {};
  // Bounds the start, and later calls as that of blocking::BlockingLog does. None: no limit.
  std::optional<Duration> patience = {};
  engine::Driver engine_driver = nullptr;  // for the setting engine.url
  keep::Driver archive_driver = nullptr;   // for the settings stores.NAME.KEY
  // A stop request, from any thread, ends the start with kCancelled. It has no effect later.
  std::stop_token stop_token = {};
};

}  // namespace vlog

#endif  // VLOG_MEMBER_MEMBER_OPTIONS_H_

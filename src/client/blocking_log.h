// A log of a cluster, for programs without Asio; see blocking::BlockingLog.
#ifndef VLOG_CLIENT_BLOCKING_LOG_H_
#define VLOG_CLIENT_BLOCKING_LOG_H_

#include <memory>
#include <optional>
#include <string>

#include "client/credentials.h"
#include "engine/access.h"
#include "store/blocking_log.h"

namespace vlog::client {

struct BlockingOptions {
  std::string log = "default";
  bool create = true;  // make the log if it does not exist, as the nodes are configured
  std::optional<Duration> patience = {};        // see blocking::BlockingLog; none: no limit
  std::optional<Credentials> credentials = {};  // none: CredentialsOfEnvironment()
  engine::Access engine = {};                   // if `nodes` is the URL of an engine
};

class BlockingLog final : public blocking::BlockingLog {
 public:
  // `nodes`: "HOST:PORT,HOST:PORT"; one that lives is enough. Or the URL of an engine.
  // Errors: see Cluster.
  static StatusOr<std::unique_ptr<BlockingLog>> Open(const std::string& nodes,
                                                     BlockingOptions options = {});

  using blocking::BlockingLog::BlockingLog;
};

}  // namespace vlog::client

#endif  // VLOG_CLIENT_BLOCKING_LOG_H_

// The drivers for etcd and ZooKeeper, in the library VirtualLog::engines.
#ifndef VLOG_ENGINE_DRIVERS_DRIVERS_H_
#define VLOG_ENGINE_DRIVERS_DRIVERS_H_

#include "engine/access.h"

namespace vlog::engine {

// A Driver for etcd://, etcds:// and zk:// URLs. A driver is missing, and its URLs are an error, if
// its client library was not installed when VirtualLog was built.
StatusOr<std::shared_ptr<Engine>> Connect(env::Env& env, const std::string& url,
                                          const std::string& config_file);

// Keeps gRPC's own diagnostics off standard error, in the whole process, unless $GRPC_VERBOSITY is
// set. The errors of calls say the same.
void SilenceDrivers();

}  // namespace vlog::engine

#endif  // VLOG_ENGINE_DRIVERS_DRIVERS_H_

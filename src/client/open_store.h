// All logs of a cluster, with their replicas and consumers, for programs without coroutines.
#ifndef VLOG_CLIENT_OPEN_STORE_H_
#define VLOG_CLIENT_OPEN_STORE_H_

#include <memory>
#include <string>

#include "client/blocking_log.h"
#include "store/store.h"

namespace vlog::client {

// options.log and options.create are not used. Errors: see BlockingLog::Open().
StatusOr<std::unique_ptr<Store>> OpenStore(const std::string& nodes, BlockingOptions options = {});

}  // namespace vlog::client

#endif  // VLOG_CLIENT_OPEN_STORE_H_

// All logs of a directory, with their replicas and consumers, for programs without coroutines.
#ifndef VLOG_EMBEDDED_OPEN_STORE_H_
#define VLOG_EMBEDDED_OPEN_STORE_H_

#include <memory>
#include <string>

#include "embedded/blocking_log.h"
#include "store/store.h"

namespace vlog::embedded {

// options.log and options.create are not used. Errors: see BlockingLog::Open().
StatusOr<std::unique_ptr<Store>> OpenStore(const std::string& directory,
                                           BlockingOptions options = {});

}  // namespace vlog::embedded

#endif  // VLOG_EMBEDDED_OPEN_STORE_H_

// The logs of a directory, for what runs on a thread of its own.
#ifndef VLOG_EMBEDDED_HOME_H_
#define VLOG_EMBEDDED_HOME_H_

#include <memory>
#include <string>

#include "embedded/blocking_log.h"
#include "store/store_home.h"

namespace vlog::embedded {

std::unique_ptr<blocking::StoreHome> NewHome(const std::string& directory, BlockingOptions options);

}  // namespace vlog::embedded

#endif  // VLOG_EMBEDDED_HOME_H_

// A log in a directory, for programs without Asio; see blocking::BlockingLog.
#ifndef VLOG_EMBEDDED_BLOCKING_LOG_H_
#define VLOG_EMBEDDED_BLOCKING_LOG_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "keep/stores.h"
#include "store/blocking_log.h"

namespace vlog::embedded {

using blocking::LogRead;
using blocking::LogRecord;

struct BlockingOptions {
  std::string log = "default";
  bool create = true;  // make the log if it does not exist
  uint64_t segment_bytes = 64 << 20;
  std::optional<Duration> patience = {};  // see blocking::BlockingLog; none: no limit
  keep::Driver archive_driver = nullptr;  // see DirectoryOptions
};

class BlockingLog final : public blocking::BlockingLog {
 public:
  // Opens the folder for writing; one process at a time. Errors: see Directory.
  static StatusOr<std::unique_ptr<BlockingLog>> Open(const std::string& directory,
                                                     BlockingOptions options = {});

  using blocking::BlockingLog::BlockingLog;
};

}  // namespace vlog::embedded

#endif  // VLOG_EMBEDDED_BLOCKING_LOG_H_

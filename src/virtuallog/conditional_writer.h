// Single conditional appends. Calls reuse appenders, because a loglet remembers every writer and is
// sealed when it knows too many.
#ifndef VLOG_VIRTUALLOG_CONDITIONAL_WRITER_H_
#define VLOG_VIRTUALLOG_CONDITIONAL_WRITER_H_

#include <memory>
#include <string>
#include <vector>

#include "virtuallog/shared_log.h"

namespace vlog::virtuallog {

// Closes an appender and destroys it; for SharedLog::Spawn().
Task<void> CloseAppender(std::shared_ptr<Appender> appender);

// Thread rule: the log's, which outlives it. Calls overlap.
class ConditionalWriter {
 public:
  explicit ConditionalWriter(SharedLog& log) : log_(log) {}

  // As SharedLog::AppendAt().
  Task<StatusOr<Lsn>> AppendAt(Lsn tail, std::vector<std::string> records, Instant deadline);
  // Ends the calls in flight with kUnknown, and later ones with kCancelled. The log's Close() waits
  // for the rest.
  void Close();

 private:
  SharedLog& log_;
  std::vector<std::shared_ptr<Appender>> idle_;
  std::vector<std::shared_ptr<Appender>> busy_;
  bool closed_ = false;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_CONDITIONAL_WRITER_H_

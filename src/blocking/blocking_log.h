// A log for programs without Asio: blocking calls and futures, from any thread, on a thread that
// the library runs itself. embedded::BlockingLog opens one in a directory, client::BlockingLog one
// of a cluster.
#ifndef VLOG_BLOCKING_BLOCKING_LOG_H_
#define VLOG_BLOCKING_BLOCKING_LOG_H_

#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"

namespace vlog::blocking {

class LogHome;

struct LogRecord {
  Lsn lsn;
  std::string payload;
};

// What a read returns: records, or one gap [begin, end) that says why it cannot be read.
struct LogRead {
  std::vector<LogRecord> records;
  struct Gap {
    Lsn begin;
    Lsn end;
    bool data_loss = false;  // else trimmed
  };
  std::optional<Gap> gap;
  Lsn next;  // where to go on
};

// Safe to call from any thread. All appends of one BlockingLog are in the order of the calls.
// Errors are those of virtuallog::SharedLog and its handles; after Close() kCancelled.
//
// With a `patience`, no call but Read() takes longer. What has effects and is not done by then ends
// in kUnknown: it goes on, and may still be done.
class BlockingLog {
 public:
  virtual ~BlockingLog();  // Close()

  // Returns when the record is durable.
  StatusOr<Lsn> Append(std::string_view payload);
  // The future knows no patience.
  std::future<StatusOr<Lsn>> AppendAsync(std::string_view payload);
  // Records from `from` on, up to about `max_bytes`; waits until there is something, at most for
  // `patience` (kDeadlineExceeded: there was nothing yet).
  StatusOr<LogRead> Read(Lsn from, size_t max_bytes = 1 << 20,
                         Duration patience = std::chrono::seconds(0));
  // The same; finding out whether there is something can take longer than `patience`.
  std::future<StatusOr<LogRead>> ReadAsync(Lsn from, size_t max_bytes, Duration patience);
  StatusOr<Lsn> Tail();
  StatusOr<Lsn> Trim(Lsn to);
  // Starts a new segment of `kind` ("": the same kind) under the running log.
  Status Reconfigure(const std::string& kind, const std::string& reason);
  Status SealLog(const std::string& reason);
  // Waits for the appends under way, and ends the waits of other threads. Idempotent.
  Status Close();

  std::optional<Duration> patience() const;

 protected:
  BlockingLog(std::unique_ptr<LogHome> home, std::optional<Duration> patience);
  // Opens the log. Before anything else; with another result than OK, only destroy it.
  Status Start();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace vlog::blocking

#endif  // VLOG_BLOCKING_BLOCKING_LOG_H_

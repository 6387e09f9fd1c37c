// Lines to a file, pipe or terminal whose reader may be slow, stopped or gone: a log must never
// hold up those who write it.
#ifndef VLOG_ENV_REAL_LINE_WRITER_H_
#define VLOG_ENV_REAL_LINE_WRITER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include "base/time.h"

namespace vlog::env {

// A thread writes the lines, whole and in order, each in one call. What nobody takes waits in
// memory, `max_waiting_bytes` at most; a line that comes on top is lost and counted.
//
// Thread rule: one thread calls.
class LineWriter {
 public:
  // Takes a duplicate of `descriptor`, in whatever mode it is; without one every line is lost.
  explicit LineWriter(int descriptor, size_t max_waiting_bytes = 1 << 20);
  // The thread passes the lines to `take`, which returns false if it has lost one.
  explicit LineWriter(std::function<bool(std::string_view)> take);
  // As Drain(kLinger); what nobody has taken then is lost.
  ~LineWriter();
  LineWriter(const LineWriter&) = delete;
  LineWriter& operator=(const LineWriter&) = delete;

  static constexpr Duration kLinger = std::chrono::milliseconds(500);

  // `line` ends with its line feed. Never waits.
  void Write(std::string_view line);
  // How many lines were lost since the last answer; zero as long as there is no room to tell it.
  uint64_t TakeLost();
  // Waits until everything is written, `at_most` so long: before the process ends.
  void Drain(Duration at_most);

 private:
  struct Queue;
  std::shared_ptr<Queue> queue_;  // with the thread, which may hang in a write for ever
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_LINE_WRITER_H_

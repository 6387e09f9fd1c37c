// Shows on standard error how far a copy has come and how long the rest will take.
#ifndef VLOG_TOOLS_VLOG_PROGRESS_BAR_H_
#define VLOG_TOOLS_VLOG_PROGRESS_BAR_H_

#include <deque>
#include <string>
#include <utility>

#include "async/scheduler.h"
#include "output.h"

namespace vlog::cli {

// A terminal gets one line that is redrawn. A file or a pipe gets a new line every ten seconds.
class ProgressBar {
 public:
  explicit ProgressBar(async::Scheduler& scheduler) : scheduler_(scheduler) {}

  void Show(uint64_t done, uint64_t total);
  // Before other output.
  void Clear() { line_.Clear(); }

 private:
  [[nodiscard]] std::string TimeLeft(uint64_t bytes) const;

  async::Scheduler& scheduler_;
  Progress line_;
  Instant printed_at_;
  std::deque<std::pair<Instant, uint64_t>> samples_;  // the recent ones, oldest first
};

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_PROGRESS_BAR_H_

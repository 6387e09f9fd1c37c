// How far a long command is: one line that is written over and over, where standard error is a
// terminal.
#ifndef VLOG_SIM_RUNNER_STATUS_LINE_H_
#define VLOG_SIM_RUNNER_STATUS_LINE_H_

#include <string>

#include "base/time.h"

namespace vlog::testing {

class StatusLine {
 public:
  StatusLine();
  ~StatusLine() { Clear(); }
  StatusLine(const StatusLine&) = delete;
  StatusLine& operator=(const StatusLine&) = delete;

  // Shown a few times a second at most.
  void Show(const std::string& text);
  void Clear();

 private:
  const bool visible_;
  bool shown_ = false;
  Instant last_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_STATUS_LINE_H_

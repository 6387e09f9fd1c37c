// Says on standard error what a command is waiting for, once it has run for a few seconds.
#ifndef VLOG_TOOLS_VLOG_WAIT_NOTICE_H_
#define VLOG_TOOLS_VLOG_WAIT_NOTICE_H_

#include <boost/asio/steady_timer.hpp>
#include <string>

#include "shell.h"

namespace vlog::cli {

// It speaks again whenever the cause changes. Thread rule: the shell's loop, which outlives it.
class WaitNotice {
 public:
  explicit WaitNotice(Shell* shell);
  void Stop();

 private:
  void TickLater();
  // "": nothing that the user needs to hear.
  [[nodiscard]] std::string Cause() const;

  Shell* shell_;
  boost::asio::steady_timer timer_;
  int ticks_ = 0;  // the loop's seconds; a prompt that blocks it counts as one
  bool stopped_ = false;
  std::string said_;
};

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_WAIT_NOTICE_H_

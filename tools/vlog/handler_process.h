// The command of 'vlog consume', whose processes never outlive this one.
#ifndef VLOG_TOOLS_VLOG_HANDLER_PROCESS_H_
#define VLOG_TOOLS_VLOG_HANDLER_PROCESS_H_

#include <sys/types.h>

#include <string>
#include <vector>

#include "base/status.h"

namespace vlog::cli {

// kInvalidArgument unless `program` names an executable file, by its path or on PATH.
Status CheckExecutable(const std::string& program);

// A process group whose leader does nothing but kill the group when this process ends, however it
// ends. So a pipeline dies as a whole.
class GuardedGroup {
 public:
  GuardedGroup() = default;
  GuardedGroup(const GuardedGroup&) = delete;
  GuardedGroup& operator=(const GuardedGroup&) = delete;
  ~GuardedGroup() { Kill(); }

  // Starts the leader, unless it runs.
  StatusOr<pid_t> Id();
  void Kill();

 private:
  pid_t leader_ = 0;
  int lifeline_ = -1;
};

// One run of the command.
class HandlerProcess {
 public:
  struct Setup {
    std::vector<std::string> words;
    std::vector<std::string> variables;  // "NAME=value", over those of this process
    std::string input;
    bool captures = false;  // standard output, which is this process's otherwise
  };
  struct End {
    std::string failure;  // "": it exited with status 0
    std::string output;
  };

  static StatusOr<HandlerProcess> Start(const Setup& setup, pid_t group);
  // Blocks until it has ended. Kills the group if the output grows beyond `most_bytes`. Once.
  End Wait(size_t most_bytes) const;

 private:
  pid_t pid_ = 0;
  pid_t group_ = 0;
  int output_ = -1;
};

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_HANDLER_PROCESS_H_

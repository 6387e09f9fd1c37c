#include "exit_code.h"

#include <unistd.h>

#include "base/user_text.h"
#include "output.h"

namespace vlog::cli {
namespace {

const char* NextStep(const Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kAlreadyExists:
      return "only one process can write at a time: wait for it to exit or stop it; 'read', "
             "'tail', 'chain', 'logs' and 'verify' work meanwhile";
    case absl::StatusCode::kNotFound:
      return "check --dir, --cluster or --engine, and --log; 'vlog logs' with the same flag lists "
             "the logs";
    case absl::StatusCode::kFailedPrecondition:
      return "a sealed log stays readable; append to another one with --log NAME";
    case absl::StatusCode::kResourceExhausted:
      return "the rejected write was not stored; free space and try again";
    case absl::StatusCode::kUnknown:
      return "outcome unknown: it may or may not have happened; check with 'vlog read' or 'vlog "
             "chain' before you try again";
    case absl::StatusCode::kDataLoss:
      return "to locate corruption, run 'vlog --dir DIR verify' or, on a cluster, see the node's "
             "log output. Replace a damaged disk; after a restore, restart the clients";
    case absl::StatusCode::kInternal:
      return "check the disk and the system log, then run 'vlog --dir DIR verify' or 'vlog "
             "--cluster HOST:PORT status'";
    case absl::StatusCode::kInvalidArgument:
      return "'vlog --help' and 'vlog COMMAND --help' show examples";
    default:
      return "correct the cause and try again";
  }
}

}  // namespace

ExitCode ExitCodeOf(const Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kOk:
      return kDone;
    case absl::StatusCode::kUnknown:
      return kUnknownOutcome;
    case absl::StatusCode::kDataLoss:
      return kDamage;
    case absl::StatusCode::kInvalidArgument:
      return kUsage;
    default:
      return kNotDone;
  }
}

void Say(const std::string& message) {
  // Whoever closed stderr does not want to know.
  [[maybe_unused]] Status said = WriteAll(STDERR_FILENO, "vlog: " + PrintableLines(message) + "\n");
}

ExitCode Fail(const Status& status) { return Fail(status, NextStep(status)); }

ExitCode Fail(const Status& status, const std::string& next_step) {
  Say(Message(status) + "\n  " + next_step);
  return ExitCodeOf(status);
}

}  // namespace vlog::cli

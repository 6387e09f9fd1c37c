#include "exit_code.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <new>

#include "absl/strings/match.h"
#include "absl/strings/str_replace.h"
#include "base/user_text.h"
#include "metastore/paxos/access_denial.h"
#include "output.h"

// Null unless the program links mimalloc, which ignores the handler of std::set_new_handler().
extern "C" [[gnu::weak]] void mi_register_error(void (*handler)(int, void*), void* argument);

namespace vlog::cli {
namespace {

const char* needed_permissions = nullptr;  // see AdvisePermissionsOf()

[[noreturn]] void ExitForLackOfMemory() {
  std::fputs(
      "vlog: there is not enough memory for this file\n  check that it is the right file, or "
      "raise the memory limit\n",
      stderr);
  std::_Exit(kUsage);
}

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
      if (absl::StrContains(status.message(), "cannot start a thread")) return "then try again";
      if (HasCause(status, kCauseAwaitsQuorum)) return "the rejected write was not stored";
      return "the rejected write was not stored; free space and try again";
    case absl::StatusCode::kUnknown:
      return "outcome unknown: it may or may not have happened, and a node that did not answer can "
             "still apply it; check the result again when 'vlog status' shows all nodes up";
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
  std::string message = Message(status);
  // The lost answer was that of a read or of a preparation, so the command's outcome is known.
  if (absl::IsUnavailable(status)) absl::StrReplaceAll({{"outcome unknown: ", ""}}, &message);
  if (needed_permissions != nullptr) message = metastore::DenialFor(needed_permissions, message);
  Say(message + "\n  " + next_step);
  return ExitCodeOf(status);
}

ExitCode FailAfterChange(const Status& status) {
  return Fail(absl::UnknownError("the change was made, but its result could not be read: " +
                                 Message(status)),
              "there is no need to repeat the command; 'vlog chain' shows the log's state");
}

void AdvisePermissionsOf(const std::string& command) {
  static const std::map<std::string, const char*> kNeeds = {{"append", "append"},
                                                            {"trim", "read,trim"},
                                                            {"create", "read,reconfigure"},
                                                            {"reconfigure", "read,reconfigure"},
                                                            {"seal", "read,reconfigure"},
                                                            {"delete", "read,reconfigure"},
                                                            {"backup", "operate"},
                                                            {"restore", "operate"},
                                                            {"drain", "operate"},
                                                            {"undrain", "operate"},
                                                            {"remove", "operate"},
                                                            {"replace-disk", "operate"},
                                                            {"purge", "operate"}};
  const auto found = kNeeds.find(command);
  needed_permissions = found == kNeeds.end() ? nullptr : found->second;
}

// An exception would not do, because mimalloc aborts instead of throwing one.
void BlameInputIfOutOfMemory() {
  std::set_new_handler(ExitForLackOfMemory);
  if (mi_register_error == nullptr) return;
  mi_register_error(
      [](int error, void* /*argument*/) {
        if (error == ENOMEM) ExitForLackOfMemory();
      },
      nullptr);
}

}  // namespace vlog::cli

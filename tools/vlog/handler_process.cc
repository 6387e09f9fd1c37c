#include "handler_process.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "output.h"

namespace vlog::cli {
namespace {

Status SystemFailure(const std::string& what, int error) {
  return absl::UnavailableError(what + ": " + std::strerror(error));
}

int Reap(pid_t pid) {
  int status = 0;
  while (::waitpid(pid, &status, 0) < 0 && errno == EINTR) continue;
  return status;
}

// Runs in a forked child, so it makes only system calls.
[[noreturn]] void LeadGroup(int lifeline) {
  sigset_t all;
  sigfillset(&all);
  ::sigprocmask(SIG_SETMASK, &all, nullptr);
  ::setpgid(0, 0);
  ::dup2(lifeline, STDIN_FILENO);
  ::closefrom(STDIN_FILENO + 1);
  char byte = 0;
  while (::read(STDIN_FILENO, &byte, 1) < 0 && errno == EINTR) continue;
  ::kill(-::getpid(), SIGKILL);
  ::_exit(0);
}

std::vector<char*> Pointers(const std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  for (const std::string& text : texts) pointers.push_back(const_cast<char*>(text.c_str()));
  return pointers;
}

// The result is 0 or an errno.
int SpawnHandler(const HandlerProcess::Setup& setup, pid_t group, int input, int output,
                 pid_t* pid) {
  std::vector<char*> words = Pointers(setup.words);
  words.push_back(nullptr);
  std::vector<char*> variables = Pointers(setup.variables);
  for (char** each = environ; *each != nullptr; ++each) {
    auto replaces = [each](const std::string& own) {
      return std::strncmp(own.c_str(), *each, own.find('=') + 1) == 0;
    };
    if (std::none_of(setup.variables.begin(), setup.variables.end(), replaces))
      variables.push_back(*each);
  }
  variables.push_back(nullptr);
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
  if (output >= 0) posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  for (int ignored_here : {SIGPIPE, SIGXFSZ}) sigaddset(&signals, ignored_here);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setpgroup(&attributes, group);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  int error = ::posix_spawnp(pid, words[0], &files, &attributes, words.data(), variables.data());
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  return error;
}

}  // namespace

Status CheckExecutable(const std::string& program) {
  auto runs = [](const std::string& path) {
    struct stat info {};
    return ::stat(path.c_str(), &info) == 0 && S_ISREG(info.st_mode) &&
           ::access(path.c_str(), X_OK) == 0;
  };
  bool is_path = program.find('/') != std::string::npos;
  if (is_path && runs(program)) return absl::OkStatus();
  const char* search = std::getenv("PATH");
  std::vector<std::string> folders =
      absl::StrSplit(search != nullptr ? search : "/bin:/usr/bin", ':');
  for (const std::string& folder : folders) {
    if (!is_path && runs((folder.empty() ? "." : folder) + "/" + program)) return absl::OkStatus();
  }
  return absl::InvalidArgumentError("'" + program + "' is not an executable file" +
                                    (is_path ? "" : " on PATH") +
                                    "; for shell syntax, use -- sh -c '...'");
}

StatusOr<pid_t> GuardedGroup::Id() {
  if (leader_ != 0) return leader_;
  std::array<int, 2> ends = {};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return SystemFailure("pipe", errno);
  pid_t pid = ::fork();
  if (pid == 0) LeadGroup(ends[0]);
  int error = errno;
  ::close(ends[0]);
  if (pid < 0) {
    ::close(ends[1]);
    return SystemFailure("fork", error);
  }
  ::setpgid(pid, pid);  // so that the group exists whichever process runs first
  lifeline_ = ends[1];
  return leader_ = pid;
}

void GuardedGroup::Kill() {
  if (leader_ == 0) return;
  ::kill(-leader_, SIGKILL);
  ::close(lifeline_);
  Reap(std::exchange(leader_, 0));
}

StatusOr<HandlerProcess> HandlerProcess::Start(const Setup& setup, pid_t group) {
  // A file, so that a command which does not read its input blocks nobody.
  int input = ::memfd_create("records", MFD_CLOEXEC);
  if (input < 0) return SystemFailure("memfd_create", errno);
  auto close_input = absl::MakeCleanup([input] { ::close(input); });
  Status written = WriteAll(input, setup.input);
  VLOG_RETURN_IF_ERROR(written);
  ::lseek(input, 0, SEEK_SET);
  std::array<int, 2> output = {-1, -1};
  if (setup.captures && ::pipe2(output.data(), O_CLOEXEC) != 0) return SystemFailure("pipe", errno);
  HandlerProcess process;
  int error = SpawnHandler(setup, group, input, output[1], &process.pid_);
  if (setup.captures) ::close(output[1]);
  if (setup.captures && error != 0) ::close(output[0]);
  if (error != 0) return SystemFailure("cannot run '" + setup.words[0] + "'", error);
  process.group_ = group;
  process.output_ = output[0];
  return process;
}

HandlerProcess::End HandlerProcess::Wait(size_t most_bytes) const {
  End end;
  std::array<char, 65536> piece = {};
  while (output_ >= 0 && end.output.size() <= most_bytes) {
    ssize_t got = ::read(output_, piece.data(), piece.size());
    if (got == 0 || (got < 0 && errno != EINTR)) break;
    if (got > 0) end.output.append(piece.data(), static_cast<size_t>(got));
  }
  if (output_ >= 0) ::close(output_);
  bool too_long = end.output.size() > most_bytes;
  if (too_long) ::kill(-group_, SIGKILL);
  int status = Reap(pid_);
  if (too_long) {
    end.failure = absl::StrCat("the command printed more than ", most_bytes, " bytes");
  } else if (WIFSIGNALED(status)) {
    end.failure = absl::StrCat("the command was killed by signal ", WTERMSIG(status));
  } else if (WEXITSTATUS(status) != 0) {
    end.failure = absl::StrCat("the command exited with status ", WEXITSTATUS(status));
  }
  return end;
}

}  // namespace vlog::cli

#include "env/real/child_runs.h"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <vector>

#include "base/check.h"
#include "base/coding.h"

namespace vlog::env {
namespace {

constexpr size_t kMostErrors = 64 << 10;

void Put(int fd, std::string_view data) {
  while (!data.empty()) {
    ssize_t written = ::write(fd, data.data(), data.size());
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return;
    data.remove_prefix(static_cast<size_t>(written));
  }
}

// A result without its last byte is that of a job that died.
constexpr char kWhole = '\n';

}  // namespace

struct ChildRuns::Child {
  pid_t pid = 0;
  int result_fd = -1;
  int errors_fd = -1;
  std::string result;
  std::string errors;
  Instant kill_at;
  bool late = false;
};

Instant ProgramTime() { return Instant(std::chrono::steady_clock::now().time_since_epoch()); }

int Processors() {
  cpu_set_t mine;
  if (::sched_getaffinity(0, sizeof mine, &mine) != 0) return 1;
  return std::max(CPU_COUNT(&mine), 1);
}

void ChildRuns::Start(uint64_t id, const std::function<std::string()>& job) {
  int result[2];
  int errors[2];
  bool piped = ::pipe2(result, O_CLOEXEC) == 0 && ::pipe2(errors, O_CLOEXEC) == 0;
  VLOG_CHECK(piped, "there are file descriptors for a child");
  std::fflush(nullptr);  // or the child would write it once more
  pid_t parent = ::getpid();
  pid_t pid = ::fork();
  VLOG_CHECK(pid >= 0, "a child can be started");
  if (pid == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(1);
    ::dup2(errors[1], STDERR_FILENO);
    std::string answer = job();
    answer += kWhole;
    Put(result[1], answer);
    ::_exit(0);
  }
  ::close(result[1]);
  ::close(errors[1]);
  auto child = std::make_shared<Child>();
  child->pid = pid;
  child->result_fd = result[0];
  child->errors_fd = errors[0];
  child->kill_at = ProgramTime() + limit_;
  running_[id] = std::move(child);
}

bool ChildRuns::Read(Child& child, bool errors) {
  int& fd = errors ? child.errors_fd : child.result_fd;
  char buffer[64 << 10];
  ssize_t got = ::read(fd, buffer, sizeof buffer);
  if (got < 0 && errno == EINTR) return false;
  if (got > 0) {
    std::string& text = errors ? child.errors : child.result;
    text.append(buffer, static_cast<size_t>(got));
    if (errors && text.size() > kMostErrors) text.erase(0, text.size() - kMostErrors);
    return false;
  }
  ::close(fd);
  fd = -1;
  return child.result_fd < 0 && child.errors_fd < 0;
}

std::unique_ptr<ChildRuns::Ended> ChildRuns::End(uint64_t id) {
  std::shared_ptr<Child> child = std::move(running_.extract(id).mapped());
  int status = 0;
  while (::waitpid(child->pid, &status, 0) < 0 && errno == EINTR) {
  }
  auto ended = std::make_unique<Ended>();
  ended->id = id;
  ended->late = child->late;
  ended->errors = std::move(child->errors);
  ended->whole = WIFEXITED(status) && WEXITSTATUS(status) == 0 && !child->result.empty() &&
                 child->result.back() == kWhole;
  if (WIFSIGNALED(status) && ended->errors.empty())
    ended->errors = "the process was killed by signal " + std::to_string(WTERMSIG(status));
  if (!ended->whole) return ended;
  child->result.pop_back();
  ended->result = std::move(child->result);
  return ended;
}

std::unique_ptr<ChildRuns::Ended> ChildRuns::Await(Duration patience) {
  VLOG_CHECK(!running_.empty(), "somebody runs who can end");
  Instant until = ProgramTime() + patience;
  for (;;) {
    std::vector<pollfd> fds;
    std::vector<std::pair<uint64_t, bool>> whose;
    Instant now = ProgramTime();
    Instant wake = until;
    for (auto& [id, child] : running_) {
      if (now >= child->kill_at && !child->late) {
        child->late = true;
        ::kill(child->pid, SIGKILL);
      }
      if (!child->late) wake = std::min(wake, child->kill_at);
      for (bool errors : {false, true}) {
        int fd = errors ? child->errors_fd : child->result_fd;
        if (fd < 0) continue;
        fds.push_back({fd, POLLIN, 0});
        whose.emplace_back(id, errors);
      }
    }
    auto wait = std::chrono::duration_cast<std::chrono::milliseconds>(wake - now).count() + 1;
    int ready =
        ::poll(fds.data(), fds.size(), static_cast<int>(std::clamp<int64_t>(wait, 0, 1000)));
    for (size_t i = 0; ready > 0 && i < fds.size(); ++i) {
      if (fds[i].revents == 0) continue;
      auto [id, errors] = whose[i];
      if (Read(*running_.at(id), errors)) return End(id);
    }
    if (ready <= 0 && ProgramTime() >= until) return nullptr;
  }
}

void ChildRuns::KillAll() {
  for (auto& [id, child] : running_) {
    ::kill(child->pid, SIGKILL);
    ::waitpid(child->pid, nullptr, 0);
    if (child->result_fd >= 0) ::close(child->result_fd);
    if (child->errors_fd >= 0) ::close(child->errors_fd);
  }
  running_.clear();
}

}  // namespace vlog::env

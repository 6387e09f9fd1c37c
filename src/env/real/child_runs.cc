#include "env/real/child_runs.h"

#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <utility>
#include <vector>

#include "base/check.h"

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
constexpr char kDescriptorsVariable[] = "VLOG_CHILD_RUN";
constexpr std::chrono::milliseconds kWatchEvery(100);

// The start of a file in memory that a child shares with its parent. The notes follow it.
struct Pulse {
  uint64_t moment = 0;
  std::array<char, 504> doing = {};
};

Pulse PulseIn(int fd) {
  Pulse pulse;
  if (::pread(fd, &pulse, sizeof pulse, 0) < 0) pulse = {};
  pulse.doing.back() = 0;
  return pulse;
}

std::string NotesIn(int fd) {
  std::string notes;
  std::array<char, 64 << 10> buffer = {};
  for (;;) {
    const ssize_t got =
        ::pread(fd, buffer.data(), buffer.size(), static_cast<off_t>(sizeof(Pulse) + notes.size()));
    if (got <= 0) return notes;
    notes.append(buffer.data(), static_cast<size_t>(got));
  }
}

// In a child.
struct ParentLink {
  int result_fd = -1;
  int shared_fd = -1;
  Pulse* pulse = nullptr;
};
ParentLink parent_link;

void LinkToParent(int result_fd, int shared_fd) {
  void* mapped = ::mmap(nullptr, sizeof(Pulse), PROT_READ | PROT_WRITE, MAP_SHARED, shared_fd, 0);
  VLOG_CHECK(mapped != MAP_FAILED, "a child can map the file that it shares with its parent");
  parent_link = {result_fd, shared_fd, static_cast<Pulse*>(mapped)};
  std::fflush(stdout);
  std::setvbuf(stdout, nullptr, _IONBF, 0);  // so that a crash loses nothing
}

Duration CpuTimeOfChild(pid_t pid) {
  clockid_t clock = 0;
  timespec used = {};
  if (::clock_getcpuclockid(pid, &clock) == 0) ::clock_gettime(clock, &used);
  return std::chrono::seconds(used.tv_sec) + Duration(used.tv_nsec);
}

bool IsAsleep(pid_t pid) {
  std::string line;
  std::getline(std::ifstream("/proc/" + std::to_string(pid) + "/stat"), line);
  return line.find(") S ") != std::string::npos;
}

}  // namespace

struct ChildRuns::Child {
  ~Child() {
    for (int fd : {result_fd, errors_fd, shared_fd}) {
      if (fd >= 0) ::close(fd);
    }
  }

  pid_t pid = 0;
  int result_fd = -1;
  int errors_fd = -1;
  int shared_fd = -1;
  Ended ended;
  Instant kill_at;
  Instant watched_at;
  Duration cpu{0};  // these two at that time
  uint64_t moment = 0;
  Duration still{0};  // spent at that moment
};

Instant ProgramTime() { return Instant(std::chrono::steady_clock::now().time_since_epoch()); }

int Processors() {
  cpu_set_t mine;
  if (::sched_getaffinity(0, sizeof mine, &mine) != 0) return 1;
  return std::max(CPU_COUNT(&mine), 1);
}

size_t Threads() {
  std::error_code unreadable;
  const std::filesystem::directory_iterator tasks("/proc/self/task", unreadable);
  return static_cast<size_t>(std::distance(begin(tasks), end(tasks)));
}

void ChildRuns::Start(uint64_t id, const std::function<std::string()>& job) {
  int result[2];
  int errors[2];
  bool piped = ::pipe2(result, O_CLOEXEC) == 0 && ::pipe2(errors, O_CLOEXEC) == 0;
  const int shared = ::memfd_create("child-run", MFD_CLOEXEC);
  Put(shared, std::string(sizeof(Pulse), 0));
  VLOG_CHECK(piped && shared >= 0, "there are file descriptors for a child");
  std::fflush(nullptr);  // or the child would write it once more
  pid_t parent = ::getpid();
  pid_t pid = ::fork();
  VLOG_CHECK(pid >= 0, "a child can be started");
  if (pid == 0) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(1);
    ::dup2(errors[1], STDERR_FILENO);
    ::dup2(errors[1], STDOUT_FILENO);
    LinkToParent(result[1], shared);
    Answer(job());
  }
  ::close(result[1]);
  ::close(errors[1]);
  auto child = std::make_shared<Child>();
  child->pid = pid;
  child->result_fd = result[0];
  child->errors_fd = errors[0];
  child->shared_fd = shared;
  child->kill_at = ProgramTime() + limit_;
  running_[id] = std::move(child);
}

void ChildRuns::StartAnew(uint64_t id, const std::string& input, const char* directory,
                          const std::map<std::string, std::string>& environment) {
  Start(id, [&]() -> std::string {
    Note(input);
    if (::chdir(directory) != 0) std::perror("cannot return to the first working directory");
    for (const auto& [name, value] : environment) ::setenv(name.c_str(), value.c_str(), 1);
    std::string descriptors;
    for (int fd : {parent_link.result_fd, parent_link.shared_fd}) {
      ::fcntl(fd, F_SETFD, 0);
      descriptors += std::to_string(fd) + " ";
    }
    ::setenv(kDescriptorsVariable, descriptors.c_str(), 1);
    ::dup2(::open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
    std::vector<std::string> words;
    std::ifstream command_line("/proc/self/cmdline");
    for (std::string word; std::getline(command_line, word, '\0');) words.push_back(word);
    std::vector<char*> arguments(words.size() + 1, nullptr);
    std::ranges::transform(words, arguments.begin(), [](std::string& word) { return word.data(); });
    ::execv("/proc/self/exe", arguments.data());
    std::perror("cannot execute this program again");
    ::_exit(1);
  });
}

std::optional<std::string> ChildRuns::InputOfNewProcess() {
  const char* descriptors = std::getenv(kDescriptorsVariable);
  if (descriptors == nullptr) return std::nullopt;
  ParentLink link;
  std::istringstream(descriptors) >> link.result_fd >> link.shared_fd;
  LinkToParent(link.result_fd, link.shared_fd);
  return NotesIn(link.shared_fd);
}

void ChildRuns::Answer(std::string result) {
  Beat(0, "");
  Put(parent_link.result_fd, result += kWhole);
  ::_exit(0);
}

void ChildRuns::Beat(uint64_t moment, std::string_view doing) {
  Pulse* const pulse = parent_link.pulse;
  if (pulse == nullptr) return;
  pulse->moment = moment;
  pulse->doing[doing.copy(pulse->doing.data(), pulse->doing.size() - 1)] = 0;
}

void ChildRuns::Note(std::string_view bytes) {
  if (parent_link.pulse != nullptr) Put(parent_link.shared_fd, bytes);
}

bool ChildRuns::Read(Child& child, bool errors) const {
  int& fd = errors ? child.errors_fd : child.result_fd;
  char buffer[64 << 10];
  ssize_t got = ::read(fd, buffer, sizeof buffer);
  if (got < 0 && errno == EINTR) return false;
  if (got > 0) {
    std::string& text = errors ? child.ended.output : child.ended.result;
    if (errors && echo_) Put(STDERR_FILENO, {buffer, static_cast<size_t>(got)});
    text.append(buffer, static_cast<size_t>(got));
    if (errors && text.size() > kMostErrors) text.erase(0, text.size() - kMostErrors);
    return false;
  }
  ::close(fd);
  fd = -1;
  return child.result_fd < 0 && child.errors_fd < 0;
}

// Time in a debugger, or without a free processor, does not count as being stuck.
void ChildRuns::Watch(Child& child) const {
  const Instant now = ProgramTime();
  if (now < child.watched_at + kWatchEvery || child.ended.late || child.ended.stuck) return;
  child.watched_at = now;
  const Duration cpu = CpuTimeOfChild(child.pid);
  child.still += IsAsleep(child.pid) ? kWatchEvery : cpu - child.cpu;
  child.cpu = cpu;
  const Pulse pulse = PulseIn(child.shared_fd);
  if (std::exchange(child.moment, pulse.moment) != pulse.moment || pulse.doing[0] == 0)
    child.still = Duration(0);
  child.ended.stuck = child.still >= stuck_limit_;
  child.ended.late = now >= child.kill_at;
  if (child.ended.late || child.ended.stuck) ::kill(child.pid, SIGKILL);
}

ChildRuns::Ended ChildRuns::End(uint64_t id) {
  std::shared_ptr<Child> child = std::move(running_.extract(id).mapped());
  int status = 0;
  while (::waitpid(child->pid, &status, 0) < 0 && errno == EINTR) {
  }
  Ended ended = std::move(child->ended);
  ended.id = id;
  ended.doing = PulseIn(child->shared_fd).doing.data();
  ended.notes = NotesIn(child->shared_fd);
  ended.whole = WIFEXITED(status) && WEXITSTATUS(status) == 0 && ended.result.ends_with(kWhole);
  if (ended.whole) {
    ended.result.pop_back();
  } else if (ended.stuck || ended.late) {
    ended.how = "hangs";
  } else if (WIFSIGNALED(status)) {
    ended.how = "was killed by signal " + std::to_string(WTERMSIG(status)) + " (" +
                ::strsignal(WTERMSIG(status)) + ")";
  } else {
    ended.how = "exited with status " + std::to_string(WEXITSTATUS(status));
  }
  return ended;
}

ChildRuns::Ended ChildRuns::Await() {
  VLOG_CHECK(!running_.empty(), "somebody runs who can end");
  for (;;) {
    std::vector<pollfd> fds;
    std::vector<std::pair<uint64_t, bool>> whose;
    for (auto& [id, child] : running_) {
      Watch(*child);
      for (bool errors : {false, true}) {
        int fd = errors ? child->errors_fd : child->result_fd;
        if (fd < 0) continue;
        fds.push_back({fd, POLLIN, 0});
        whose.emplace_back(id, errors);
      }
    }
    int ready = ::poll(fds.data(), fds.size(), kWatchEvery.count());
    for (size_t i = 0; ready > 0 && i < fds.size(); ++i) {
      if (fds[i].revents == 0) continue;
      auto [id, errors] = whose[i];
      if (Read(*running_.at(id), errors)) return End(id);
    }
  }
}

void ChildRuns::KillAll() {
  for (auto& [id, child] : running_) {
    ::kill(child->pid, SIGKILL);
    ::waitpid(child->pid, nullptr, 0);
  }
  running_.clear();
}

}  // namespace vlog::env

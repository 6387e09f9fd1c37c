#include "fresh_process.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "local_cluster/process.h"

namespace vlog::bench {

StatusOr<FreshProcess> FreshProcess::Start(const std::vector<std::string>& arguments) {
  std::array<int, 2> ends{};
  if (::pipe(ends.data()) != 0) return absl::UnavailableError("no pipe");
  pid_t pid = ::fork();
  if (pid < 0) return absl::UnavailableError("no process");
  if (pid == 0) {
    ::dup2(ends[1], STDOUT_FILENO);
    ::close(ends[0]);
    ::close(ends[1]);
    std::vector<char*> argv;
    std::string name = "vlog-bench";
    argv.push_back(name.data());
    std::vector<std::string> copies = arguments;
    for (std::string& argument : copies) argv.push_back(argument.data());
    argv.push_back(nullptr);
    ::execv("/proc/self/exe", argv.data());
    ::_exit(127);
  }
  ::close(ends[1]);
  FreshProcess process;
  process.pid_ = pid;
  process.output_ = ::fdopen(ends[0], "r");
  return process;
}

std::string FreshProcess::ReadLine() {
  std::array<char, 256> line{};
  if (std::fgets(line.data(), line.size(), output_) == nullptr) return "";
  return line.data();
}

void FreshProcess::Kill() { ::kill(pid_, SIGKILL); }

int FreshProcess::Wait() {
  std::fclose(output_);
  int status = 0;
  while (::waitpid(pid_, &status, 0) < 0 && errno == EINTR) {
  }
  return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

StatusOr<Opened> ProbeOpening(const std::string& path, const std::string& probe) {
  // What the probe before left to the file system would be paid by this one's first sync.
  ::sync();
  StatusOr<FreshProcess> child = FreshProcess::Start({probe, path});
  VLOG_RETURN_IF_ERROR(child);
  std::string line = child->ReadLine();
  Opened opened;
  int read = std::sscanf(line.c_str(), "%lf %lf %lf", &opened.millis, &opened.mebibytes,
                         &opened.cpu_millis);
  if (child->Wait() != 0 || read != 3) return absl::UnavailableError("could not open " + path);
  return opened;
}

double ResidentMebibytes() {
  return static_cast<double>(local_cluster::ResidentBytes(::getpid())) / (1 << 20);
}

}  // namespace vlog::bench

#include "recovery.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <utility>

#include "async/task_group.h"
#include "backup/recover.h"
#include "env/real/real_env.h"
#include "server/node_identity_core.h"

namespace vlog::vlogd {
namespace {

Task<void> StoreOutcome(Task<Status> task, Status* outcome) { *outcome = co_await std::move(task); }

bool IsInside(const std::string& path, const std::string& directory) {
  std::error_code error;
  std::filesystem::path relative = std::filesystem::relative(path, directory, error);
  return !error && !relative.empty() && *relative.begin() != "..";
}

// Does not write to the directory, as taking its lock would.
bool IsInUse(const std::string& directory) {
  int fd = ::open((directory + "/" + server::kLockFile).c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return false;
  bool held = ::flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  ::close(fd);
  return held;
}

}  // namespace

ExitCode RecoverDisks(const std::string& target, const std::vector<std::string>& directories) {
  auto holds_target = [&target](const std::string& each) { return IsInside(target, each); };
  if (std::any_of(directories.begin(), directories.end(), holds_target)) {
    std::fprintf(stderr, "vlogd: %s is inside a data directory; write the backup elsewhere\n",
                 target.c_str());
    return kUsage;
  }
  auto running = std::find_if(directories.begin(), directories.end(), IsInUse);
  if (running != directories.end()) {
    std::fprintf(stderr, "vlogd: %s is in use; stop its node, or use 'vlog backup' instead\n",
                 running->c_str());
    return kUsage;
  }
  boost::asio::io_context loop(1);
  std::unique_ptr<env::Env> backup = env::NewRealEnv(loop.get_executor(), target);
  std::vector<std::unique_ptr<env::Env>> owned;
  std::vector<env::Env*> disks;
  for (const std::string& directory : directories) {
    owned.push_back(env::NewRealEnv(loop.get_executor(), directory));
    disks.push_back(owned.back().get());
  }
  auto print = [](const std::string& line) { std::printf("%s\n", line.c_str()); };
  auto tell = [print](const backup::SavedLog& log) { print(backup::DescribeRanges(log)); };
  Status outcome = absl::UnknownError("the recovery did not finish");
  async::SpawnRoot(loop.get_executor(),
                   StoreOutcome(backup::Recover(backup.get(), disks, tell, print), &outcome));
  loop.run();
  std::fflush(stdout);
  if (!outcome.ok()) {
    std::fprintf(stderr, "vlogd: %s\n", Message(outcome).c_str());
    return absl::IsInvalidArgument(outcome) ? kUsage : kFailed;
  }
  std::fprintf(stderr,
               "vlogd: wrote the backup %s. It lacks any later records, logs, permissions and "
               "revocations that only the lost nodes knew of\n",
               target.c_str());
  return kGood;
}

}  // namespace vlog::vlogd

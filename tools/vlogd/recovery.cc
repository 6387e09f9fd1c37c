#include "recovery.h"

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <cstdio>
#include <filesystem>
#include <memory>
#include <utility>

#include "archive/connect.h"
#include "async/task_group.h"
#include "backup/recover.h"
#include "backup/stopped_node.h"
#include "env/real/real_env.h"

namespace vlog::vlogd {
namespace {

Task<void> StoreOutcome(Task<StatusOr<bool>> task, StatusOr<bool>* outcome,
                        keep::Archiver* archiver) {
  *outcome = co_await std::move(task);
  if (archiver != nullptr) archiver->Close();
}

bool IsInside(const std::string& path, const std::string& directory) {
  std::error_code error;
  std::filesystem::path relative = std::filesystem::relative(path, directory, error);
  return !error && !relative.empty() && *relative.begin() != "..";
}

}  // namespace

ExitCode RecoverDisks(const std::string& target, const std::vector<std::string>& directories,
                      const keep::Stores& stores) {
  auto holds_target = [&target](const std::string& each) { return IsInside(target, each); };
  if (std::any_of(directories.begin(), directories.end(), holds_target)) {
    std::fprintf(stderr, "vlogd: %s is inside a data directory; write the backup elsewhere\n",
                 target.c_str());
    return kUsage;
  }
  auto running = std::find_if(directories.begin(), directories.end(), backup::IsInUse);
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
  StatusOr<bool> outcome = absl::UnknownError("the recovery did not finish");
  std::shared_ptr<keep::Archiver> archiver;
  std::vector<std::string> names;
  for (const auto& [name, store] : stores) names.push_back(name);
  if (!stores.empty()) archiver = archive::Connect(*backup, &stores);
  async::SpawnRoot(
      loop.get_executor(),
      StoreOutcome(backup::Recover(backup.get(), disks, tell, print, {archiver.get(), names}),
                   &outcome, archiver.get()));
  loop.run();
  std::fflush(stdout);
  if (!outcome.ok()) {
    std::fprintf(stderr, "vlogd: %s\n", Message(outcome.status()).c_str());
    return absl::IsInvalidArgument(outcome.status()) ? kUsage : kFailed;
  }
  std::fprintf(stderr,
               "vlogd: wrote the backup %s. It lacks any later records, logs, permissions and "
               "revocations that only the lost nodes knew of\n",
               target.c_str());
  if (*outcome) return kGood;
  std::fprintf(stderr,
               "vlogd: records are missing, as listed above; if there are more disks, recover "
               "again with all of them, and with every object store reachable\n");
  return kIncomplete;
}

}  // namespace vlog::vlogd

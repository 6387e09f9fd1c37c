#include "sim/workloads/reader_process.h"

#include <memory>

#include "sim/workloads/log_workload.h"
#include "sim/world/run_task.h"

namespace vlog::testing {
namespace {

using embedded::Directory;

Task<Status> ReadLogs(std::shared_ptr<env::SimEnv> env, env::SimWorld* world,
                      embedded::DirectoryOptions options, std::vector<std::string> logs,
                      std::string name, HistoryRecorder* history,
                      std::unique_ptr<Directory>* keep) {
  StatusOr<std::unique_ptr<Directory>> opened = co_await Directory::OpenOn(env, options);
  VLOG_CO_RETURN_IF_ERROR(opened);
  *keep = *std::move(opened);
  for (const std::string& log_name : logs) {
    StatusOr<virtuallog::SharedLog*> log = co_await (*keep)->OpenLog(log_name, false);
    VLOG_CO_RETURN_IF_ERROR(log);
    WorkloadCounts counts;
    LogWorkload reader(*env, *world, **log, *history, name, WorkloadOptions(), counts);
    Status read = co_await reader.ReadWhole(name);
    VLOG_CO_RETURN_IF_ERROR(read);
  }
  co_return absl::OkStatus();
}

std::map<std::string, std::string> FilesOf(const env::SimDiskImage& image) {
  std::map<std::string, std::string> files;
  for (const std::string& name : image.names()) files[name] = image.contents(name);
  return files;
}

}  // namespace

Status ReadInOtherProcess(env::SimWorld& world, env::SimDiskImage& image,
                          embedded::DirectoryOptions options, const std::vector<std::string>& logs,
                          const std::string& name, HistoryRecorder& history) {
  std::map<std::string, std::string> before = FilesOf(image);
  options.access = embedded::DirectoryOptions::Access::kRead;
  auto env = std::make_shared<env::SimEnv>(world, image, name);
  std::unique_ptr<Directory> directory;
  std::optional<Status> read =
      RunTask(world, *env, ReadLogs(env, &world, options, logs, name, &history, &directory));
  env->Crash();
  directory.reset();
  if (!read) return absl::InternalError("reading the directory without a writer timed out");
  // What a failed sync had covered stands in the page cache only, until a reader looks closer.
  bool cached = image.fault_counts().contains("failed sync");
  if (read->ok() && !cached && FilesOf(image) != before) {
    return absl::InternalError(
        "a reader has changed the disk, although it opened the directory read-only");
  }
  return *read;
}

}  // namespace vlog::testing

// vlog backup.
#include "backup/backup.h"

#include <memory>
#include <utility>

#include "commands.h"
#include "env/real/real_env.h"
#include "exit_code.h"

namespace vlog::cli {
namespace {

void PrintSaved(Shell& shell, const backup::SavedLog& log) {
  JsonArray missing;
  for (const backup::LsnRange& range : log.missing) {
    JsonObject one;
    missing.Raw(one.Number("begin", range.begin.value()).Number("end", range.end.value()).Finish());
  }
  JsonObject json;
  json.Text("log", log.name).Number("first", log.records.begin.value());
  json.Number("tail", log.records.end.value()).Raw("missing", missing.Finish());
  shell.Answer(backup::DescribeRanges(log), json);
  shell.out().Flush();
}

Task<Status> WriteBackupTo(Shell* shell, env::Env* target, backup::LogProgress tell) {
  std::string only = shell->arguments().log_named ? shell->arguments().log : std::string();
  if (shell->on_cluster()) {
    StatusOr<client::Cluster*> cluster = co_await shell->OpenCluster();
    VLOG_CO_RETURN_IF_ERROR(cluster);
    co_return co_await backup::BackUpCluster(target, *cluster, only, std::move(tell));
  }
  StatusOr<embedded::Directory*> directory = co_await shell->OpenDirectory(Shell::Access::kRead);
  VLOG_CO_RETURN_IF_ERROR(directory);
  co_return co_await backup::BackUpDirectory(target, *directory, only, std::move(tell));
}

Task<int> RunBackup(Shell* shell, env::Env* target) {
  size_t logs = 0;
  bool missing = false;
  backup::LogProgress tell = [shell, &logs, &missing](const backup::SavedLog& log) {
    ++logs;
    missing = missing || !log.missing.empty();
    PrintSaved(*shell, log);
  };
  Status written = co_await WriteBackupTo(shell, target, std::move(tell));
  if (absl::IsInvalidArgument(written)) co_return Fail(written);
  if (!written.ok()) {
    std::string advice = "no backup was made; delete what it has written and run it again";
    if (absl::IsUnavailable(written) || absl::IsDeadlineExceeded(written)) {
      advice += " when 'vlog status' shows no problem, or copy the other logs with --log NAME";
    }
    co_return Fail(written, advice);
  }
  Say(absl::StrCat("backed up ", logs, logs == 1 ? " log" : " logs", " to ",
                   target->disk().RootName()));
  if (missing) Say("the missing ranges were already lost in the source");
  co_return missing ? kDamage : kDone;
}

}  // namespace

int BackUp(Shell& shell, const std::string& path) {
  std::unique_ptr<env::Env> target = env::NewRealEnv(shell.executor(), path);
  return shell.Run(RunBackup(&shell, target.get()));
}

}  // namespace vlog::cli

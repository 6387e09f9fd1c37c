// vlog backup.
#include "backup/backup.h"
#include "archive.h"

#include <memory>
#include <utility>

#include "backup/copy_each.h"
#include "commands.h"
#include "env/real/real_env.h"
#include "exit_code.h"

namespace vlog::cli {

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

namespace {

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
    StatusOr<backup::Manifest> partial = co_await backup::ReadManifest(*target);
    if (partial.ok())
      co_return Fail(
          written, "the backup is INCOMPLETE: it lacks the logs named here, and holds all others");
    std::string advice = "no backup was made; delete what it has written and run it again";
    if (absl::IsUnavailable(written) || absl::IsDeadlineExceeded(written)) {
      advice += " when 'vlog status' shows no problem";
    }
    co_return Fail(written, advice);
  }
  Say(absl::StrCat("backed up ", logs, logs == 1 ? " log" : " logs", " to ",
                   target->disk().RootName()));
  if (missing) Say("the missing ranges were already lost in the source logs before this backup");
  co_return missing ? kDamage : kDone;
}

// A new archive evicts nothing by age, because a backup should not move records off the nodes.
Task<StatusOr<backup::SavedLog>> ArchiveOne(virtuallog::LogStore* logs, std::string name,
                                            std::string store) {
  StatusOr<virtuallog::SharedLog*> log = co_await logs->OpenLog(name, /*create=*/false);
  VLOG_CO_RETURN_IF_ERROR(log);
  virtuallog::ArchiveOptions options;
  options.store = std::move(store);
  options.local_for = virtuallog::kForever;
  const virtuallog::Archive* archive = (*log)->known_chain()->archive();
  Status on;
  if (archive == nullptr || archive->options.store != options.store) {
    on = co_await (*log)->SetArchive(options);
  }
  VLOG_CO_RETURN_IF_ERROR(on);
  StatusOr<Lsn> first = co_await (*log)->TrimPoint();
  VLOG_CO_RETURN_IF_ERROR(first);
  StatusOr<Lsn> tail = co_await ArchiveNow(*log);
  VLOG_CO_RETURN_IF_ERROR(tail);
  virtuallog::KeepRequest describe;
  describe.what = virtuallog::KeepRequest::What::kDescribe;
  StatusOr<virtuallog::KeepReply> table = co_await (*log)->AskKeeper(describe);
  VLOG_CO_RETURN_IF_ERROR(table);
  backup::SavedLog saved;
  saved.name = std::move(name);
  saved.records = {*first, *tail};
  saved.confirmed = *tail;
  for (const virtuallog::ArchivedRange& gap : table->gaps) {
    if (gap.end > *first) saved.missing.push_back({std::max(gap.begin, *first), gap.end});
  }
  co_return saved;
}

// An error sets the exit status, and the other logs go on.
Task<backup::CopyOutcome> ArchiveOrTell(virtuallog::LogStore* logs, std::string name,
                                        std::string store, bool must_exist, int* code) {
  StatusOr<backup::SavedLog> saved = co_await ArchiveOne(logs, name, std::move(store));
  if (saved.ok()) co_return *std::move(saved);
  if (must_exist || !absl::IsNotFound(saved.status()))
    *code = FailInStore(Annotate(saved.status(), "log " + name));
  co_return std::nullopt;
}

Task<int> BackUpToStore(Shell* shell, std::string store) {
  StatusOr<virtuallog::LogStore*> logs = co_await shell->OpenStore(Shell::Access::kWrite);
  if (!logs.ok()) co_return Fail(logs.status());
  Status whole;
  if (shell->on_cluster()) whole = co_await backup::CheckMayBackUp(&shell->cluster());
  if (!whole.ok()) co_return Fail(whole);
  StatusOr<std::vector<std::string>> names = co_await (*logs)->Logs();
  if (!names.ok()) co_return Fail(names.status());
  bool only = shell->arguments().log_named;
  if (only) names->assign(1, shell->arguments().log);
  backup::PutCursorsFirst(&*names);
  int code = kDone;
  // The nodes do the work, and each archives only a few logs at a time.
  constexpr size_t kArchivesAtOnce = 8;
  backup::EachCopy copies(
      [&](size_t i) { return ArchiveOrTell(*logs, (*names)[i], store, only, &code); },
      [&](const backup::SavedLog& saved) {
        PrintSaved(*shell, saved);
        if (!saved.missing.empty() && code == kDone) code = kDamage;
      },
      kArchivesAtOnce);
  const auto cursors = static_cast<size_t>(std::ranges::count_if(*names, backup::IsCursor));
  for (const size_t end : {cursors, names->size()})
    (void)co_await copies.RunTo(&shell->scheduler(), end);
  co_return code;
}

}  // namespace

int BackUp(Shell& shell, const std::string& path, const std::string& store) {
  if (!store.empty()) return shell.Run(BackUpToStore(&shell, store));
  if (path.empty()) return Fail(absl::InvalidArgumentError("DIR is required, or --store STORE"));
  std::unique_ptr<env::Env> target = env::NewRealEnv(shell.executor(), path);
  return shell.Run(RunBackup(&shell, target.get()));
}

}  // namespace vlog::cli

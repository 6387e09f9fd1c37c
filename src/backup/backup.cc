#include "backup/backup.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "base/crc32c.h"
#include "client/access.h"
#include "loglets/local/local_core.h"
#include "loglets/local/local_host.h"
#include "metastore/engine/engine_metastore.h"
#include "metastore/file/file_metastore.h"
#include "storage/state_file.h"
#include "virtuallog/consumer_log.h"

namespace vlog::backup {
namespace {

// The layout of an embedded directory.
constexpr char kBackupJournal[] = "journal";
constexpr char kBackupChains[] = "chains";
constexpr char kBackupLock[] = "LOCK";

bool IsCursor(const std::string& log) { return virtuallog::ParseConsumerLog(log).has_value(); }

SegmentFormat LocalFormat() {
  SegmentFormat format;
  format.sealed.kind = loglets::kLocalKind;
  format.sealed.reason = "backup";
  format.active = format.sealed;
  format.stream_kind = loglets::kLocalStreamKind;
  format.stream_key = loglets::LocalStreamKey;
  format.batch_entry = [](const loglets::StoredBatch& stored) {
    storage::Entry entry;
    entry.type = loglets::kBatchEntry;
    entry.first = stored.first.value();
    entry.count = stored.batch.header.count;
    entry.meta = EncodeBatchHeader(stored.batch.header);
    entry.payload = stored.batch.body;
    entry.payload_crc = stored.batch.body_crc;
    return entry;
  };
  format.seal_entries = [](Offset end) {
    std::vector<storage::Entry> entries(1);
    entries[0].type = loglets::kSealEntry;
    entries[0].first = end.value();
    entries[0].payload_crc = Crc32c(std::string_view());
    return entries;
  };
  return format;
}

Task<StatusOr<std::unique_ptr<env::DiskLock>>> ClaimEmpty(env::Env* target) {
  env::Disk& disk = target->disk();
  Status made = co_await disk.MakeDirectory("");
  VLOG_CO_RETURN_IF_ERROR(made);
  StatusOr<std::vector<std::string>> names = co_await disk.List("");
  VLOG_CO_RETURN_IF_ERROR(names);
  std::erase(*names, "lost+found");
  if (!names->empty()) {
    co_return absl::InvalidArgumentError(
        disk.RootName() +
        " is not empty, and a backup never overwrites files; name a new directory");
  }
  co_return co_await disk.Lock(kBackupLock);
}

Task<StatusOr<CopiedLog>> CopyOne(env::Env* target, storage::Journal* journal,
                                  const BackupSource* source, std::string name,
                                  CursorBirths* births) {
  StatusOr<std::unique_ptr<LogSource>> log = co_await source->open(name);
  VLOG_CO_RETURN_IF_ERROR(log);
  SegmentFormat format = LocalFormat();
  loglets::Policy none;
  co_return co_await CopyLog(target, journal, std::move(format), name, log->get(), none, births);
}

Task<Status> StoreChain(env::Env* target, std::string name, std::string chain) {
  // One metastore for all logs would keep a file open for each.
  metastore::FileMetastore chains(*target, kBackupChains,
                                  metastore::FileMetastore::Access::kReadWrite);
  StatusOr<Version> stored = co_await chains.Write(name, std::move(chain), Version());
  co_return Annotate(stored.status(), "log " + name);
}

// `left_out` gets the errors of the logs that cannot be read.
Task<Status> CopyAll(env::Env* target, storage::Journal* journal, const BackupSource* source,
                     LogProgress tell, Manifest* manifest, Status* left_out) {
  CursorBirths births;
  std::vector<std::string> logs = source->logs;
  const auto cursors = static_cast<size_t>(std::ranges::count_if(logs, IsCursor));
  for (size_t next = 0;; ++next) {
    if (next == cursors && cursors > 0 && source->list) {
      // Handlers may have created logs while their cursors were copied.
      StatusOr<std::vector<std::string>> now = co_await source->list();
      VLOG_CO_RETURN_IF_ERROR(now);
      logs.resize(cursors);
      std::ranges::remove_copy_if(*now, std::back_inserter(logs), IsCursor);
    }
    if (next == logs.size()) break;
    const std::string name = logs[next];
    StatusOr<CopiedLog> copied = co_await CopyOne(target, journal, source, name, &births);
    if (absl::IsNotFound(copied.status())) continue;
    if (!copied.ok()) {
      const Status why = Annotate(copied.status(), "log " + name);
      bool goes_on = source->list && journal->status().ok() &&
                     (env::IsTransient(why) || absl::IsDataLoss(why));
      if (goes_on) goes_on = (co_await source->list()).ok();
      if (!goes_on) co_return why;
      *left_out =
          left_out->ok() ? why : Status(left_out->code(), Message(*left_out) + "; " + Message(why));
      continue;
    }
    Status stored = co_await StoreChain(target, name, copied->chain);
    VLOG_CO_RETURN_IF_ERROR(stored);
    tell(copied->summary);
    manifest->logs.push_back(std::move(copied->summary));
  }
  for (const auto& grave : births.Graves(*target, manifest->logs)) {
    Status stored = co_await StoreChain(target, grave.first, grave.second);
    VLOG_CO_RETURN_IF_ERROR(stored);
  }
  co_return manifest->logs.empty() ? *left_out : absl::OkStatus();
}

Task<StatusOr<std::unique_ptr<LogSource>>> ReadOpened(Task<StatusOr<virtuallog::SharedLog*>> open) {
  StatusOr<virtuallog::SharedLog*> log = co_await std::move(open);
  VLOG_CO_RETURN_IF_ERROR(log);
  co_return ReadLiveLog(*log);
}

Task<Status> WriteChosen(env::Env* target, BackupSource source, std::string only,
                         LogProgress tell) {
  if (!only.empty()) {
    StatusOr<std::unique_ptr<LogSource>> log = co_await source.open(only);
    VLOG_CO_RETURN_IF_ERROR(log);
    source.logs.assign(1, only);
    source.list = nullptr;
  }
  co_return co_await WriteBackup(target, std::move(source), std::move(tell));
}

}  // namespace

Task<Status> WriteBackup(env::Env* target, BackupSource source, LogProgress tell) {
  StatusOr<std::unique_ptr<env::DiskLock>> lock = co_await ClaimEmpty(target);
  VLOG_CO_RETURN_IF_ERROR(lock);
  Status made = co_await target->disk().MakeDirectory(kBackupChains);
  VLOG_CO_RETURN_IF_ERROR(made);
  storage::JournalOptions options;
  StatusOr<std::unique_ptr<storage::Journal>> journal = co_await storage::Journal::Open(
      *target, kBackupJournal, options, loglets::NewLocalStreamState);
  VLOG_CO_RETURN_IF_ERROR(journal);
  Manifest manifest;
  manifest.cluster = source.cluster;
  manifest.taken = target->WallNow();
  manifest.access = source.access;
  manifest.cursors_may_lead = source.cursors_may_lead;
  PutCursorsFirst(&source.logs);
  Status left_out;
  Status copied =
      co_await CopyAll(target, journal->get(), &source, std::move(tell), &manifest, &left_out);
  Status closed = co_await (*journal)->Close();
  VLOG_CO_RETURN_IF_ERROR(copied);
  VLOG_CO_RETURN_IF_ERROR(closed);
  if (!left_out.ok()) {
    std::string why = Message(left_out).substr(0, 2000);
    auto marked = co_await storage::StateFile::Create(*target, kIncompleteFile, std::move(why));
    VLOG_CO_RETURN_IF_ERROR(marked);
  }
  Status written = co_await WriteManifest(*target, std::move(manifest));
  co_return written.ok() ? left_out : written;
}

Task<Status> BackUpCluster(env::Env* target, client::Cluster* cluster, std::string only,
                           LogProgress tell) {
  Status whole = co_await CheckMayBackUp(cluster);
  VLOG_CO_RETURN_IF_ERROR(whole);
  BackupSource source;
  StatusOr<std::vector<std::string>> logs = co_await cluster->metastore().List();
  VLOG_CO_RETURN_IF_ERROR(logs);
  source.logs = *std::move(logs);
  if (cluster->on_engine() == nullptr || cluster->on_engine()->root().cluster != ClusterId()) {
    StatusOr<metastore::Directory> directory = co_await cluster->metastore().ReadDirectory();
    VLOG_CO_RETURN_IF_ERROR(directory);
    source.cluster = cluster->members().cluster;
    source.access = directory->access;
  }
  source.list = [cluster] { return cluster->metastore().List(); };
  source.open = [cluster](std::string name) {
    return ReadOpened(cluster->OpenLog(std::move(name)));
  };
  co_return co_await WriteChosen(target, std::move(source), std::move(only), std::move(tell));
}

Task<Status> BackUpDirectory(env::Env* target, embedded::Directory* directory, std::string only,
                             LogProgress tell) {
  StatusOr<std::vector<std::string>> logs = co_await directory->Logs();
  VLOG_CO_RETURN_IF_ERROR(logs);
  BackupSource source;
  source.logs = *std::move(logs);
  source.list = [directory] { return directory->Logs(); };
  source.open = [directory](std::string name) {
    return ReadOpened(directory->OpenLog(std::move(name), /*create=*/false));
  };
  co_return co_await WriteChosen(target, std::move(source), std::move(only), std::move(tell));
}

Task<Status> CheckMayBackUp(client::Cluster* cluster) {
  std::shared_ptr<const env::Certificate> own = cluster->env().network().certificate();
  if (own == nullptr || own->kind != env::PeerKind::kClient) co_return absl::OkStatus();
  StatusOr<metastore::Directory> directory = co_await cluster->metastore().ReadDirectory();
  VLOG_CO_RETURN_IF_ERROR(directory);
  const std::string what = "all logs and permissions, which a backup needs";
  Status may =
      client::CheckOwnRight(*cluster, directory->access, rpc::Right::kOperate, rpc::kCluster, what);
  may.Update(
      client::CheckOwnRight(*cluster, directory->access, rpc::Right::kRead, rpc::kAllLogs, what));
  co_return may;
}

void PutCursorsFirst(std::vector<std::string>* logs) {
  std::stable_partition(logs->begin(), logs->end(), IsCursor);
}

std::string DescribeRanges(const SavedLog& log) {
  std::vector<std::string> parts;
  auto add = [&parts](const char* what, Lsn begin, Lsn end) {
    if (begin < end)
      parts.push_back(absl::StrCat(what, " [", begin.value(), ", ", end.value(), ")"));
  };
  auto add_records = [&](Lsn begin, Lsn end) {
    add("confirmed", begin, std::min(end, log.confirmed));
    add("unconfirmed", std::max(begin, log.confirmed), end);
  };
  Lsn at = log.records.begin;
  for (const LsnRange& range : log.missing) {
    add_records(at, range.begin);
    add("missing", range.begin, range.end);
    at = range.end;
  }
  add_records(at, log.records.end);
  if (!log.cut_short.empty()) {
    parts.push_back(absl::StrCat("missing from LSN ", log.records.end.value(),
                                 " on, if it had more records (", log.cut_short, ")"));
  }
  if (parts.empty()) parts.push_back(absl::StrCat("empty at LSN ", at.value()));
  return "log " + log.name + ": " + absl::StrJoin(parts, ", ");
}

}  // namespace vlog::backup

#include "backup/backup.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "backup/copy_each.h"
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

// What the copies of one backup share.
struct Copying {
  env::Env* target;
  storage::Journal* journal;
  const BackupSource* source;
  metastore::FileMetastore chains;
  CursorBirths births = {};
  std::map<std::string, Status> left_out = {};  // the logs that cannot be read
};

Task<CopyOutcome> CopyOne(Copying* all, std::string name) {
  StatusOr<std::unique_ptr<LogSource>> log = co_await all->source->open(name);
  StatusOr<CopiedLog> copied = log.ok() ? CopiedLog() : StatusOr<CopiedLog>(log.status());
  if (log.ok()) {
    SegmentFormat format = LocalFormat();
    const loglets::Policy none;
    copied = co_await CopyLog(all->target, all->journal, std::move(format), name, log->get(), none,
                              &all->births);
  }
  log = nullptr;
  if (all->source->close) co_await all->source->close(name);
  if (absl::IsNotFound(copied.status())) co_return std::nullopt;
  if (copied.ok()) {
    const Status stored = co_await all->chains.Plant(name, std::move(copied->chain));
    if (!stored.ok()) co_return Annotate(stored, "log " + name);
    co_return std::move(copied->summary);
  }
  const Status why = Annotate(copied.status(), "log " + name);
  bool goes_on = all->source->list && all->journal->status().ok() &&
                 (env::IsTransient(why) || absl::IsDataLoss(why));
  if (goes_on) goes_on = (co_await all->source->list()).ok();
  if (!goes_on) co_return why;
  all->left_out[name] = why;
  co_return std::nullopt;
}

// `left_out` gets the errors of the logs that cannot be read.
Task<Status> CopyAll(env::Env* target, storage::Journal* journal, const BackupSource* source,
                     LogProgress tell, Manifest* manifest, Status* left_out) {
  using metastore::FileMetastore;
  Copying all{target, journal, source,
              FileMetastore(*target, kBackupChains, FileMetastore::Access::kReadWrite)};
  std::vector<std::string> logs = source->logs;
  EachCopy copies([&](size_t i) { return CopyOne(&all, logs[i]); },
                  [&](const SavedLog& saved) { tell(manifest->logs.emplace_back(saved)); },
                  source->opens_many ? kLogsAtOnce : 1);
  const auto cursors = static_cast<size_t>(std::ranges::count_if(logs, IsCursor));
  Status copied = co_await copies.RunTo(&target->scheduler(), cursors);
  VLOG_CO_RETURN_IF_ERROR(copied);
  if (cursors > 0 && source->list) {
    // Handlers may have created logs while their cursors were copied.
    StatusOr<std::vector<std::string>> now = co_await source->list();
    VLOG_CO_RETURN_IF_ERROR(now);
    logs.resize(cursors);
    std::ranges::remove_copy_if(*now, std::back_inserter(logs), IsCursor);
  }
  copied = co_await copies.RunTo(&target->scheduler(), logs.size());
  VLOG_CO_RETURN_IF_ERROR(copied);
  for (const auto& [name, why] : all.left_out) {
    *left_out =
        left_out->ok() ? why : Status(left_out->code(), Message(*left_out) + "; " + Message(why));
  }
  if (manifest->logs.empty() && !left_out->ok()) co_return *left_out;
  for (const auto& grave : all.births.Graves(*target, manifest->logs)) {
    const Status stored = co_await all.chains.Plant(grave.first, grave.second);
    if (!stored.ok()) co_return Annotate(stored, "log " + grave.first);
  }
  co_return co_await target->disk().SyncDirectory(kBackupChains);
}

// An open log watches its chain, so each is closed after its copy.
class LiveLogs {
 public:
  using Owned = std::unique_ptr<virtuallog::SharedLog>;
  using Opener = std::function<Task<StatusOr<Owned>>(std::string name, bool create)>;
  explicit LiveLogs(Opener open) : open_(std::move(open)) {}

  Task<StatusOr<std::unique_ptr<LogSource>>> Open(std::string name) {
    StatusOr<Owned> log = co_await open_(name, false);
    VLOG_CO_RETURN_IF_ERROR(log);
    co_return ReadLiveLog((logs_[name] = *std::move(log)).get());
  }
  Task<void> Close(std::string name) {
    const auto log = logs_.extract(name);
    if (!log.empty()) co_await log.mapped()->Close();
  }

 private:
  const Opener open_;
  std::map<std::string, Owned> logs_;
};

Task<Status> WriteChosen(env::Env* target, BackupSource source, LiveLogs::Opener open,
                         std::string only, LogProgress tell) {
  LiveLogs logs(std::move(open));
  source.open = std::bind_front(&LiveLogs::Open, &logs);
  source.close = std::bind_front(&LiveLogs::Close, &logs);
  if (!only.empty()) {
    const Status exists = (co_await logs.Open(only)).status();
    co_await logs.Close(only);
    VLOG_CO_RETURN_IF_ERROR(exists);
    source.logs.assign(1, only);
    source.list = nullptr;
  }
  source.opens_many = true;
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
  const LiveLogs::Opener open = std::bind_front(&client::Cluster::OpenOwnedLog, cluster);
  co_return co_await WriteChosen(target, std::move(source), open, std::move(only), std::move(tell));
}

Task<Status> BackUpDirectory(env::Env* target, embedded::Directory* directory, std::string only,
                             LogProgress tell) {
  StatusOr<std::vector<std::string>> logs = co_await directory->Logs();
  VLOG_CO_RETURN_IF_ERROR(logs);
  BackupSource source;
  source.logs = *std::move(logs);
  source.list = [directory] { return directory->Logs(); };
  const LiveLogs::Opener open = std::bind_front(&embedded::Directory::OpenOwnedLog, directory);
  co_return co_await WriteChosen(target, std::move(source), open, std::move(only), std::move(tell));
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

bool IsCursor(const std::string& log) { return virtuallog::ParseConsumerLog(log).has_value(); }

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

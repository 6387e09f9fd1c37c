#include "embedded/directory.h"

#include <algorithm>

#include "env/real/real_env.h"
#include "keep/keepers.h"
#include "loglets/local/local_core.h"
#include "loglets/local/local_host.h"
#include "smr/repairs.h"
#include "virtuallog/consumer_log.h"
#include "virtuallog/log_names.h"
#include "virtuallog/log_table.h"
#include "virtuallog/store_calls.h"

namespace vlog::embedded {
namespace {

constexpr char kJournal[] = "journal";
constexpr char kChains[] = "chains";
constexpr char kNodeIdentity[] = "identity";  // only a cluster's node has this file
constexpr char kLock[] = "LOCK";
constexpr int kOpenAttempts = 10;
constexpr int kUnwindTurns = 16;
// A batch of the largest size fits a segment, and the next one, four times over.
constexpr uint64_t kMinSegmentBytes = 4 << 20;

// A node cannot start on a journal that an embedded log has written to.
Task<Status> CheckNoNode(env::Disk* disk) {
  StatusOr<std::vector<std::string>> names = co_await disk->List("");
  auto has = [&names](const char* name) { return std::ranges::count(*names, name) > 0; };
  if (!names.ok() || !has(kNodeIdentity) || has(kChains)) co_return absl::OkStatus();
  co_return absl::InvalidArgumentError(
      disk->RootName() +
      " is the data directory of a cluster's node: connect to the cluster (--cluster HOST:PORT)");
}

virtuallog::OpenOptions OptionsToOpen(const DirectoryOptions& directory, bool create) {
  virtuallog::OpenOptions options;
  options.read_only = directory.access == DirectoryOptions::Access::kRead;
  if (create && !options.read_only) options.create_with_kind = loglets::kLocalKind;
  return options;
}

}  // namespace

Directory::Directory(std::shared_ptr<env::Env> env, DirectoryOptions options)
    : env_(std::move(env)),
      options_(std::move(options)),
      logs_(std::make_unique<virtuallog::LogTable>(*env_)) {}

Directory::~Directory() = default;

Task<StatusOr<std::unique_ptr<Directory>>> Directory::Open(boost::asio::any_io_executor executor,
                                                           std::string path,
                                                           DirectoryOptions options) {
  if (options.journal.segment_bytes < kMinSegmentBytes) {
    co_return absl::InvalidArgumentError(
        absl::StrCat("a segment size of ", options.journal.segment_bytes,
                     " bytes is below the minimum of ", kMinSegmentBytes));
  }
  auto env = env::StartRealEnv(std::move(executor), std::move(path));
  VLOG_CO_RETURN_IF_ERROR(env);
  const std::shared_ptr<env::Env> shared = *std::move(env);
  co_return co_await OpenOn(shared, options);
}

Task<StatusOr<std::unique_ptr<Directory>>> Directory::Open(boost::asio::any_io_executor executor,
                                                           std::string path) {
  return Open(std::move(executor), std::move(path), DirectoryOptions());
}

Task<StatusOr<std::unique_ptr<Directory>>> Directory::OpenOn(std::shared_ptr<env::Env> env,
                                                             DirectoryOptions options) {
  VLOG_CO_CANCELLABLE(async::Detach(nullptr, OpenOn(env, options), virtuallog::StopOnCancel(env)));
  std::unique_ptr<Directory> directory(new Directory(std::move(env), options));
  Status opened = co_await CheckNoNode(&directory->env_->disk());
  VLOG_CO_RETURN_IF_ERROR(opened);
  if (options.access == DirectoryOptions::Access::kReadWrite) {
    opened = co_await directory->OpenForWriting();
  } else {
    opened = co_await directory->OpenForReading();
  }
  if (!opened.ok())
    co_return directory->env_->scheduler().stopping() ? async::CallCancelled() : opened;
  directory->MakeKeepers();
  directory->logs_->after_free =
      std::bind_front(&metastore::FileMetastore::DropCacheOf, directory->metastore_.get());
  if (!directory->env_->scheduler().stopping()) co_return std::move(directory);
  (void)co_await directory->Close();
  co_return async::CallCancelled();
}

void Directory::MakeKeepers() {
  keep::KeepOptions options;
  options.open = [this](std::string name, std::optional<SegmentIndex> born) {
    return OpenKept(std::move(name), born);
  };
  options.disk_full = [this] { return !journal_->full().ok(); };
  options.driver = options_.archive_driver;
  options.new_logs.kind = options.sealed_kind = loglets::kLocalKind;
  options.identity = [this] {
    return (journal_ != nullptr ? journal_->id() : view_->id()).value();
  };
  options.read_only = journal_ == nullptr;
  keepers_ = std::make_unique<keep::Keepers>(*env_, *metastore_, factory_, std::move(options));
  factory_.services().keep = keepers_.get();
  factory_.services().machine_hold = smr::FindSafeTrim;
}

virtuallog::KeepService* Directory::keep_service() { return keepers_.get(); }

Task<StatusOr<std::shared_ptr<virtuallog::SharedLog>>> Directory::OpenKept(
    std::string name, std::optional<SegmentIndex> born) {
  StatusOr<virtuallog::HeldLog> log = co_await HoldLog(name, nullptr);
  VLOG_CO_RETURN_IF_ERROR(log);
  if (born && (*log)->known_chain()->born() != *born) {
    co_return absl::NotFoundError("the log '" + name + "' was deleted, and its name was reused");
  }
  co_return log;
}

Task<Status> Directory::KeepAll() {
  VLOG_CO_CANCELLABLE(
      async::Detach(&env_->scheduler().store_calls(), KeepAll(), async::CancelledInDoubt));
  StatusOr<std::vector<std::string>> names = co_await Logs();
  VLOG_CO_RETURN_IF_ERROR(names);
  Status done;
  for (const std::string& name : *names) {
    StatusOr<virtuallog::SharedLog*> log = co_await OpenLog(name, /*create=*/false);
    done.Update(log.status());
  }
  Status kept = co_await keepers_->Finish(/*upload=*/true);
  done.Update(kept);
  co_return done;
}

Task<Status> Directory::OpenForWriting() {
  env::Disk& disk = env_->disk();
  Status made = co_await disk.MakeDirectory("");
  VLOG_CO_RETURN_IF_ERROR(made);
  StatusOr<std::unique_ptr<env::DiskLock>> lock = co_await disk.Lock(kLock);
  if (absl::IsAlreadyExists(lock.status())) {
    co_return Annotate(lock.status(), disk.RootName() + " is already open for writing");
  }
  VLOG_CO_RETURN_IF_ERROR(lock);
  lock_ = *std::move(lock);
  made = co_await disk.MakeDirectory(kChains);
  VLOG_CO_RETURN_IF_ERROR(made);
  StatusOr<std::unique_ptr<storage::Journal>> journal = co_await storage::Journal::Open(
      *env_, kJournal, options_.journal, loglets::NewLocalStreamState);
  VLOG_CO_RETURN_IF_ERROR(journal);
  journal_ = *std::move(journal);
  metastore_ = std::make_unique<metastore::FileMetastore>(
      *env_, kChains, metastore::FileMetastore::Access::kReadWrite);
  factory_.Register(loglets::NewLocalKind(*env_, *journal_));
  co_return absl::OkStatus();
}

Task<Status> Directory::OpenForReading() {
  // The writer may recycle a segment, or make the journal, at this very moment: look again.
  StatusOr<std::unique_ptr<storage::JournalView>> view =
      absl::UnavailableError("the journal is not open yet");
  env::Retry retry(*env_);
  for (int attempt = 0; attempt < kOpenAttempts; ++attempt) {
    view = co_await storage::JournalView::Open(*env_, kJournal, loglets::NewLocalStreamState);
    bool final =
        view.ok() || absl::IsNotFound(view.status()) || absl::IsInvalidArgument(view.status());
    if (final) break;
    Status slept = co_await retry.Pause();
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
  if (absl::IsNotFound(view.status())) {
    co_return absl::NotFoundError("there is no log in " + env_->disk().RootName() +
                                  "; 'vlog append' creates one");
  }
  VLOG_CO_RETURN_IF_ERROR(view);
  view_ = *std::move(view);
  metastore_ = std::make_unique<metastore::FileMetastore>(*env_, kChains,
                                                          metastore::FileMetastore::Access::kRead);
  factory_.Register(loglets::NewLocalReaderKind(*env_, *view_));
  co_return absl::OkStatus();
}

Task<StatusOr<virtuallog::SharedLog*>> Directory::OpenLog(std::string name, bool create) {
  auto pin = [&](SharedGate gate) {
    virtuallog::OpenOptions options = OptionsToOpen(options_, create);
    options.create_condition.gate = std::move(gate);
    return logs_->Pin(OpenShared(std::move(name), std::move(options)));
  };
  VLOG_CO_CANCELLABLE(DetachChange(*this, pin));
  co_return co_await pin(nullptr);
}

Task<StatusOr<virtuallog::HeldLog>> Directory::HoldLog(std::string name, Condition* create) {
  VLOG_CO_CANCELLABLE(DetachHold(*this, std::move(name), create));
  virtuallog::OpenOptions options = OptionsToOpen(options_, create != nullptr);
  options.attempts = create;
  co_return co_await OpenShared(std::move(name), std::move(options));
}

Task<StatusOr<virtuallog::HeldLog>> Directory::OpenShared(std::string name,
                                                          virtuallog::OpenOptions options) {
  if (virtuallog::HeldLog open = logs_->Find(name)) co_return open;
  auto log = co_await virtuallog::SharedLog::Open(*env_, *metastore_, factory_, name, options);
  VLOG_CO_RETURN_IF_ERROR(log);
  virtuallog::HeldLog added = co_await logs_->Add(*std::move(log));
  if (added->known_chain()->keeping() != nullptr) keepers_->Keep(name);
  co_return added;
}

Task<StatusOr<std::unique_ptr<virtuallog::SharedLog>>> Directory::OpenOwnedLog(std::string name,
                                                                               bool create) {
  const virtuallog::OpenOptions options = OptionsToOpen(options_, create);
  auto log = co_await virtuallog::SharedLog::Open(*env_, *metastore_, factory_, name, options);
  if (log.ok() && (*log)->known_chain()->keeping() != nullptr) keepers_->Keep(name);
  co_return std::move(log);
}

Task<StatusOr<std::vector<std::string>>> Directory::Logs() { return LogsNamed(nullptr); }

Task<StatusOr<std::vector<std::string>>> Directory::LogsNamed(virtuallog::NameFilter wanted) {
  VLOG_CO_CANCELLABLE(DetachRead(*this, LogsNamed(std::move(wanted))));
  co_return co_await virtuallog::ListLogs(*env_, *metastore_, std::move(wanted));
}

Task<Status> Directory::DeleteLog(std::string name, virtuallog::DeleteOrder order) {
  VLOG_CO_CANCELLABLE(DetachDeletion(*this, std::move(name), std::move(order)));
  if (journal_ == nullptr)
    co_return absl::InvalidArgumentError(
        "the directory is open for reading; open it for writing to delete a log");
  if (name.ends_with(virtuallog::kLeaseSuffix)) order.lock_id = lock_id();
  Status deleted =
      co_await virtuallog::SharedLog::Delete(*env_, *metastore_, factory_, name, std::move(order));
  co_await logs_->NoteDeletion(std::move(name));
  co_return deleted;
}

Task<Status> Directory::DeleteLog(std::string name) {
  return DeleteLog(std::move(name), virtuallog::DeleteOrder());
}

Task<StatusOr<std::vector<storage::Damage>>> Directory::Verify() {
  VLOG_CO_CANCELLABLE(DetachRead(*this, Verify()));
  if (view_ == nullptr)
    co_return absl::InvalidArgumentError(
        "the directory is open for writing; open it for reading to verify it");
  co_return co_await view_->Verify();
}

uint64_t Directory::lock_id() const {
  if (lock_ != nullptr && lock_id_ == 0) lock_id_ = env_->RandomId();
  return lock_id_;
}

const std::vector<storage::Damage>& Directory::damage() const {
  return journal_ != nullptr ? journal_->damage() : view_->damage();
}

Task<Status> Directory::Close() {
  VLOG_CO_CANCELLABLE(async::Shield(Close()));
  co_await env_->scheduler().store_calls().Join();
  // What fails here is still due when the log is next opened.
  (void)co_await keepers_->Finish(/*upload=*/false);
  co_await logs_->Close();
  Status closed;
  if (journal_ != nullptr) closed = co_await journal_->Close();
  env_->scheduler().Stop();
  // Each wait now ends as work of its own; let those that are parked (a reader, say) unwind.
  for (int turn = 0; turn < kUnwindTurns; ++turn) {
    Status unwound = co_await env_->scheduler().Sleep(Duration(0));
    if (unwound.ok()) break;
  }
  lock_.reset();
  co_return closed;
}

}  // namespace vlog::embedded

#include "archive/archiver.h"

#include <map>
#include <utility>
#include <vector>

#include "archive/cold_reader.h"
#include "archive/digest.h"
#include "archive/inspect.h"
#include "archive/restore.h"
#include "archive/table_check.h"
#include "archive/table_writer.h"
#include "base/user_text.h"

namespace vlog::archive {
namespace {

using virtuallog::KeepReply;
using virtuallog::KeepRequest;
using virtuallog::SharedLog;
using What = KeepRequest::What;

constexpr size_t kEncoders = 2;
// For each store. Each holds a few copies of one file in memory.
constexpr size_t kMostUploads = 2;

constexpr Duration kForgetTableAfter = std::chrono::hours(1);

Status WithRemedy(const Status& status) {
  if (!absl::IsDataLoss(status)) return status;
  return absl::DataLossError(
      Message(status) +
      "; 'vlog archive repair' re-uploads the records that are still on the nodes");
}

Task<StatusOr<KeepReply>> DescribeOrigin(std::shared_ptr<Table> table, bool only_access,
                                         std::string own) {
  KeepReply reply;
  virtuallog::TableOrigin& origin = reply.origin;
  StatusOr<pb::Access> access = co_await ReadAccess(table);
  if (access.ok())
    origin = {.writer = access->writer(), .access = access->table(), .access_at = {access->time()}};
  if (only_access) {
    VLOG_CO_RETURN_IF_ERROR(access);
    if (origin.writer == own) origin = {};  // The cluster has a newer list than its tables.
    co_return reply;
  }
  Status read = co_await table->AdvanceToNewest();
  bool unfinished = false;
  if (absl::IsNotFound(read)) unfinished = co_await table->IsUnfinished();
  read.Update(access.status());
  reply.ranges.push_back(table->Describe());
  reply.ranges.back().problem = unfinished ? virtuallog::kUnfinishedTable : Message(read);
  const pb::State& state = table->state();
  const pb::Settings& settings = state.settings();
  origin.writer = settings.origin().writer();
  origin.created = {settings.origin().created()};
  origin.source = settings.origin().source();
  origin.restored_end = Lsn(settings.origin().restored_end());
  origin.restored_all = settings.origin().restored_all();
  origin.commit = state.number();
  origin.digest = state.digest();
  origin.repaired_commit = settings.origin().repaired_commit();
  origin.repaired_digest = settings.origin().repaired_digest();
  if (!state.trims().empty()) origin.floor = Lsn(state.trims().rbegin()->floor());
  origin.sealed = settings.has_sealed();
  origin.retention = {Duration(settings.keep_for_ns()), settings.keep_bytes()};
  co_return reply;
}

// Only its writer knows whether a log uses a table. Unfinished tables, and those of version 0.1.4,
// name none.
Task<Status> CheckWriter(std::shared_ptr<Table> table, std::string own, std::string named) {
  const Status read = co_await table->AdvanceToNewest();
  if (!read.ok() && !absl::IsNotFound(read) && !absl::IsDataLoss(read)) co_return read;
  std::string writer = table->state().settings().origin().writer();
  if (writer.empty()) {
    const StatusOr<pb::Access> access = co_await ReadAccess(table);
    if (!access.ok() && !absl::IsDataLoss(access.status())) co_return access.status();
    if (access.ok()) writer = access->writer();
  }
  if (writer.empty() || writer == own || writer == named) co_return absl::OkStatus();
  co_return absl::InvalidArgumentError(absl::StrCat(
      "the archive table ", table->name(), " belongs to another cluster or directory, ",
      Printable(writer), ", and may hold the only copy of its records; if that one no longer ",
      "uses the table, add --writer ", Printable(writer)));
}

class StoreArchiver final : public keep::Archiver {
 public:
  StoreArchiver(env::Env& env, FindStore find, Limits limits)
      : env_(env),
        find_(std::move(find)),
        limits_(std::move(limits)),
        upload_ended_(env.scheduler()),
        compute_(env, kEncoders, limits_.begin_encoder),
        cold_(env, limits_.cache_bytes) {
    limits_.closed = closed_;
  }

  Task<StatusOr<virtuallog::Archive>> CreateTable(SharedLog* log,
                                                  virtuallog::ArchiveOptions options,
                                                  virtuallog::Keeping keeping) override {
    virtuallog::Archive archive;
    archive.table = absl::StrFormat("%s-%016x", log->name(), env_.RandomId());
    StatusOr<std::shared_ptr<Table>> table = Open(options.store, archive.table);
    VLOG_CO_RETURN_IF_ERROR(table);
    pb::Commit commit = NextCommit(archive.table, pb::State(), env_.WallNow());
    commit.set_begin(keeping.floor.value());
    commit.set_end(keeping.floor.value());
    commit.mutable_trim()->set_floor(keeping.floor.value());
    commit.mutable_trim()->set_tail(keeping.floor_tail.value());
    *commit.mutable_settings() = SettingsOf(*log->known_chain(), options);
    commit.mutable_settings()->set_copies(log->IntendedPolicy().copies);
    commit.mutable_settings()->set_promised_quorum(static_cast<uint32_t>(log->IntendedQuorum()));
    commit.mutable_settings()->mutable_origin()->set_writer(limits_.writer);
    commit.mutable_settings()->mutable_origin()->set_created(commit.time());
    std::string text = CommitText(pb::State(), commit);
    Status written = co_await (*table)->Mark();
    if (written.ok()) written = co_await (*table)->Publish(0, text);
    VLOG_CO_RETURN_IF_ERROR(written);
    archive.options = std::move(options);
    archive.digest = Sha256(text);
    archive.end = archive.saved_floor = keeping.floor;
    co_return archive;
  }

  Task<Status> Upload(SharedLog* log, virtuallog::Marks times, WallTime now) override {
    StatusOr<std::shared_ptr<Known>> known = co_await AwaitTurn(log);
    VLOG_CO_RETURN_IF_ERROR(known);
    TableWriter writer(*log, (*known)->table, limits_, now);
    Status done = co_await writer.Upload(std::move(times));
    EndTurn(**known);
    co_return WithRemedy(done);
  }

  Task<StatusOr<WallTime>> Maintain(SharedLog* log, WallTime now) override {
    StatusOr<std::shared_ptr<Known>> known = co_await AwaitTurn(log);
    VLOG_CO_RETURN_IF_ERROR(known);
    TableWriter writer(*log, (*known)->table, limits_, now);
    StatusOr<WallTime> next = co_await writer.Maintain(&(*known)->swept);
    EndTurn(**known);
    co_return next;
  }

  Task<StatusOr<KeepReply>> Serve(SharedLog* log, KeepRequest request) override {
    if (request.what == What::kListTables)
      co_return co_await ListTables(request.archive.store, request.force);
    if (log == nullptr) co_return co_await ServeTable(std::move(request));
    StatusOr<KeepReply> reply = co_await ServeLog(log, request);
    // This process may have slept while a file was merged and deleted.
    if (!absl::IsDataLoss(reply.status())) co_return reply;
    auto fresh = co_await log->ReadChain();
    if (fresh.ok()) reply = co_await ServeLog(log, request);
    if (!reply.ok() && request.what == What::kDescribe) co_return WithRemedy(reply.status());
    co_return reply;
  }

  Task<StatusOr<Lsn>> CheckRecords(SharedLog* log, Lsn to) override {
    StatusOr<std::shared_ptr<Known>> known = co_await AwaitTurn(log);
    VLOG_CO_RETURN_IF_ERROR(known);
    std::shared_ptr<Table> table = (*known)->table;
    const virtuallog::Keeping keeping = *log->known_chain()->keeping();
    Status present = co_await table->Advance(keeping.archive->commit, keeping.archive->digest);
    if (present.ok()) present = co_await CheckCommits(table, *keeping.archive);
    StatusOr<Lsn> intact = std::max(keeping.evicted, keeping.floor);
    if (present.ok()) intact = co_await CheckStoredRecords(table, *intact, to, limits_.file_bytes);
    EndTurn(**known);
    present.Update(intact.status());
    if (!present.ok()) co_return WithRemedy(present);
    co_return intact;
  }

  Task<Status> SaveSettings(SharedLog* log, WallTime now, std::string access) override {
    StatusOr<std::shared_ptr<Known>> known = KnownOf(*log);
    VLOG_CO_RETURN_IF_ERROR(known);
    TableWriter writer(*log, (*known)->table, limits_, now);
    co_return co_await writer.SaveSettings(std::move(access));
  }

  StatusOr<std::unique_ptr<keep::TableRestore>> NewRestore(
      KeepRequest request, const virtuallog::Chain* chain) override {
    if (chain != nullptr) {
      request.archive = chain->archive()->options;
      request.table = chain->archive()->table;
    }
    StatusOr<std::shared_ptr<Table>> source = Open(request.archive.store, request.table);
    VLOG_RETURN_IF_ERROR(source);
    Restoration::OpenTable open = [this, store = (*source)->store(),
                                   called = request.archive.store](std::string name) {
      return std::make_shared<Table>(env_, compute_, store, called, std::move(name));
    };
    return std::make_unique<Restoration>(Restoration::Tools{env_, cold_, limits_, std::move(open)},
                                         std::move(request), chain);
  }

  void SetWriter(std::string identity) override { limits_.writer = std::move(identity); }

  void Close() override {
    *closed_ = true;
    compute_.Close();
    cold_.Close();
    upload_ended_.NotifyAll();
    for (const std::weak_ptr<ObjectStore>& each : stores_) {
      if (std::shared_ptr<ObjectStore> store = each.lock()) store->Close();
    }
  }

 private:
  // The table of a living log.
  struct Known {
    std::shared_ptr<Table> table;
    std::string store;
    TableWriter::Swept swept = {};
    Instant used = {};
  };

  Instant StepEnd() const { return env_.scheduler().Now() + limits_.step; }

  StatusOr<std::shared_ptr<ObjectStore>> Find(const std::string& name) {
    if (*closed_) return absl::UnavailableError("the process is stopping");
    StatusOr<std::shared_ptr<ObjectStore>> store = find_(name);
    VLOG_RETURN_IF_ERROR(store);
    std::erase_if(stores_,
                  [&](const auto& each) { return each.expired() || each.lock() == *store; });
    stores_.push_back(*store);
    return store;
  }

  StatusOr<std::shared_ptr<Table>> Open(const std::string& store_name, const std::string& name) {
    if (virtuallog::LogOfTable(name).empty()) {
      return absl::InvalidArgumentError(
          "'" + Printable(name) +
          "' is not an archive table name; 'vlog archive list STORE' lists the tables");
    }
    StatusOr<std::shared_ptr<ObjectStore>> store = Find(store_name);
    VLOG_RETURN_IF_ERROR(store);
    return std::make_shared<Table>(env_, compute_, *std::move(store), store_name, name);
  }

  StatusOr<std::shared_ptr<Known>> KnownOf(const SharedLog& log) {
    const virtuallog::Archive* archive = log.known_chain()->archive();
    if (archive == nullptr) return absl::OutOfRangeError("the log's archive is turned off");
    StatusOr<std::shared_ptr<Table>> table = Open(archive->options.store, archive->table);
    // Another node may have the store in its configuration.
    if (!table.ok()) return absl::UnavailableError(Message(table.status()));
    Instant now = env_.scheduler().Now();
    std::shared_ptr<Known> known = tables_[archive->table];
    if (known == nullptr || known->table->store() != (*table)->store()) {
      known = tables_[archive->table] =
          std::make_shared<Known>(Known{*table, archive->options.store});
      known->used = now;
      std::erase_if(
          tables_, [now](const auto& each) { return now - each.second->used > kForgetTableAfter; });
    }
    known->used = now;
    return known;
  }

  Task<StatusOr<std::shared_ptr<Known>>> AwaitTurn(SharedLog* log) {
    for (;;) {
      StatusOr<std::shared_ptr<Known>> known = KnownOf(*log);
      if (absl::IsOutOfRange(known.status()))
        co_return absl::AbortedError("the log's archive is turned off");
      VLOG_CO_RETURN_IF_ERROR(known);
      if (uploads_[(*known)->store] < kMostUploads) {
        ++uploads_[(*known)->store];
        co_return known;
      }
      Status waited = co_await upload_ended_.Wait();
      VLOG_CO_RETURN_IF_ERROR(waited);
    }
  }

  void EndTurn(const Known& known) {
    --uploads_[known.store];
    upload_ended_.NotifyAll();
  }

  Task<StatusOr<KeepReply>> ServeLog(SharedLog* log, KeepRequest request) {
    StatusOr<std::shared_ptr<Known>> known = KnownOf(*log);
    VLOG_CO_RETURN_IF_ERROR(known);
    std::shared_ptr<Table> table = (*known)->table;
    std::shared_ptr<const virtuallog::Chain> chain = log->known_chain();
    const virtuallog::Archive& archive = *chain->archive();
    if (request.what == What::kVerify && !request.from) {
      // Nothing that this process has read before counts.
      table =
          std::make_shared<Table>(env_, compute_, table->store(), (*known)->store, archive.table);
      co_return co_await VerifyCommits(table, archive);
    }
    Lsn from = request.from.value_or(Lsn());
    bool reads = request.what == What::kRead || request.what == What::kExplain;
    if (reads && (from < chain->keeping()->floor || from >= archive.end)) {
      co_return absl::OutOfRangeError("the record is trimmed, or not archived");
    }
    Status read = co_await table->Advance(archive.commit, archive.digest);
    VLOG_CO_RETURN_IF_ERROR(read);
    if (request.what == What::kDescribe) {
      read = co_await CheckCommits(table, archive);
      if (read.ok()) read = co_await CheckFilesExist(table, chain->keeping()->floor);
      VLOG_CO_RETURN_IF_ERROR(read);
      co_return DescribeTable(*table);
    }
    if (request.what == What::kFiles) co_return ListFiles(*table, from);
    if (!reads) co_return co_await VerifyFiles(&env_, table, from, StepEnd());
    co_return co_await Read(std::move(table), std::move(request));
  }

  Task<StatusOr<KeepReply>> Read(std::shared_ptr<Table> table, KeepRequest request) {
    Lsn from = request.from.value_or(Lsn());
    KeepReply reply;
    if (const pb::Gap* gap = GapAt(table->state(), from)) {
      reply.next = Lsn(gap->end());
      reply.lost = gap->lost();
      co_return reply;
    }
    const pb::File* file = FileAt(table->state(), from);
    if (file == nullptr) co_return absl::OutOfRangeError("the record is no longer in the archive");
    if (request.what == What::kExplain) {
      StatusOr<std::string> origin = co_await cold_.Explain(table, *file, from);
      VLOG_CO_RETURN_IF_ERROR(origin);
      reply.notes.push_back(*std::move(origin));
      co_return reply;
    }
    auto runs = co_await cold_.Read(table, *file, from, request.max_bytes);
    VLOG_CO_RETURN_IF_ERROR(runs);
    reply.runs = *std::move(runs);
    co_return reply;
  }

  Task<StatusOr<KeepReply>> ServeTable(KeepRequest request) {
    StatusOr<std::shared_ptr<Table>> table = Open(request.archive.store, request.table);
    VLOG_CO_RETURN_IF_ERROR(table);
    if (request.what == What::kPurge) {
      const Status own = co_await CheckWriter(*table, limits_.writer, request.writer);
      VLOG_CO_RETURN_IF_ERROR(own);
      co_return co_await Purge(&env_, *table, StepEnd());
    }
    if (request.what == What::kDescribeTable)
      co_return co_await DescribeOrigin(*table, request.force, limits_.writer);
    Status present = co_await (*table)->CheckMarker();
    VLOG_CO_RETURN_IF_ERROR(present);
    co_return KeepReply();
  }

  Task<StatusOr<KeepReply>> ListTables(std::string store_name, bool only_names) {
    StatusOr<std::shared_ptr<ObjectStore>> store = Find(store_name);
    VLOG_CO_RETURN_IF_ERROR(store);
    StatusOr<Listing> names = co_await (*store)->List(std::string());
    if (!names.ok())
      co_return WithCauses(Annotate(names.status(), "store '" + store_name + "'"),
                           kCauseObjectStore);
    KeepReply reply;
    for (const auto& entry : *names) {
      const std::string& name = entry.first;
      if (virtuallog::LogOfTable(name).empty()) continue;
      reply.ranges.push_back({name});
      if (only_names) continue;
      auto table = std::make_shared<Table>(env_, compute_, *store, store_name, name);
      StatusOr<KeepReply> described =
          co_await DescribeOrigin(table, /*only_access=*/false, limits_.writer);
      if (*closed_) co_return absl::UnavailableError("the process is stopping");
      reply.ranges.back() = described->ranges.front();
    }
    co_return reply;
  }

  env::Env& env_;
  const FindStore find_;
  Limits limits_;
  const std::shared_ptr<bool> closed_ = std::make_shared<bool>(false);
  std::vector<std::weak_ptr<ObjectStore>> stores_;
  std::map<std::string, size_t> uploads_;  // by store
  async::Event upload_ended_;
  Workers compute_;
  ColdReader cold_;
  std::map<std::string, std::shared_ptr<Known>> tables_;
};

}  // namespace

std::shared_ptr<keep::Archiver> NewArchiver(env::Env& env, FindStore find, Limits limits) {
  return std::make_shared<StoreArchiver>(env, std::move(find), std::move(limits));
}

}  // namespace vlog::archive

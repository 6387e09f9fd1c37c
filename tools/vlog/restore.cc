// vlog restore.
#include <algorithm>
#include <cstdio>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "archive.h"
#include "async/for_each.h"
#include "backup/backup.h"
#include "chain_text.h"
#include "commands.h"
#include "consume/catalog.h"
#include "exit_code.h"
#include "restore_permissions.h"
#include "store_tables.h"
#include "virtuallog/restore_steps.h"

namespace vlog::cli {
namespace {

using virtuallog::ArchivedRange;
using virtuallog::KeepReply;
using virtuallog::KeepRequest;

// The logs that were restored under their own names, with the Chain::born() of each original.
struct Birth {
  SegmentIndex born;
  bool foreign = false;  // in another cluster or directory
};
using Births = std::map<std::string, Birth>;

constexpr size_t kRestoresAtOnce = 4;

// A restored log is a new one to the consumers of the original, which it would refuse and not wait
// for. And each log is archived by itself, so a cursor may be beyond the end of its log. A cursor
// that was restored itself is only added to `steps`.
Task<Status> AdoptConsumer(virtuallog::LogStore* store, virtuallog::ConsumerName name,
                           const Births* births, virtuallog::RestoreSteps* steps) {
  StatusOr<virtuallog::SharedLog*> states = co_await store->OpenLog(StateLogOf(name), false);
  VLOG_CO_RETURN_IF_ERROR(states);
  StatusOr<virtuallog::LastState> last = co_await virtuallog::ReadLastState(**states);
  if (!last.ok() || !last->state) co_return last.status();
  const Lsn cursor = last->state->cursor;
  const bool stopped = virtuallog::AwaitsSeek(*last->state);
  if (stopped) steps->cursors[StateLogOf(name)] = cursor;
  StatusOr<virtuallog::SharedLog*> log = co_await store->OpenLog(name.source, /*create=*/false);
  VLOG_CO_RETURN_IF_ERROR(log);
  StatusOr<Lsn> tail = co_await (*log)->CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  const Lsn resumes = std::min(cursor, *tail);
  if (stopped) steps->cursors[StateLogOf(name)] = resumes;
  const auto original = births->find(name.source);
  const bool matches =
      original != births->end() && original->second.born == last->state->source_born;
  const bool bound = last->state->source_born == (*log)->known_chain()->born();
  if (stopped || (bound ? cursor <= *tail : !matches)) co_return absl::OkStatus();
  if (!bound && original->second.foreign) {
    Say(absl::StrCat("the cursor of the consumer '", name.name,
                     "' may be of another log than the present ", name.source,
                     ". If it is of this one, run: ", virtuallog::SeekCommand(name, resumes)));
    co_return absl::OkStatus();
  }
  StatusOr<Lsn> moved = co_await consume::Seek(*store, name, resumes);
  if (!moved.ok()) co_return Annotate(moved.status(), "consumer '" + name.name + "'");
  Say(absl::StrCat("the consumer '", name.name, "' of ", name.source, " was at ", cursor.value(),
                   " and resumes at ", moved->value()));
  co_return absl::OkStatus();
}

Task<Status> AdoptConsumers(virtuallog::LogStore* store, Births births,
                            virtuallog::RestoreSteps* steps) {
  StatusOr<std::vector<std::string>> logs = co_await store->Logs();
  VLOG_CO_RETURN_IF_ERROR(logs);
  Status done;
  for (const std::string& log : *logs) {
    std::optional<virtuallog::ConsumerName> name = virtuallog::ParseConsumerLog(log);
    if (!name) continue;
    Status adopted = co_await AdoptConsumer(store, *name, &births, steps);
    if (!absl::IsNotFound(adopted)) done.Update(adopted);
  }
  co_return done;
}

class RestoreRun {
 public:
  RestoreRun(Shell& shell, virtuallog::KeepService* service, RestoreArguments arguments)
      : shell_(shell), service_(service), arguments_(std::move(arguments)) {}

  Task<int> Run() {
    StatusOr<std::vector<StoredTable>> tables =
        co_await ListTables(service_, arguments_.request.archive.store);
    Status ready = tables.status();
    if (ready.ok()) ready = co_await FindConsumers(*tables);
    if (ready.ok() && arguments_.all) ready = co_await ChooseTables(&*tables);
    if (!arguments_.all) chosen_.push_back({{arguments_.request.table}, {}});
    // Before the records, so that they are never open to all clients.
    if (ready.ok() && shell_.on_cluster()) {
      // The table of a log that exists may have the newest permissions.
      const std::vector<StoredTable>& sources = arguments_.all ? *tables : chosen_;
      ready = co_await RestorePermissions(&shell_.cluster(), service_, arguments_, sources);
    }
    if (!ready.ok()) co_return FailInStore(ready);
    ProgressLine progress(shell_.scheduler(), "restoring all logs");
    const async::IndexedWork restore = [&](size_t i) {
      progress.Tell(i, chosen_.size());
      return RestoreOne(chosen_[i].range.name);
    };
    co_await async::ForEach(&shell_.scheduler(), chosen_.size(), kRestoresAtOnce, restore);
    if (restored_ == 0 && !arguments_.all) co_return Code();
    Status rewound = co_await AdoptConsumers(&shell_.store(), births_, &steps_);
    if (!rewound.ok())
      code_ = Fail(
          Annotate(rewound, "the consumers' cursors were not checked against the restored logs"));
    for (const auto& held : retention_) {
      if (rewound.ok()) co_await ResumeRetention(held.first, held.second);
    }
    if (refused_ > 0) {
      code_ =
          Fail(absl::InvalidArgumentError(absl::StrCat("logs that were not restored, because their "
                                                       "archive table is ambiguous or unreadable: ",
                                                       refused_)),
               "name a table with 'vlog restore STORE TABLE', or choose one cluster's tables with "
               "--all --writer ID");
    }
    for (const std::string& step : steps_.Sentences(shell_.on_cluster() ? "" : " with this --dir"))
      Say(step);
    if (restored_ == 0) co_return Code();
    Say("LSNs from the end of a restored log on are used again: discard saved positions and the "
        "local stores of state machines");
    co_return Code();
  }

 private:
  Task<Status> FindConsumers(std::vector<StoredTable> tables) {
    StatusOr<std::vector<std::string>> logs = co_await shell_.store().Logs();
    VLOG_CO_RETURN_IF_ERROR(logs);
    present_.insert(logs->begin(), logs->end());
    for (const StoredTable& table : tables)
      logs->push_back(virtuallog::LogOfTable(table.range.name));
    for (const std::string& log : *logs) {
      if (auto name = virtuallog::ParseConsumerLog(log)) cursors_[name->source].insert(log);
    }
    co_return absl::OkStatus();
  }

  // A cursor holds retention back only if it is of this log, or waits for a seek.
  Task<void> ResumeRetention(std::string name, virtuallog::Retention retention) {
    if (!std::ranges::includes(present_, cursors_[name])) co_return;
    for (const std::string& cursor : cursors_[name]) {
      if (steps_.cursors.contains(cursor)) continue;
      const auto consumer =
          virtuallog::ParseConsumerLog(cursor).value_or(virtuallog::ConsumerName());
      const consume::ConsumerInfo info = co_await consume::Describe(shell_.store(), consumer);
      if (!info.problem.ok()) co_return;
    }
    StatusOr<virtuallog::SharedLog*> log = co_await shell_.store().OpenLog(name, false);
    Status set = log.status();
    if (set.ok()) set = co_await (*log)->SetRetention(retention, /*force=*/true);
    if (!set.ok()) co_return Report(name, set);
    Say("log " + name + ": its consumers are restored, so its retention is on again");
  }

  Task<Status> ChooseTables(const std::vector<StoredTable>* tables) {
    KeepRequest request;
    request.archive.store = arguments_.request.archive.store;
    std::map<std::string, std::vector<StoredTable>> missing;
    for (const StoredTable& table : *tables)
      missing[virtuallog::LogOfTable(table.range.name)].push_back(table);
    size_t existing = 0;
    for (const std::string& log : present_) {
      if (missing.erase(log) == 0) continue;
      Say("log " + log + ": it exists, and is left as it is");
      ++existing;
    }
    std::vector<StoredTable*> unclear;
    for (auto& [log, of_log] : missing) {
      if (of_log.size() == 1 && arguments_.writer.empty()) continue;
      for (StoredTable& table : of_log) unclear.push_back(&table);
    }
    co_await DescribeTables(&shell_.scheduler(), service_, request, unclear);
    for (const auto& [log, of_log] : missing) Choose(log, Candidates(of_log, arguments_.writer));
    if (chosen_.size() + refused_ + existing == 0) {
      co_return absl::UnavailableError(
          arguments_.writer.empty()
              ? "the object store has no table; check its url, and that a folder is mounted"
              : "no archive table has this writer; 'vlog archive list STORE' shows them");
    }
    co_return absl::OkStatus();
  }

  void Choose(const std::string& log, const std::vector<StoredTable>& tables) {
    if (tables.empty()) {
      Say("log " + log + ": it is left out, because it has no finished archive table" +
          (arguments_.writer.empty() ? "" : " of this writer"));
    } else if (tables.size() == 1 && tables[0].range.problem.empty()) {
      chosen_.push_back(tables[0]);
    } else {
      Say("log " + log + ": it is not clear which archive table to restore:");
      std::fputs(TablesText(tables).c_str(), stderr);
      ++refused_;
    }
  }

  Task<void> RestoreOne(std::string table) {
    KeepRequest request = arguments_.request;
    request.what =
        arguments_.read_only ? KeepRequest::What::kRestoreReadOnly : KeepRequest::What::kRestore;
    request.table = table;
    if (request.log.empty()) request.log = virtuallog::LogOfTable(table);
    const bool whole = !request.from && !request.until && !request.until_time;
    request.more.with_retention = whole && !cursors_.contains(request.log);
    const AskStep ask = std::bind_front(&virtuallog::KeepService::Serve, service_);
    StatusOr<KeepReply> reply = co_await RunTransfer(&shell_.scheduler(), ask, request, "restored");
    if (!reply.ok()) co_return Report(request.log, reply.status());
    ArchivedRange range{table, "", request.from.value_or(Lsn()), request.until.value_or(Lsn())};
    if (!reply->ranges.empty()) range = reply->ranges.front();
    backup::SavedLog saved{
        .name = request.log, .records = {range.begin, range.end}, .confirmed = range.end};
    for (const ArchivedRange& gap : reply->gaps) saved.missing.push_back({gap.begin, gap.end});
    if (request.log == virtuallog::LogOfTable(table))
      births_[request.log] = {range.born, !reply->origin.writer.empty()};
    const StatusOr<virtuallog::HeldLog> log = co_await shell_.store().HoldLog(request.log, nullptr);
    if (log.ok() && !(*log)->known_chain()->ended() &&
        (*log)->QuorumFrom(kMaxLsn) < (*log)->IntendedQuorum())
      steps_.waiting.insert(request.log);
    ++restored_;
    present_.insert(request.log);
    if (whole && !request.more.with_retention && reply->origin.retention.any())
      retention_[request.log] = reply->origin.retention;
    if (arguments_.all) Say("log " + request.log + ": restored from " + table);
    PrintSaved(shell_, saved);
  }

  // No other failure hides a restore that may still take effect.
  [[nodiscard]] int Code() const { return in_doubt_ ? kUnknownOutcome : code_; }

  void Report(const std::string& log, const Status& failed) {
    in_doubt_ = in_doubt_ || absl::IsUnknown(failed);
    Status named = arguments_.all ? Annotate(failed, "log " + log) : failed;
    if (arguments_.all && absl::IsAlreadyExists(failed)) {
      Say("log " + log + ": it exists, and is left as it is");
    } else if (arguments_.all && HasCause(failed, kCauseUnfinishedTable)) {
      Choose(log, {});
    } else if (absl::IsDataLoss(failed) && HasCause(failed, kCauseArchivedRecords)) {
      code_ = Fail(
          named, "restore the archive file from a backup, or restore the rest with --accept-gaps");
    } else if (absl::IsNotFound(failed)) {
      code_ = Fail(named, "'vlog archive list STORE' shows the tables");
    } else if (absl::IsResourceExhausted(failed)) {
      code_ = Fail(named,
                   "add disk space, or keep the records in the object store with --leave-evicted");
    } else {
      code_ = FailInStore(named);
    }
  }

  Shell& shell_;
  virtuallog::KeepService* const service_;
  const RestoreArguments arguments_;
  std::vector<StoredTable> chosen_;
  Births births_;
  virtuallog::RestoreSteps steps_;
  std::set<std::string> present_;                           // logs
  std::map<std::string, std::set<std::string>> cursors_;    // the logs of each log's consumers
  std::map<std::string, virtuallog::Retention> retention_;  // that waits for them
  size_t restored_ = 0;
  size_t refused_ = 0;
  int code_ = kDone;
  bool in_doubt_ = false;
};

}  // namespace

Task<int> Restore(Shell& shell, RestoreArguments arguments) {
  StatusOr<virtuallog::KeepService*> service =
      co_await OpenKeepService(shell, Shell::Access::kAppend);
  if (!service.ok()) co_return Fail(service.status());
  RestoreRun run(shell, *service, std::move(arguments));
  co_return co_await run.Run();
}

}  // namespace vlog::cli

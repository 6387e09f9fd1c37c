// vlog restore.
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "archive.h"
#include "backup/backup.h"
#include "chain_text.h"
#include "commands.h"
#include "consume/catalog.h"
#include "exit_code.h"

namespace vlog::cli {
namespace {

using virtuallog::ArchivedRange;
using virtuallog::KeepReply;
using virtuallog::KeepRequest;

// The logs that were restored under their own names, with the Chain::born() of each original.
using Births = std::map<std::string, SegmentIndex>;

Task<StatusOr<backup::SavedLog>> RestoreOne(Shell& shell, virtuallog::KeepService* service,
                                            KeepRequest request, Births* births) {
  request.what = KeepRequest::What::kRestore;
  if (request.log.empty()) request.log = virtuallog::LogOfTable(request.table);
  ProgressLine progress(shell.scheduler(), "restored of " + request.log);
  backup::SavedLog saved;
  saved.name = request.log;
  for (bool done = false; !done;) {
    StatusOr<KeepReply> reply = co_await service->Serve(request);
    VLOG_CO_RETURN_IF_ERROR(reply);
    done = reply->done;
    if (reply->ranges.empty()) break;  // the last step was repeated
    // Another node may take the next step, and the source may grow meanwhile.
    request.from = saved.records.begin = reply->ranges.front().begin;
    request.until = saved.records.end = saved.confirmed = reply->ranges.front().end;
    if (done && request.log == virtuallog::LogOfTable(request.table)) {
      (*births)[request.log] = reply->ranges.front().born;
    }
    saved.missing.clear();
    for (const ArchivedRange& gap : reply->gaps) saved.missing.push_back({gap.begin, gap.end});
    progress.Tell(reply->worked, reply->total);
  }
  co_return saved;
}

// For each log, the table that was written last. One that cannot be read may be that table.
Status ChooseTables(const std::vector<ArchivedRange>& tables,
                    std::map<std::string, ArchivedRange>* chosen) {
  for (const ArchivedRange& table : tables) {
    if (table.problem == virtuallog::kUnfinishedTable) continue;
    auto [entry, added] = chosen->emplace(virtuallog::LogOfTable(table.name), table);
    ArchivedRange& best = entry->second;
    bool newer = table.changed > best.changed;
    if (!added && best.problem.empty() && (newer || !table.problem.empty())) best = table;
  }
  return chosen->empty()
             ? absl::UnavailableError(
                   "the store has no table; check its url, and that a folder is mounted")
             : absl::OkStatus();
}

// A restored log is a new one to the consumers of the original, which it would refuse and not wait
// for. And each log is archived by itself, so a cursor may be beyond the end of its log.
Task<Status> AdoptConsumer(virtuallog::LogStore* store, virtuallog::ConsumerName name,
                           std::optional<SegmentIndex> original) {
  StatusOr<virtuallog::SharedLog*> log = co_await store->OpenLog(name.source, /*create=*/false);
  VLOG_CO_RETURN_IF_ERROR(log);
  StatusOr<virtuallog::SharedLog*> states = co_await store->OpenLog(StateLogOf(name), false);
  VLOG_CO_RETURN_IF_ERROR(states);
  StatusOr<virtuallog::LastState> last = co_await virtuallog::ReadLastState(**states);
  if (!last.ok() || !last->state) co_return last.status();
  StatusOr<Lsn> tail = co_await (*log)->CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  Lsn cursor = last->state->cursor;
  bool bound = last->state->source_born == (*log)->known_chain()->born();
  if (bound ? cursor <= *tail : last->state->source_born != original) co_return absl::OkStatus();
  StatusOr<Lsn> moved = co_await consume::Seek(*store, name, std::min(cursor, *tail));
  if (!moved.ok()) co_return Annotate(moved.status(), "consumer '" + name.name + "'");
  Say(absl::StrCat("the consumer '", name.name, "' of ", name.source, " was at ", cursor.value(),
                   " and goes on at ", moved->value()));
  co_return absl::OkStatus();
}

Task<Status> AdoptConsumers(virtuallog::LogStore* store, Births births) {
  StatusOr<std::vector<std::string>> logs = co_await store->Logs();
  VLOG_CO_RETURN_IF_ERROR(logs);
  Status done;
  for (const std::string& log : *logs) {
    std::optional<virtuallog::ConsumerName> name = virtuallog::ParseConsumerLog(log);
    if (!name) continue;
    std::optional<SegmentIndex> original;
    if (births.contains(name->source)) original = births[name->source];
    Status adopted = co_await AdoptConsumer(store, *name, original);
    if (!absl::IsNotFound(adopted)) done.Update(adopted);
    if (!adopted.ok() || !births.contains(log)) continue;
    Say(absl::StrCat("if the consumer '", name->name,
                     "' starts workflows or appends to other logs, their archives may be older "
                     "than its cursor. Move it back before you start it: vlog --log ",
                     name->source, " consumers seek ", name->name, " LSN"));
  }
  co_return done;
}

}  // namespace

Task<int> Restore(Shell& shell, RestoreArguments arguments) {
  KeepRequest& request = arguments.request;
  StatusOr<virtuallog::KeepService*> service =
      co_await OpenKeepService(shell, Shell::Access::kAppend);
  if (!service.ok()) co_return Fail(service.status());
  std::map<std::string, ArchivedRange> tables;
  if (arguments.all) {
    StatusOr<KeepReply> listed = co_await ListTables(*service, request.archive.store);
    Status chosen = listed.ok() ? ChooseTables(listed->ranges, &tables) : listed.status();
    if (!chosen.ok()) co_return FailInStore(chosen);
  } else {
    tables[request.log].name = request.table;
  }
  Births births;
  int code = kDone;
  size_t restored = 0;
  for (const auto& [log, table] : tables) {
    request.table = table.name;
    StatusOr<backup::SavedLog> saved = co_await RestoreOne(shell, *service, request, &births);
    if (saved.ok()) {
      ++restored;
      if (arguments.all)
        Say("log " + log + ": restored from " + table.name + ", its table that was written last");
      PrintSaved(shell, *saved);
    } else if (arguments.all && absl::IsAlreadyExists(saved.status())) {
      Say("log " + log + ": it exists, and is left as it is");
    } else if (absl::IsDataLoss(saved.status()) && Message(saved.status()).starts_with("records")) {
      code = Fail(saved.status(), "put the file back, or restore the rest with --accept-gaps");
    } else if (absl::IsNotFound(saved.status())) {
      code = Fail(saved.status(), "'vlog archive list STORE' shows the tables");
    } else {
      code = FailInStore(arguments.all ? Annotate(saved.status(), "log " + log) : saved.status());
    }
  }
  if (restored == 0 && !arguments.all) co_return code;
  Status rewound = co_await AdoptConsumers(&shell.store(), births);
  if (!rewound.ok()) code = Fail(Annotate(rewound, "the consumers' cursors were not checked"));
  if (restored == 0) co_return code;
  Say("LSNs from the end of a restored log on are used again: discard saved positions and the "
      "local "
      "stores of state machines. Retention is off; certificates and permissions are not restored");
  co_return code;
}

}  // namespace vlog::cli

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

Task<StatusOr<backup::SavedLog>> RestoreOne(Shell& shell, virtuallog::KeepService* service,
                                            KeepRequest request) {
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
    saved.missing.clear();
    for (const ArchivedRange& gap : reply->gaps) saved.missing.push_back({gap.begin, gap.end});
    progress.Tell(reply->worked, reply->total);
  }
  co_return saved;
}

// For each log, the table with the newest record. One that cannot be read may be that table.
Status ChooseTables(const std::vector<ArchivedRange>& tables,
                    std::map<std::string, ArchivedRange>* chosen) {
  for (const ArchivedRange& table : tables) {
    if (table.problem == virtuallog::kUnfinishedTable) continue;
    auto [entry, added] = chosen->emplace(virtuallog::LogOfTable(table.name), table);
    ArchivedRange& best = entry->second;
    bool newer = std::pair(table.newest, table.end) > std::pair(best.newest, best.end);
    if (!added && best.problem.empty() && (newer || !table.problem.empty())) best = table;
  }
  return chosen->empty() ? absl::InvalidArgumentError("the store has no table") : absl::OkStatus();
}

// Each log is archived by itself, so a cursor may be newer than its log. The consumer would skip
// the next records.
Task<Status> RewindConsumers(virtuallog::LogStore* store) {
  auto consumers = co_await consume::ListConsumers(*store, std::string());
  VLOG_CO_RETURN_IF_ERROR(consumers);
  for (const consume::ConsumerInfo& consumer : *consumers) {
    StatusOr<virtuallog::SharedLog*> log = co_await store->OpenLog(consumer.name.source, false);
    if (absl::IsNotFound(log.status())) continue;
    VLOG_CO_RETURN_IF_ERROR(log);
    StatusOr<Lsn> tail = co_await (*log)->CheckTail();
    VLOG_CO_RETURN_IF_ERROR(tail);
    if (consumer.cursor <= *tail) continue;
    StatusOr<Lsn> cursor = co_await consume::Seek(*store, consumer.name, *tail);
    VLOG_CO_RETURN_IF_ERROR(cursor);
    Say(absl::StrCat("moved the consumer '", consumer.name.name, "' of ", consumer.name.source,
                     " back from ", consumer.cursor.value(), " to ", cursor->value()));
  }
  co_return absl::OkStatus();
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
  int code = kDone;
  size_t restored = 0;
  for (const auto& [log, table] : tables) {
    request.table = table.name;
    StatusOr<backup::SavedLog> saved = co_await RestoreOne(shell, *service, request);
    if (saved.ok()) {
      ++restored;
      if (arguments.all) Say("log " + log + ": restored from " + table.name);
      PrintSaved(shell, *saved);
    } else if (arguments.all && absl::IsAlreadyExists(saved.status())) {
      Say("log " + log + ": it exists, and is left as it is");
    } else if (absl::IsNotFound(saved.status())) {
      code = Fail(saved.status(), "'vlog archive list STORE' shows the tables");
    } else {
      code = FailInStore(arguments.all ? Annotate(saved.status(), "log " + log) : saved.status());
    }
  }
  if (restored == 0 && !arguments.all) co_return code;
  Status rewound = co_await RewindConsumers(&shell.store());
  if (!rewound.ok()) code = Fail(Annotate(rewound, "the consumers' cursors were not checked"));
  if (restored == 0) co_return code;
  Say("LSNs from the end of a restored log on are used again: discard saved positions and the "
      "local "
      "stores of state machines. Retention is off; certificates and permissions are not restored");
  co_return code;
}

}  // namespace vlog::cli

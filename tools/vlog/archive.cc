#include "archive.h"

#include <unistd.h>
#include <algorithm>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "base/user_text.h"
#include "chain_text.h"
#include "config/values.h"
#include "exit_code.h"
#include "input.h"
#include "store_tables.h"
#include "time_text.h"

namespace vlog::cli {
namespace {

using virtuallog::ArchivedRange;
using virtuallog::Keeping;
using virtuallog::KeepReply;
using virtuallog::KeepRequest;
using virtuallog::SharedLog;

Keeping KeepingOf(const SharedLog& log) {
  const Keeping* keeping = log.known_chain()->keeping();
  return keeping == nullptr ? Keeping() : *keeping;
}

KeepRequest RequestTo(KeepRequest::What what) {
  KeepRequest request;
  request.what = what;
  return request;
}

std::string LsnRange(Lsn begin, Lsn end) {
  return absl::StrCat("[", begin.value(), ", ", end.value(), ")");
}

std::string RangeJson(const ArchivedRange& range, const virtuallog::TableOrigin* origin = nullptr) {
  auto time = [&range](WallTime at) { return range.files == 0 ? "null" : JsonString(IsoTime(at)); };
  JsonObject json;
  json.Text("name", range.name).Text("url", range.url).Number("begin", range.begin.value());
  json.Number("end", range.end.value()).Raw("oldest", time(range.oldest));
  json.Raw("newest", time(range.newest)).Number("bytes", range.bytes).Number("files", range.files);
  if (origin != nullptr) json.Text("writer", origin->writer).Text("source", origin->source);
  return json.Text("problem", range.problem).Finish();
}

std::string SettingsText(const virtuallog::ArchiveOptions& options) {
  std::string bytes;
  if (options.local_bytes > 0) bytes = " --local-bytes " + server::SizeText(options.local_bytes);
  return absl::StrCat("--every ", SpanText(options.every), " --local-for ",
                      SpanText(options.local_for), bytes, " --history ", SpanText(options.history));
}

std::string TableLines(const KeepReply& described) {
  const ArchivedRange& table = described.ranges.front();
  std::string text = "url         " + Printable(table.url) + "\n";
  absl::StrAppend(&text, "in store    ", LsnRange(table.begin, table.end), ", ", table.files,
                  table.files == 1 ? " file, " : " files, ", table.bytes, " bytes\n");
  if (described.next <= table.end && table.files > 0) {
    absl::StrAppend(&text, "restorable  to any LSN from ", described.next.value(), " to ",
                    table.end.value(), "; records from ", IsoTime(table.oldest), " to ",
                    IsoTime(table.newest), "\n");
  }
  for (const ArchivedRange& gap : described.gaps) {
    text += "gap         " + LsnRange(gap.begin, gap.end) + " " + Printable(gap.name) + "\n";
  }
  return text;
}

// What the chain says is shown also while the store is down.
Task<int> ShowArchive(Shell& shell, SharedLog* log,
                      ExitCode (*fail_to_read)(const Status&) = Fail) {
  StatusOr<KeepReply> described = co_await log->AskKeeper(RequestTo(KeepRequest::What::kDescribe));
  StatusOr<Lsn> tail = co_await log->CheckTail();
  auto chain = co_await log->ReadChain();
  if (absl::IsUnknown(chain.status())) chain = absl::UnavailableError(Message(chain.status()));
  if (!chain.ok()) co_return fail_to_read(chain.status());
  Keeping keeping = KeepingOf(*log);
  if (!keeping.archive)
    co_return Fail(described.ok() ? absl::AbortedError("the log's archive is turned off")
                                  : described.status());
  const virtuallog::Archive& archive = *keeping.archive;
  std::string lag = tail.ok() ? std::to_string(std::max(*tail, archive.end) - archive.end) : "";
  if (keeping.fault.error.empty()) keeping.fault.error = Message(described.status());
  std::string text = "store       " + archive.options.store + " " + SettingsText(archive.options) +
                     "\ntable       " + archive.table + "\n";
  if (described.ok()) text += TableLines(*described);
  absl::StrAppend(&text, "on nodes    from ", keeping.evicted.value(), "; the trim point is ",
                  keeping.floor.value(), "\nlag         ",
                  lag.empty() ? "unknown" : lag + " records");
  if (archive.uploaded_at != WallTime()) text += "; last upload " + IsoTime(archive.uploaded_at);
  if (!keeping.fault.error.empty()) text += "\nerror       " + Printable(keeping.fault.error);
  JsonObject json;
  json.Text("log", log->name()).Raw("keeping", KeepingJson(keeping));
  json.Raw("lag", lag.empty() ? "null" : lag);
  json.Raw("table", described.ok() ? RangeJson(described->ranges.front()) : "null");
  json.Raw("restorable_from", described.ok() ? std::to_string(described->next.value()) : "null");
  shell.Answer(text, json);
  co_return keeping.fault.error.empty() ? kDone : kNotDone;
}

Task<int> TurnOn(Shell& shell, SharedLog* log, ArchiveArguments arguments) {
  Keeping keeping = KeepingOf(*log);
  virtuallog::ArchiveOptions options;
  if (keeping.archive) options = keeping.archive->options;
  options.store = arguments.store;
  options.every = arguments.every.value_or(options.every);
  options.local_for = arguments.local_for.value_or(options.local_for);
  options.local_bytes = arguments.local_bytes.value_or(options.local_bytes);
  options.history = arguments.history.value_or(options.history);
  Status set = co_await log->SetArchive(options, arguments.force);
  if (!set.ok()) co_return FailInStore(set);
  co_return co_await ShowArchive(shell, log, FailAfterChange);
}

Task<StatusOr<KeepReply>> Transfer(Shell& shell, SharedLog* log, KeepRequest request,
                                   std::string verb) {
  request.log = log->name();
  const AskStep ask = std::bind_front(&SharedLog::AskKeeper, log);
  return RunTransfer(&shell.scheduler(), ask, std::move(request), std::move(verb));
}

void SayLost(const KeepReply& reply) {
  for (const ArchivedRange& gap : reply.gaps)
    Say("the records " + LsnRange(gap.begin, gap.end) + " are lost");
}

Task<Status> RepairArchive(Shell& shell, SharedLog* log, bool accept_gaps) {
  virtuallog::Archive old = KeepingOf(*log).archive.value_or(virtuallog::Archive());
  KeepRequest request = RequestTo(KeepRequest::What::kRepair);
  request.table = old.table;
  request.force = accept_gaps;
  StatusOr<KeepReply> reply = co_await Transfer(shell, log, request, "repaired");
  VLOG_CO_RETURN_IF_ERROR(reply);
  SayLost(*reply);
  Status uploaded = (co_await log->ReadChain()).status();
  if (uploaded.ok()) uploaded = (co_await ArchiveNow(log)).status();
  VLOG_CO_RETURN_IF_ERROR(uploaded);
  Say("the log has a new archive table. Unless you need the old one's trimmed history, or a copy "
      "of this "
      "log uses it, delete it with 'vlog archive purge " +
      old.options.store + " " + old.table + "'");
  co_return uploaded;
}

Task<int> TurnOff(Shell& shell, SharedLog* log, ArchiveArguments arguments) {
  Keeping keeping = KeepingOf(*log);
  KeepRequest request = RequestTo(KeepRequest::What::kArchiveOff);
  if (keeping.archive) request.table = keeping.archive->table;
  request.force = arguments.discard || arguments.force;
  if (arguments.recall) request.what = KeepRequest::What::kRecall;
  StatusOr<KeepReply> reply = co_await Transfer(shell, log, request, "recalled");
  if (!reply.ok() && arguments.recall && !absl::IsInvalidArgument(reply.status()) &&
      !absl::IsPermissionDenied(reply.status())) {
    co_return Fail(
        reply.status(),
        "correct the cause and run it again; until then the archive is on, but may evict nothing");
  }
  if (!reply.ok()) co_return Fail(reply.status());
  SayLost(*reply);
  if (keeping.archive) SayTableStays(*keeping.archive);
  shell.Answer("off", JsonObject().Text("log", log->name()).Raw("archive", "null"));
  co_return kDone;
}

Task<int> Skip(Shell& shell, SharedLog* log) {
  KeepRequest request = RequestTo(KeepRequest::What::kSkip);
  request.until = KeepingOf(*log).floor;
  if (const virtuallog::Archive* archive = log->known_chain()->archive())
    request.table = archive->table;
  StatusOr<KeepReply> reply = co_await log->AskKeeper(std::move(request));
  if (!reply.ok()) co_return Fail(reply.status());
  (void)co_await log->ReadChain();
  Keeping keeping = KeepingOf(*log);
  Lsn begin = keeping.archive ? keeping.archive->end : keeping.evicted;
  Lsn end = std::max(begin, keeping.evicted);
  if (begin == end) Say("no trimmed records are waiting to be archived; trim the log first");
  shell.Answer("skipped " + LsnRange(begin, end),
               JsonObject().Number("begin", begin.value()).Number("end", end.value()));
  co_return kDone;
}

Task<int> ShowFiles(Shell& shell, SharedLog* log) {
  KeepRequest request = RequestTo(KeepRequest::What::kFiles);
  std::vector<ArchivedRange> files;
  for (bool done = false; !done;) {
    StatusOr<KeepReply> reply = co_await log->AskKeeper(request);
    if (!reply.ok()) co_return FailInStore(reply.status());
    for (ArchivedRange& file : reply->ranges) {
      // It may have replaced files of the step before.
      while (!files.empty() && files.back().end > file.begin) files.pop_back();
      files.push_back(std::move(file));
    }
    request.from = reply->next;
    done = reply->done;
  }
  for (const ArchivedRange& file : files)
    shell.out().Line(shell.json() ? RangeJson(file) : file.url);
  co_return kDone;
}

Task<int> VerifyArchive(Shell& shell, SharedLog* log, std::optional<Lsn> from) {
  KeepRequest request = RequestTo(KeepRequest::What::kVerify);
  request.from = from;
  ProgressLine progress(shell.scheduler(), "verified");
  JsonArray problems;
  size_t count = 0;
  uint64_t bytes = 0;
  for (bool done = false; !done;) {
    StatusOr<KeepReply> reply = co_await log->AskKeeper(request);
    std::string resume = absl::StrCat("--from ", request.from.value_or(Lsn()).value());
    if (!reply.ok() && request.from)
      co_return Fail(reply.status(), resume + " resumes the verification");
    if (!reply.ok()) co_return FailInStore(reply.status());
    for (const std::string& note : reply->notes) {
      problems.Raw(JsonString(note));
      if (!shell.json()) shell.out().Line(Printable(note));
    }
    count += reply->notes.size();
    bytes = reply->total;
    progress.Tell(reply->worked, reply->total, absl::StrCat(", up to LSN ", reply->next.value()));
    request.from = reply->next;
    done = reply->done;
  }
  std::string checked = from ? absl::StrCat("the files from LSN ", from->value(), " on")
                             : absl::StrCat(bytes, " bytes");
  shell.Answer(count == 0 ? "ok: " + checked + " match their digests"
                          : absl::StrCat("missing or corrupt objects: ", count),
               JsonObject().Number("bytes", bytes).Raw("problems", problems.Finish()));
  co_return count == 0 ? kDone : kDamage;
}

Task<int> ShowTables(Shell& shell, std::string store) {
  StatusOr<virtuallog::KeepService*> service =
      co_await OpenKeepService(shell, Shell::Access::kRead);
  if (!service.ok()) co_return Fail(service.status());
  StatusOr<std::vector<StoredTable>> tables = co_await ListTables(*service, store);
  if (!tables.ok()) co_return FailInStore(tables.status());
  std::vector<StoredTable*> all;
  for (StoredTable& table : *tables) all.push_back(&table);
  KeepRequest request;
  request.archive.store = store;
  co_await DescribeTables(&shell.scheduler(), *service, request, all);
  JsonArray json;
  for (const StoredTable& table : *tables) json.Raw(RangeJson(table.range, &table.origin));
  shell.out().Write(shell.json() ? JsonObject().Raw("tables", json.Finish()).Finish() + "\n"
                                 : TablesText(*tables));
  co_return kDone;
}

Task<int> Purge(Shell& shell, ArchiveArguments arguments) {
  StatusOr<virtuallog::KeepService*> service =
      co_await OpenKeepService(shell, Shell::Access::kRead);
  if (!service.ok()) co_return Fail(service.status());
  KeepRequest request = RequestTo(KeepRequest::What::kPurge);
  request.archive.store = arguments.store;
  request.table = arguments.table;
  request.writer = arguments.writer;
  ProgressLine progress(shell.scheduler(), "purged");
  uint64_t deleted = 0;
  for (bool done = false; !done;) {
    StatusOr<KeepReply> reply = co_await (*service)->Serve(request);
    if (!reply.ok()) co_return FailInStore(reply.status());
    progress.Tell(deleted + reply->worked, deleted + reply->total);
    deleted += reply->worked;
    done = reply->done;
  }
  if (deleted == 0) {
    co_return Fail(absl::NotFoundError("there is no archive table " + arguments.table),
                   "'vlog archive list STORE' shows the tables");
  }
  shell.Answer(arguments.table,
               JsonObject().Text("purged", arguments.table).Number("objects", deleted));
  co_return kDone;
}

Status CheckArchiveArguments(const ArchiveArguments& arguments) {
  const std::string& action = arguments.action;
  bool purges = action == "purge";
  bool of_store = action == "on" || action == "list" || purges;
  std::string usage =
      "vlog archive " + action + (of_store ? " STORE" : "") + (purges ? " TABLE" : "");
  if (arguments.store.empty() == of_store || arguments.table.empty() == purges) {
    return absl::InvalidArgumentError("usage: '" + usage + "'");
  }
  bool sets = arguments.every || arguments.local_for || arguments.local_bytes || arguments.history;
  if (((sets || (arguments.force && !arguments.recall)) && action != "on") ||
      ((arguments.discard || arguments.recall) && action != "off") ||
      (arguments.accept_gaps && action != "repair") || (arguments.from && action != "verify") ||
      (!arguments.writer.empty() && !purges)) {
    return absl::InvalidArgumentError("'" + usage + "' does not take that flag");
  }
  if (!purges || arguments.yes) return absl::OkStatus();
  if (::isatty(STDIN_FILENO) == 0) {
    return absl::InvalidArgumentError("a purge cannot be undone; confirm it with --yes");
  }
  bool sure =
      SaysYes("permanently delete the archive table " + Printable(arguments.table) + "? [y/N] ");
  return sure ? absl::OkStatus() : absl::CancelledError("nothing was deleted");
}

}  // namespace

Task<StatusOr<virtuallog::KeepService*>> OpenKeepService(Shell& shell, Shell::Access access) {
  if (shell.on_cluster()) {
    StatusOr<client::Cluster*> cluster = co_await shell.OpenNodes();
    VLOG_CO_RETURN_IF_ERROR(cluster);
    co_return (*cluster)->keep_service();
  }
  // A mistyped directory is not created.
  std::string stores = shell.arguments().directory + "/stores.toml";
  if (!shell.arguments().directory.empty() && ::access(stores.c_str(), F_OK) != 0) {
    co_return absl::InvalidArgumentError("there is no " + stores + " to define the object stores");
  }
  StatusOr<embedded::Directory*> directory = co_await shell.OpenDirectory(access);
  if (absl::IsNotFound(directory.status())) {
    directory = co_await shell.OpenDirectory(Shell::Access::kAppend);
  }
  VLOG_CO_RETURN_IF_ERROR(directory);
  co_return (*directory)->keep_service();
}

Task<StatusOr<KeepReply>> RunTransfer(async::Scheduler* scheduler, AskStep ask, KeepRequest request,
                                      std::string verb) {
  request.more.reads_notes = true;
  ProgressLine progress(*scheduler, verb + " log " + request.log);
  std::set<std::string> said;
  for (KeepReply last;;) {
    StatusOr<KeepReply> reply = co_await ask(request);
    VLOG_CO_RETURN_IF_ERROR(reply);
    for (const std::string& note : reply->notes) {
      if (said.insert(note).second) Say("log " + request.log + ": " + note);
    }
    // A last step that was repeated has no range.
    if (!reply->ranges.empty()) {
      last = *reply;
      // Another node may take the next step, and the source may grow meanwhile.
      request.from = last.ranges.front().begin;
      request.until = last.ranges.front().end;
    }
    if (!reply->gaps.empty()) last.gaps = reply->gaps;
    if (reply->done) co_return last;
    progress.Tell(reply->worked, reply->total);
  }
}

Task<StatusOr<Lsn>> ArchiveNow(SharedLog* log) {
  auto progress =
      std::make_shared<ProgressLine>(log->env().scheduler(), "archived log " + log->name());
  Keeping keeping = KeepingOf(*log);
  Lsn began = keeping.archive ? keeping.archive->end : Lsn();
  return log->ArchiveNow([progress, began](Lsn archived, Lsn tail) {
    if (began <= archived && began < tail) progress->Tell(archived - began, tail - began);
  });
}

void SayTableStays(const virtuallog::Archive& archive) {
  Say("the log's archive table stays in the object store; 'vlog archive purge " +
      archive.options.store + " " + archive.table + "' deletes it");
}

Task<int> SetRetention(Shell& shell, RetentionArguments arguments) {
  bool sets = arguments.keep_for || arguments.keep_bytes;
  Shell::Access access = sets ? Shell::Access::kWrite : Shell::Access::kRead;
  StatusOr<SharedLog*> log = co_await shell.OpenLog(access);
  if (!log.ok()) co_return Fail(log.status());
  virtuallog::Retention retention = KeepingOf(**log).retention;
  retention.keep_for = arguments.keep_for.value_or(retention.keep_for);
  retention.keep_bytes = arguments.keep_bytes.value_or(retention.keep_bytes);
  Status set;
  if (sets) set = co_await (*log)->SetRetention(retention, arguments.force);
  if (!set.ok()) co_return Fail(set);
  Keeping keeping = KeepingOf(**log);
  std::string text = keeping.retention.any() ? KeepingText(keeping) : "off";
  shell.Answer(text, JsonObject().Text("log", (*log)->name()).Raw("keeping", KeepingJson(keeping)));
  co_return kDone;
}

Task<int> RunArchiveCommand(Shell& shell, ArchiveArguments arguments) {
  Status fine = CheckArchiveArguments(arguments);
  if (!fine.ok()) co_return Fail(fine);
  std::string action = arguments.action;
  if (action == "list") co_return co_await ShowTables(shell, arguments.store);
  if (action == "purge") co_return co_await Purge(shell, std::move(arguments));
  bool reads = action == "status" || action == "files" || action == "verify";
  Shell::Access access = reads ? Shell::Access::kRead : Shell::Access::kWrite;
  StatusOr<SharedLog*> log = co_await shell.OpenLog(access);
  if (!log.ok()) co_return Fail(log.status());
  if (action == "on") co_return co_await TurnOn(shell, *log, std::move(arguments));
  if (action == "off") co_return co_await TurnOff(shell, *log, std::move(arguments));
  if (action == "skip") co_return co_await Skip(shell, *log);
  if (action == "status") co_return co_await ShowArchive(shell, *log);
  if (action == "files") co_return co_await ShowFiles(shell, *log);
  if (action == "verify") co_return co_await VerifyArchive(shell, *log, arguments.from);
  if (action == "repair") fine = co_await RepairArchive(shell, *log, arguments.accept_gaps);
  if (!fine.ok()) co_return FailInStore(fine);
  StatusOr<Lsn> tail = co_await ArchiveNow(*log);
  if (!tail.ok()) co_return FailInStore(tail.status());
  shell.Answer(std::to_string(tail->value()), JsonObject().Number("archived", tail->value()));
  co_return kDone;
}

Task<int> KeepDirectory(Shell& shell) {
  if (shell.on_cluster()) {
    co_return Fail(absl::InvalidArgumentError(
        "'vlog keep' is for --dir; a cluster's nodes apply retention and archive by themselves"));
  }
  StatusOr<virtuallog::LogStore*> store = co_await shell.OpenStore(Shell::Access::kWrite);
  if (!store.ok()) co_return Fail(store.status());
  Status kept = co_await static_cast<embedded::Directory*>(*store)->KeepAll();
  co_return kept.ok() ? kDone : FailInStore(kept);
}

}  // namespace vlog::cli

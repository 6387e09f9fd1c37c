// The requests that change retention and archives.
#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "keep/keepers.h"

namespace vlog::keep {
namespace {

using virtuallog::Chain;
using virtuallog::Keeping;
using virtuallog::KeepReply;
using virtuallog::KeepRequest;
using virtuallog::SharedLog;
using What = KeepRequest::What;

constexpr Duration kShortestSpan = std::chrono::seconds(1);
constexpr uint64_t kMostLimitBytes = uint64_t{1} << 62;

Status NotArchived(const std::string& log) {
  return absl::InvalidArgumentError("the log '" + log +
                                    "' has no archive; 'vlog archive on STORE' starts one");
}

Status CheckValues(const KeepRequest& request) {
  const virtuallog::Retention& retention = request.retention;
  const virtuallog::ArchiveOptions& archive = request.archive;
  if (retention.keep_for != Duration(0) && retention.keep_for < kShortestSpan) {
    return absl::InvalidArgumentError("records are kept for at least 1s");
  }
  if (archive.every < kShortestSpan) {
    return absl::InvalidArgumentError("the time between uploads is at least 1s");
  }
  if (archive.local_for < Duration(0) || archive.history < Duration(0)) {
    return absl::InvalidArgumentError("a duration cannot be negative");
  }
  if (std::max(retention.keep_bytes, archive.local_bytes) > kMostLimitBytes) {
    return absl::InvalidArgumentError("the limit in bytes is too large");
  }
  return absl::OkStatus();
}

// kArchiveOff, kArchiveSoon and kSkip.
Status ChangeArchive(const KeepRequest& request, const Chain& chain, Keeping& keeping) {
  if (!keeping.archive) {
    return request.what == What::kArchiveOff ? absl::OkStatus() : NotArchived(request.log);
  }
  if (request.what == What::kSkip) {
    keeping.evicted = std::max(keeping.evicted, keeping.floor);
  } else if (request.what == What::kArchiveSoon) {
    Lsn tail = request.from.value_or(Lsn());
    if (!keeping.Unsaved(tail, chain.ended())) return absl::OkStatus();
    keeping.archive->due = std::max(keeping.archive->due.value_or(tail), tail);
    keeping.fault = {};
  } else if (keeping.floor < keeping.evicted && !request.force) {
    return absl::InvalidArgumentError(
        absl::StrCat("the records [", keeping.floor.value(), ", ", keeping.evicted.value(),
                     ") are only in the store, and the log would lose them; --discard trims them"));
  } else {
    keeping.floor = keeping.evicted = std::max(keeping.floor, keeping.evicted);
    keeping.archive.reset();
    keeping.fault = {};
  }
  return absl::OkStatus();
}

std::string RestoreReason(const KeepRequest& request) { return "restored from " + request.table; }

}  // namespace

Task<StatusOr<KeepReply>> Keepers::Serve(KeepRequest request) {
  What what = request.what;
  bool changes = what == What::kSetRetention || what == What::kSetArchive ||
                 what == What::kArchiveOff || what == What::kArchiveSoon || what == What::kSkip;
  bool of_store = what == What::kListTables || what == What::kPurge || what == What::kProbe;
  if (context_.options.read_only && (changes || what == What::kRestore)) {
    co_return absl::InvalidArgumentError("the directory is open only for reading");
  }
  if (what == What::kRestore) co_return co_await Restore(std::move(request));
  if (what == What::kProbe && request.table.empty()) co_return KeepReply();
  StatusOr<Log> log = Log();
  if (!of_store) log = co_await context_.options.open(request.log, request.born);
  VLOG_CO_RETURN_IF_ERROR(log);
  Status done;
  if (changes) done = co_await Change(*log, request);
  if (what == What::kPurge) done = co_await CheckUnused(request);
  VLOG_CO_RETURN_IF_ERROR(done);
  if (changes) co_return KeepReply();
  if (!of_store) {
    const virtuallog::Archive* known = (*log)->known_chain()->archive();
    bool reads = what == What::kRead || what == What::kExplain;
    if (!reads || known == nullptr || std::optional(known->end) <= request.from) {
      done = (co_await (*log)->ReadChain()).status();
      VLOG_CO_RETURN_IF_ERROR(done);
    }
    if ((*log)->known_chain()->archive() == nullptr) {
      co_return reads ? absl::OutOfRangeError("the archive is off") : NotArchived(request.log);
    }
  }
  StatusOr<Archiver*> archiver = context_.archiver();
  // Another node may have the driver.
  if (!archiver.ok() && context_.options.live) {
    co_return absl::UnavailableError(Message(archiver.status()));
  }
  VLOG_CO_RETURN_IF_ERROR(archiver);
  co_return co_await (*archiver)->Serve(log->get(), std::move(request));
}

Task<Status> Keepers::Change(Log log, KeepRequest request) {
  Status done = CheckValues(request);
  if (done.ok()) done = (co_await log->ReadChain()).status();
  VLOG_CO_RETURN_IF_ERROR(done);
  if (request.what == What::kSetRetention) {
    done = co_await SetRetention(log, std::move(request));
  } else if (request.what == What::kSetArchive) {
    done = co_await SetArchive(log, std::move(request));
  } else {
    if (request.what == What::kArchiveSoon) {
      StatusOr<Lsn> tail = co_await log->CheckTail();
      VLOG_CO_RETURN_IF_ERROR(tail);
      request.from = std::min(request.from.value_or(*tail), *tail);
    }
    SharedLog::KeepingChange change = [&request](const Chain& chain, Keeping& keeping) {
      return ChangeArchive(request, chain, keeping);
    };
    done = co_await log->ChangeKeeping(std::move(change));
  }
  if (log->known_chain()->keeping() != nullptr) Keep(log->name());
  co_return done;
}

Task<Status> Keepers::CheckNodes(KeepRequest request) {
  Status known = co_await metastore_.CheckProtocol(kKeepsLogs);
  if (!known.ok() || !context_.options.probe) co_return known;
  request.what = What::kProbe;
  StatusOr<KeepReply> probed = co_await context_.options.probe(request);
  VLOG_CO_RETURN_IF_ERROR(probed);
  if (probed->notes.empty() || request.force) co_return absl::OkStatus();
  co_return absl::InvalidArgumentError(
      "older clients could neither read nor append to this log any more, and these are "
      "connected: " +
      absl::StrJoin(probed->notes, ", ") + ". Upgrade them, or add --force");
}

Task<Status> Keepers::SetRetention(Log log, KeepRequest request) {
  Status may;
  request.table.clear();
  if (request.retention.any()) may = co_await CheckMayExpire(log.get());
  bool first = request.retention.any() && log->known_chain()->keeping() == nullptr;
  if (may.ok() && first) may = co_await CheckNodes(request);
  VLOG_CO_RETURN_IF_ERROR(may);
  SharedLog::KeepingChange change = [&](const Chain&, Keeping& keeping) {
    if (keeping == Keeping() && request.retention.any()) keeping.keeper = context_.options.self;
    if (keeping.retention != request.retention) keeping.fault = {};
    // For --local-bytes alone, evicted records were not counted.
    if (keeping.retention.keep_bytes == 0 && request.retention.keep_bytes > 0) keeping.sizes = {};
    keeping.retention = request.retention;
    if (keeping.byte_limit() == 0) keeping.sizes = {};
    return absl::OkStatus();
  };
  co_return co_await log->ChangeKeeping(std::move(change));
}

Task<Status> Keepers::SetArchive(Log log, KeepRequest request) {
  Status done;
  if (log->known_chain()->archive() == nullptr) done = co_await StartArchive(log, request);
  VLOG_CO_RETURN_IF_ERROR(done);
  SharedLog::KeepingChange change = [&request](const Chain&, Keeping& keeping) {
    if (!keeping.archive) return NotArchived(request.log);
    if (keeping.archive->options.store != request.archive.store) {
      return absl::InvalidArgumentError("the log '" + request.log + "' is archived in the store '" +
                                        keeping.archive->options.store + "', and has only one");
    }
    keeping.archive->options = request.archive;
    if (keeping.byte_limit() == 0) keeping.sizes = {};
    return absl::OkStatus();
  };
  co_return co_await log->ChangeKeeping(std::move(change));
}

Task<Status> Keepers::StartArchive(Log log, KeepRequest request) {
  StatusOr<Archiver*> archiver = context_.archiver();
  VLOG_CO_RETURN_IF_ERROR(archiver);
  StatusOr<Lsn> first = co_await log->TrimPoint();
  VLOG_CO_RETURN_IF_ERROR(first);
  StatusOr<Lsn> tail = co_await log->CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  Keeping start;
  start.floor = *first;
  start.floor_tail = *first == Lsn() ? Lsn() : *tail;
  StatusOr<virtuallog::Archive> archive =
      co_await (*archiver)->CreateTable(log.get(), request.archive, start);
  VLOG_CO_RETURN_IF_ERROR(archive);
  request.table = archive->table;
  request.force = request.force || log->known_chain()->keeping() != nullptr;
  Status done = co_await CheckNodes(request);
  SharedLog::KeepingChange change = [&](const Chain& chain, Keeping& keeping) {
    if (keeping.archive) return absl::OkStatus();
    if (keeping == Keeping()) keeping.keeper = context_.options.self;
    keeping.archive = *archive;
    // A trim since then becomes a gap at the start of the table.
    keeping.floor = keeping.evicted = std::max({start.floor, keeping.floor, chain.first_lsn()});
    keeping.floor_tail = std::max(start.floor_tail, keeping.floor);
    keeping.floor_at = WallTime();
    return absl::OkStatus();
  };
  bool proposed = done.ok();
  if (proposed) done = co_await log->ChangeKeeping(std::move(change));
  const virtuallog::Archive* now = log->known_chain()->archive();
  // After an error of the metastore the chain may still come to name the table.
  if (!proposed || (done.ok() && now != nullptr && now->table != request.table)) {
    request.what = What::kPurge;
    StatusOr<KeepReply> purged;
    do {
      purged = co_await (*archiver)->Serve(nullptr, request);
    } while (purged.ok() && !purged->done);
  }
  co_return done;
}

Task<Status> Keepers::CheckUnused(KeepRequest request) {
  std::string name = virtuallog::LogOfTable(request.table);
  if (name.empty()) co_return absl::OkStatus();  // the archiver refuses the name
  StatusOr<Log> log = co_await context_.options.open(name, std::nullopt);
  Status read = log.status();
  if (log.ok()) read = (co_await (*log)->ReadChain()).status();
  if (absl::IsNotFound(read)) co_return absl::OkStatus();
  VLOG_CO_RETURN_IF_ERROR(read);
  const virtuallog::Archive* archive = (*log)->known_chain()->archive();
  if (archive == nullptr || archive->table != request.table) co_return absl::OkStatus();
  co_return absl::InvalidArgumentError("the log '" + name + "' uses the table " + request.table +
                                       "; delete the log or turn its archive off first");
}

Task<StatusOr<KeepReply>> Keepers::Restore(KeepRequest request) {
  Status may = metastore::CheckLogName(request.log);
  VLOG_CO_RETURN_IF_ERROR(may);
  StatusOr<Log> log = co_await context_.options.open(request.log, std::nullopt);
  may = log.status();
  if (log.ok()) may = (co_await (*log)->ReadChain()).status();
  if (may.ok()) {
    // The answer to the last step may have been lost.
    virtuallog::Segment first = (*log)->known_chain()->segments().front();
    StatusOr<Lsn> tail = co_await (*log)->CheckTail();
    // A first segment that is a marker has the reason of the seal.
    bool restored = first.made.reason == RestoreReason(request) ||
                    (first.is_marker() && (*log)->known_chain()->archive() != nullptr);
    bool same = restored && request.until == first.base;
    if (same && request.from && tail.ok() && *tail == first.base) co_return KeepReply();
    co_return absl::AlreadyExistsError("there is a log '" + request.log + "' already");
  }
  if (!absl::IsNotFound(may)) co_return may;
  StatusOr<Archiver*> archiver = context_.archiver();
  VLOG_CO_RETURN_IF_ERROR(archiver);
  StatusOr<Restored> restored = co_await (*archiver)->Restore(request);
  VLOG_CO_RETURN_IF_ERROR(restored);
  KeepReply reply = restored->reply;
  if (!reply.done) co_return reply;
  Status created = co_await CreateRestored(std::move(request), *std::move(restored));
  VLOG_CO_RETURN_IF_ERROR(created);
  co_return reply;
}

Task<Status> Keepers::CreateRestored(KeepRequest request, Restored restored) {
  virtuallog::OpenOptions options;
  options.who = request.who;
  options.create_origin = std::move(restored.origin);
  options.create_origin.reason = RestoreReason(request);
  options.create_origin.keeping.keeper = context_.options.self;
  request.table = options.create_origin.keeping.archive->table;
  request.force = true;  // no client has this log open
  Status done = co_await CheckNodes(request);
  VLOG_CO_RETURN_IF_ERROR(done);
  StatusOr<std::unique_ptr<SharedLog>> log = absl::InvalidArgumentError("no loglet type");
  for (const loglets::Policy* policy :
       {&std::as_const(restored.policy), &context_.options.new_logs}) {
    if (!absl::IsInvalidArgument(log.status()) || policy->kind.empty()) continue;
    options.create_with_kind = policy->kind;
    options.create_policy = *policy;
    log =
        co_await SharedLog::Open(context_.env, metastore_, context_.factory, request.log, options);
  }
  VLOG_CO_RETURN_IF_ERROR(log);
  const virtuallog::Archive* archive = (*log)->known_chain()->archive();
  if (archive == nullptr || archive->table != request.table) {
    done = absl::AlreadyExistsError("a log '" + request.log + "' was created during the restore");
  }
  co_await (*log)->Close();
  Keep(request.log);
  co_return done;
}

}  // namespace vlog::keep

// The calls of a log for retention and its archive.
#include <algorithm>

#include "async/cancellation.h"
#include "base/effect_gate.h"
#include "metastore/metastore.h"
#include "virtuallog/restored_quorum.h"
#include "virtuallog/seal_guard.h"
#include "virtuallog/settings.h"
#include "virtuallog/shared_log.h"

namespace vlog::virtuallog {
namespace {

// A change of the chain would make a swap in progress repeat its write, so it waits this long.
constexpr Duration kYieldToSwap = std::chrono::milliseconds(50);
constexpr Duration kAskAgain = std::chrono::seconds(10);
constexpr size_t kTableIdDigits = 16;

}  // namespace

std::shared_ptr<KeepRequest> RequestToSet(Retention retention, bool force) {
  auto request = std::make_shared<KeepRequest>();
  request->what = KeepRequest::What::kSetRetention;
  request->retention = retention;
  request->force = force;
  return request;
}

std::shared_ptr<KeepRequest> RequestToSet(ArchiveOptions options, bool force) {
  auto request = std::make_shared<KeepRequest>();
  request->what = KeepRequest::What::kSetArchive;
  request->archive = std::move(options);
  request->force = force;
  return request;
}

std::string LogOfTable(const std::string& table) {
  size_t dash = table.rfind('-');
  bool has_id = dash != std::string::npos && table.size() - dash - 1 == kTableIdDigits &&
                table.find_first_not_of("0123456789abcdef", dash + 1) == std::string::npos;
  return has_id && metastore::CheckLogName(table.substr(0, dash)).ok() ? table.substr(0, dash) : "";
}

Task<Status> SharedLog::SetRetention(Retention retention, bool force) {
  return ChangeSettings(RequestToSet(retention, force));
}

Task<Status> SharedLog::SetArchive(ArchiveOptions options, bool force) {
  return ChangeSettings(RequestToSet(std::move(options), force));
}

Task<Status> SharedLog::ChangeSettings(std::shared_ptr<KeepRequest> request) {
  VLOG_CO_CANCELLABLE(async::DetachChange(&tasks(), [&](SharedGate gate) {
    request->condition.gate = std::move(gate);
    return ChangeSettings(request);
  }));
  const StatusOr<KeepReply> reply = co_await AskToSet(&context_, request);
  VLOG_CO_RETURN_IF_ERROR(reply);
  const Status seen = co_await context_.Refresh();
  if (!env::IsTransient(seen)) co_return seen;
  request->condition.repeated = true;
  co_return absl::UnknownError("the setting was changed, but " + Message(seen));
}

Task<StatusOr<KeepReply>> SharedLog::AskKeeper(KeepRequest request) {
  const bool turns_off =
      request.what == KeepRequest::What::kArchiveOff || request.what == KeepRequest::What::kRecall;
  if (!turns_off) return context_.AskKeeper(std::move(request));
  return AskToSet(&context_, std::make_shared<KeepRequest>(std::move(request)));
}

Task<StatusOr<Lsn>> SharedLog::LsnAt(WallTime time) {
  VLOG_CO_CANCELLABLE(async::Detach(&tasks(), LsnAt(time)));
  StatusOr<Lsn> first = co_await TrimPoint();
  VLOG_CO_RETURN_IF_ERROR(first);
  Status fresh = co_await context_.Look();
  VLOG_CO_RETURN_IF_ERROR(fresh);
  std::shared_ptr<const Chain> chain = context_.chain();
  const Keeping* keeping = chain->keeping();
  Lsn at = keeping == nullptr ? Lsn() : keeping->times.Before(time.unix_millis);
  if (at != Lsn()) co_return std::max(*first, at);
  for (const Segment& segment : chain->segments()) {
    if (segment.made_at >= time) break;
    at = segment.base;
  }
  co_return std::max(*first, at);
}

Task<StatusOr<Lsn>> SharedLog::ArchiveNow() { return ArchiveNow(nullptr); }

Task<StatusOr<Lsn>> SharedLog::ArchiveNow(std::function<void(Lsn archived, Lsn tail)> progress) {
  return ArchiveNow(std::move(progress), nullptr);
}

Task<StatusOr<Lsn>> SharedLog::ArchiveNow(std::function<void(Lsn, Lsn)> progress, SharedGate gate) {
  auto apart = [&](SharedGate own) { return ArchiveNow(std::move(progress), std::move(own)); };
  VLOG_CO_CANCELLABLE(async::DetachChange(&tasks(), apart, gate));
  StatusOr<Lsn> tail = co_await CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  const Status wanted = PassGate(gate);
  VLOG_CO_RETURN_IF_ERROR(wanted);
  KeepRequest request;
  request.condition.gate = gate;
  request.what = KeepRequest::What::kArchiveSoon;
  request.from = *tail;
  StatusOr<KeepReply> reply = co_await AskKeeper(request);
  VLOG_CO_RETURN_IF_ERROR(reply);
  Status news = co_await context_.Refresh();
  std::shared_ptr<const Chain> asked = context_.chain();
  for (;;) {
    if (deleted()) co_return context_.Deleted();
    if (news.ok()) news = PassGate(gate);
    VLOG_CO_RETURN_IF_ERROR(news);
    std::shared_ptr<const Chain> chain = context_.chain();
    const Archive* archive = chain->archive();
    if (archive == nullptr || asked->archive() == nullptr) {
      co_return absl::UnavailableError("the archive was turned off during the operation");
    }
    bool saved = archive->end >= *tail && archive->saved_floor >= asked->keeping()->floor &&
                 (archive->saved_seal || !asked->ended());
    if (saved) break;
    const KeeperFault& fault = chain->keeping()->fault;
    if (fault.everywhere && fault.error.starts_with(kArchiveFault)) {
      co_return absl::UnavailableError(fault.error);
    }
    if (progress) progress(archive->end, *tail);
    news = co_await context_.AwaitChange(context_.version(), env().scheduler().Now() + kAskAgain);
    if (absl::IsDeadlineExceeded(news)) news = co_await context_.Refresh();
  }
  request.what = KeepRequest::What::kDescribe;
  request.force = true;
  reply = co_await AskKeeper(request);
  VLOG_CO_RETURN_IF_ERROR(reply);
  co_return tail;
}

// Returns the successor, which others who find the seal propose too.
Task<StatusOr<Proposal>> SharedLog::SealEmpty(Segment last) {
  Proposal next = last.made;
  next.id = ProposalId(env().RandomId());
  if (last.is_marker()) co_return next;
  StatusOr<loglets::LogletKind*> kind = context_.factory().KindOf(next);
  VLOG_CO_RETURN_IF_ERROR(kind);
  loglets::ProposeRequest request{{}, context_.chain()->policy(), next.kind, next.params};
  StatusOr<std::string> params = co_await (*kind)->ProposeParams(std::move(request));
  VLOG_CO_RETURN_IF_ERROR(params);
  next = {next.id, next.kind, *params, "the archive was turned off", env().ProcessName()};
  AwaitQuorum(AwaitedQuorum(last.made, (*kind)->NeedsOf(last.made.params)),
              context_.chain()->policy(), (*kind)->NeedsOf(next.params), &next);
  LogletId id{name(), SegmentIndex(last.index.value() + 1), next.id};
  Status prepared = co_await (*kind)->Prepare(std::move(id), next.params);
  if (prepared.ok()) prepared = co_await CheckSealCanFinish(&context_, last);
  VLOG_CO_RETURN_IF_ERROR(prepared);
  StatusOr<std::shared_ptr<loglets::Loglet>> loglet = co_await context_.Open(last);
  VLOG_CO_RETURN_IF_ERROR(loglet);
  StatusOr<loglets::Sealed> sealed = co_await (*loglet)->Seal(EncodeProposal(next));
  VLOG_CO_RETURN_IF_ERROR(sealed);
  if (sealed->tail == Offset() && sealed->proposal == EncodeProposal(next)) co_return next;
  (void)co_await Help(last.index);
  co_return absl::AbortedError(
      "the log's first segment changed during the recall from the archive, which copies evicted "
      "records back");
}

Task<Status> SharedLog::ReplaceFirst(Segment first, Segment copy, Lsn end, Condition condition) {
  const Status wanted = CheckSetting(*context_.chain(), condition);
  VLOG_CO_RETURN_IF_ERROR(wanted);
  StatusOr<Proposal> successor = Proposal();
  const bool seals = context_.chain()->last().index == first.index;
  if (seals) successor = co_await SealEmpty(first);
  VLOG_CO_RETURN_IF_ERROR(successor);
  Status written;
  do {
    written = co_await context_.Refresh();
    VLOG_CO_RETURN_IF_ERROR(written);
    const Segment* now = context_.chain()->Find(first);
    if (now == nullptr)
      co_return absl::AbortedError(
          "the log's first segment changed during the recall from the archive, which copies "
          "evicted records back");
    first = *now;
    written = CheckSetting(*context_.chain(), condition);
    if (!written.ok() && seals && !first.is_marker()) (void)co_await Help(first.index);
    VLOG_CO_RETURN_IF_ERROR(written);
    StatusOr<Chain> next = context_.chain()->Recall(copy, end, *successor);
    VLOG_CO_RETURN_IF_ERROR(next);
    if (condition.call != ProposalId()) next = (*std::move(next)).WithChange(condition.call);
    written = co_await context_.CompareAndSet(context_.version(), *std::move(next));
  } while (absl::IsAborted(written));
  // What fails here is freed when the copy is trimmed.
  if (written.ok() && end > first.base) (void)co_await TrimSegmentOnce(first, end);
  co_return written;
}

Task<Status> SharedLog::ChangeKeeping(KeepingChange change) {
  return ChangeKeepingOnce(std::move(change), Condition());
}

Task<Status> SharedLog::ChangeKeepingOnce(KeepingChange change, Condition condition) {
  const Instant began = env().scheduler().Now();
  Status fresh = co_await context_.Refresh();
  for (bool proposed = false;;) {
    if (deleted()) co_return context_.Deleted();
    VLOG_CO_RETURN_IF_ERROR(fresh);
    std::shared_ptr<const Chain> chain = context_.chain();
    Version version = context_.version();
    if (condition.version && chain->Remembers(condition.call)) co_return absl::OkStatus();
    if (const Status outdated = CheckSetting(*chain, condition); !outdated.ok()) {
      // A chain that has forgotten that change may have forgotten this call too.
      const bool doubts = proposed && !chain->Remembers(ProposalId(condition.version.value_or(0)));
      co_return doubts ? WithCauses(absl::UnknownError(Message(outdated)), kCauseOutdated)
                       : outdated;
    }
    const Instant yield_until = began + context_.round_trip().Operation(kYieldToSwap);
    if (const Instant now = env().scheduler().Now(); chain->intent() && now < yield_until) {
      fresh = co_await context_.AwaitChange(version, RoundTrip::NextLook(yield_until, now));
      if (absl::IsDeadlineExceeded(fresh)) fresh = absl::OkStatus();
      continue;
    }
    const Keeping before = chain->keeping() == nullptr ? Keeping() : *chain->keeping();
    Keeping keeping = before;
    Status changed = change(*chain, keeping);
    const bool is_setting = condition.call != ProposalId();
    if (!changed.ok() || (keeping == before && !is_setting && !condition.repeated))
      co_return changed;
    StatusOr<Chain> next = chain->WithKeeping(std::move(keeping));
    VLOG_CO_RETURN_IF_ERROR(next);
    if (is_setting) next = (*std::move(next)).WithChange(condition.call);
    proposed = true;
    Status written = co_await context_.CompareAndSet(version, *std::move(next), condition.gate);
    if (!absl::IsAborted(written)) co_return written;
    if (context_.version() == version) fresh = co_await context_.Refresh();
  }
}

std::unique_ptr<Reader> SharedLog::NewLogletReader(Lsn from) {
  return std::make_unique<Reader>(context_, reconfigurer_, from, /*loglets_only=*/true);
}

}  // namespace vlog::virtuallog

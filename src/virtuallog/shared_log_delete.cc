// How a log is deleted.
#include <algorithm>

#include "base/effect_gate.h"
#include "base/user_text.h"
#include "virtuallog/consumer_log.h"
#include "virtuallog/shared_log.h"

namespace vlog::virtuallog {
namespace {

// The holder of a lease whose log is being deleted. The IDs of real holders are random.
constexpr uint64_t kDeletionHolder = 1;
constexpr Duration kFenceTimeout = std::chrono::seconds(5);

// Refuses the log of a lease that is held. Otherwise it takes the lease, so that no process
// acquires it between this check and the seal.
Task<Status> FenceLease(SharedLog* log, const DeleteOrder* order, bool* begun) {
  if (order->force || !log->name().ends_with(kLeaseSuffix)) co_return absl::OkStatus();
  if (order->unsealed) {
    co_return absl::FailedPreconditionError(
        "nothing was deleted, because a lease whose log is lost may still be held; stop its "
        "holder, and force the deletion");
  }
  const uint64_t lock_id = order->lock_id;
  const StatusOr<LastState> last = co_await ReadLastState(*log);
  if (!last.ok()) {
    co_return Annotate(
        env::IsTransient(last.status()) ? absl::UnavailableError(last.status().message())
                                        : last.status(),
        "nothing was deleted, because the lease cannot be read; try again, or force the deletion");
  }
  if (!last->state && last->tail > Lsn()) co_return absl::OkStatus();
  ConsumerState state = last->state.value_or(ConsumerState());
  const WallTime now = log->env().WallNow();
  const Status held = absl::FailedPreconditionError(
      "nothing was deleted, because a process holds the lease '" + log->name() +
      "'; stop the holder, or force the deletion, after which two processes may hold the lease");
  if (state.holder_id > kDeletionHolder && !IsSilent(state, now, lock_id)) co_return held;
  state = {.holder_id = kDeletionHolder,
           .holder = "an unfinished deletion of its log",
           .lock_id = lock_id,
           .lease = std::chrono::hours(1),
           .written = now};
  std::vector<std::string> record(1, EncodeState(state));
  const Instant deadline = log->env().scheduler().Now() + log->round_trip().Nested(kFenceTimeout);
  const StatusOr<Lsn> written = co_await log->AppendAt(last->tail, std::move(record), deadline);
  if (TailOfConflict(written.status())) co_return held;
  *begun = written.ok() || absl::IsUnknown(written.status());
  // No process can acquire a lease whose log refuses appends.
  co_return env::IsTransient(written.status()) ? written.status() : absl::OkStatus();
}

}  // namespace

Task<Status> SharedLog::Delete(env::Env& env, metastore::Metastore& metastore,
                               loglets::LogletFactory& factory, std::string log,
                               DeleteOrder order) {
  std::unique_ptr<SharedLog> shared(
      new SharedLog(env, metastore, factory, std::move(log), /*read_only=*/false));
  bool begun = false;
  Status deleted = co_await shared->DeleteThis(std::move(order), &begun);
  co_await shared->Close();
  if (deleted.ok() || !begun) co_return deleted;
  // Whoever finds one replica sealed completes the seal.
  co_return absl::UnknownError("the log may be sealed or deleted, now or later: " +
                               Message(deleted));
}

Task<Status> SharedLog::Delete(env::Env& env, metastore::Metastore& metastore,
                               loglets::LogletFactory& factory, std::string log) {
  return Delete(env, metastore, factory, std::move(log), DeleteOrder());
}

// Sealed, so that nothing is acknowledged any more; then out of the chain; then off the disks. A
// repeat goes on where an earlier attempt was interrupted.
Task<Status> SharedLog::DeleteThis(DeleteOrder order, bool* begun) {
  Status fits = CheckLength("the reason", order.reason, kMostReasonBytes);
  VLOG_CO_RETURN_IF_ERROR(fits);
  Status fresh = co_await context_.Refresh();
  if (context_.buried()) co_return co_await context_.DropDead();
  const bool gone = fresh.ok() ? context_.chain()->born() != order.born : absl::IsNotFound(fresh);
  if (order.born && gone) co_return absl::OkStatus();
  VLOG_CO_RETURN_IF_ERROR(fresh);
  if (order.is_wanted && !order.is_wanted()) co_return absl::CancelledError("nothing was deleted");
  // Once it is sealed it is too late to leave it as it was.
  Status known = PassGate(order.gate);
  VLOG_CO_RETURN_IF_ERROR(known);
  known = co_await FenceLease(this, &order, begun);
  VLOG_CO_RETURN_IF_ERROR(known);
  Proposal why;
  why.id = ProposalId(context_.env().RandomId());
  why.kind = kMarkerKind;
  why.reason = order.reason;
  why.who = order.who.empty() ? context_.env().ProcessName() : order.who;
  while (!context_.deleted()) {
    std::shared_ptr<const Chain> chain = context_.chain();
    Version version = context_.version();
    if (!order.unsealed) {
      // Whoever finds it sealed before the chain is written ends the log.
      Status sealed = co_await SealForGood(chain->last(), EncodeProposal(why), begun);
      VLOG_CO_RETURN_IF_ERROR(sealed);
    }
    if (context_.version() != version) continue;
    Chain next = chain->Delete(why, context_.env().WallNow());
    Status written = co_await context_.CompareAndSet(version, std::move(next));
    *begun = *begun || written.ok() || absl::IsUnknown(written);
    if (!written.ok() && !absl::IsAborted(written)) co_return written;
    fresh = co_await context_.Refresh();
    if (!fresh.ok() && !context_.deleted()) co_return fresh;
  }
  co_return co_await context_.DropDead();
}

// OK: it takes no more appends, or the chain has passed it.
Task<Status> SharedLog::SealForGood(Segment last, std::string proposal, bool* begun) {
  if (last.is_marker()) co_return absl::OkStatus();
  StatusOr<std::shared_ptr<loglets::Loglet>> opened = co_await context_.Open(last);
  VLOG_CO_RETURN_IF_ERROR(opened);
  std::shared_ptr<loglets::Loglet> loglet = *opened;
  *begun = true;
  StatusOr<loglets::Sealed> sealed = co_await loglet->Seal(std::move(proposal));
  if (!absl::IsFailedPrecondition(sealed.status())) co_return sealed.status();
  Status fresh = co_await context_.Refresh();
  if (context_.deleted() || context_.chain()->last().index > last.index) co_return absl::OkStatus();
  VLOG_CO_RETURN_IF_ERROR(fresh);
  co_return absl::UnavailableError(
      "the log's last segment no longer exists, but the chain still lists it; try again");
}

}  // namespace vlog::virtuallog

// Reconfigurations that nobody planned: after a seal, and after a failure.
#include "base/rare.h"
#include "base/send_window.h"
#include "virtuallog/acts.h"
#include "virtuallog/monitor_core.h"
#include "virtuallog/reconfigurer.h"
#include "virtuallog/swap_guard.h"

namespace vlog::virtuallog {
namespace {

constexpr int64_t kGraceMillis = 20;
// Before that, where a plan stands: its owner is most likely at work, and two who write the chain
// outbid each other.
constexpr Duration kOwnersTime = std::chrono::milliseconds(20);
constexpr Duration kAttemptTime = std::chrono::milliseconds(500);

Task<void> RunAttempt(LogContext* context, Task<Status> attempt,
                      std::shared_ptr<std::optional<Status>> outcome) {
  *outcome = co_await std::move(attempt);
  context->news().NotifyAll();
}

// The result of the attempt, or OK as soon as the segment has a successor. Another process may add
// that long before the attempt ends.
Task<Status> UntilPassed(LogContext* context, SegmentIndex sealed_segment, Task<Status> attempt) {
  const auto outcome = std::make_shared<std::optional<Status>>();
  context->WatchSoon();
  context->tasks().Spawn(RunAttempt(context, std::move(attempt), outcome));
  while (context->chain()->last().index <= sealed_segment) {
    if (*outcome) co_return **outcome;
    if (context->closing()) co_return absl::CancelledError("the log is closing");
    const Status woken = co_await context->news().Wait();
    VLOG_CO_RETURN_IF_ERROR(woken);
  }
  co_return absl::OkStatus();
}

}  // namespace

Task<Status> Reconfigurer::HelpUntil(SegmentIndex sealed_segment, Instant deadline) {
  std::shared_ptr<Stuck> stuck = stuck_;
  if (stuck != nullptr && stuck->segment != sealed_segment) stuck = nullptr;
  // A caller that finds the attempt taken waits once more, for its outcome.
  for (int waits = 0; stuck != nullptr; ++waits) {
    if (context_.chain()->last().index > sealed_segment) co_return absl::OkStatus();
    if (!stuck->trying && Now() >= stuck->retry_at) break;
    if (waits == 2 || Now() >= deadline) co_return stuck->why;
    const Instant until = stuck->trying ? Now() + kAttemptTime : stuck->retry_at;
    Status changed = co_await context_.AwaitChange(context_.version(), std::min(until, deadline));
    if (absl::IsCancelled(changed)) co_return changed;
    if (changed.ok()) stuck->retry_at = Now();
  }
  if (stuck != nullptr) stuck->trying = true;
  Status helped = co_await HelpOnce(sealed_segment);
  if (stuck != nullptr) stuck->trying = false;
  if (!env::IsRetryable(helped)) co_return helped;
  if (stuck_ == nullptr || stuck_->segment < sealed_segment)
    stuck = stuck_ = std::make_shared<Stuck>(Stuck{sealed_segment, context_.NewRetry()});
  if (stuck != nullptr) {
    stuck->why = helped;
    stuck->retry_at = stuck->retry.NextAttempt();
  }
  co_return helped;
}

Task<Status> Reconfigurer::HelpOnce(SegmentIndex sealed_segment) {
  // What is known to be passed needs no metastore, which may be away.
  if (context_.chain()->last().index > sealed_segment) co_return absl::OkStatus();
  // Nobody waits for a read: one that meets the chain half written pauses, a watch is told at once.
  if (!context_.watching() || !context_.chain()->intent()) context_.RefreshSoon();
  int64_t grace = 1 + static_cast<int64_t>(context_.env().RandomBelow(kGraceMillis));
  const Instant began = Now();
  for (;;) {
    const RoundTrip trip = context_.round_trip();
    const Instant until = began + trip.Needed().Write(std::chrono::milliseconds(grace)) +
                          (context_.chain()->intent() ? trip.Handover(kOwnersTime) : Duration(0));
    if (Now() >= until) break;
    const Status changed =
        co_await context_.AwaitChange(context_.version(), RoundTrip::NextLook(until, Now()));
    if (context_.chain()->last().index > sealed_segment) co_return absl::OkStatus();
    if (!changed.ok() && !absl::IsDeadlineExceeded(changed)) co_return changed;
  }
  const uint64_t ticket =
      co_await context_.budget().recoveries->Enter(context_.log(), loglets::LogBudget::kAwaited);
  Status helped;
  if (context_.closing()) helped = absl::CancelledError("the log is closing");
  if (helped.ok() && context_.chain()->last().index <= sealed_segment)
    helped = co_await HelpNow(sealed_segment);
  context_.budget().recoveries->Leave(ticket);
  co_return helped;
}

Task<Status> Reconfigurer::HelpNow(SegmentIndex sealed_segment) {
  Status fresh = co_await context_.Refresh();
  VLOG_CO_RETURN_IF_ERROR(fresh);
  if (context_.chain()->last().index > sealed_segment) co_return absl::OkStatus();
  if (context_.read_only())
    co_return absl::UnavailableError(
        "the log is open read-only and its last segment is sealed; waiting for the writing process "
        "to start the next segment");
  for (;;) {
    Segment last = context_.chain()->last();
    if (last.index > sealed_segment) co_return absl::OkStatus();
    if (Acts* acts = context_.ActsToFollow())
      co_return co_await UntilPassed(&context_, sealed_segment, AskForHelp(acts, sealed_segment));
    Task<Status> finish = Finish(last, std::string());
    Status finished = co_await UntilPassed(&context_, sealed_segment, std::move(finish));
    // Superseded is as good if the chain has moved on; else another intent came: follow that one.
    if (!finished.ok() && !absl::IsAborted(finished)) co_return finished;
    if (context_.chain()->last().index > sealed_segment) co_return absl::OkStatus();
    fresh = co_await context_.Refresh();
    VLOG_CO_RETURN_IF_ERROR(fresh);
  }
}

// The result counts only as long as the chain has not moved on.
Task<Status> Reconfigurer::AskForHelp(Acts* acts, SegmentIndex sealed_segment) {
  Status helped = co_await acts->Help(context_.log(), sealed_segment);
  if (helped.ok()) helped = co_await context_.Refresh();
  VLOG_CO_RETURN_IF_ERROR(helped);
  co_return absl::UnavailableError("the reconfiguration has not added the next segment yet");
}

// A failure shows again when the successor is chosen.
Task<void> Reconfigurer::PrepareBeside(Proposal proposal, SegmentIndex index) {
  (void)co_await Prepare(std::move(proposal), index);
}

Task<Status> Reconfigurer::CheckMoves(SegmentIndex broken, ReconfigureRequest request) {
  const Segment last = context_.chain()->last();
  if (last.index != broken) co_return absl::OkStatus();
  const StatusOr<Proposal> successor = co_await Propose(request, last);
  VLOG_CO_RETURN_IF_ERROR(successor);
  const loglets::Needs before = NeedsOfProposal(context_.factory(), last.made);
  const loglets::Needs after = NeedsOfProposal(context_.factory(), *successor);
  if (!std::ranges::is_permutation(before.all_of, after.all_of) ||
      !std::ranges::is_permutation(before.some_of, after.some_of))
    co_return absl::OkStatus();
  co_return absl::UnavailableError(
      "the log stays where it is, because no other node can take over (" + request.reason + ")");
}

Task<StatusOr<bool>> Reconfigurer::FailOver(SegmentIndex broken, ReconfigureRequest request,
                                            bool proven) {
  if (proven) {
    // Every moment counts: what is known of the chain will do, the compare-and-set tells if not.
    context_.tasks().Spawn(ReserveBeside());
  } else {
    Status fresh = co_await context_.Refresh();
    if (fresh.ok() && request.must_move) fresh = co_await CheckMoves(broken, request);
    VLOG_CO_RETURN_IF_ERROR(fresh);
    Status reserved = co_await context_.Reserve();
    if (!reserved.ok()) {
      co_return absl::UnavailableError(
          "the metastore is not ready to record a swap, so nothing was sealed: " +
          Message(reserved));
    }
  }
  Segment last = context_.chain()->last();
  if (last.index != broken || last.is_marker()) co_return false;
  const std::function<Status()> may_seal = request.may_seal;
  StatusOr<Proposal> successor = co_await Propose(std::move(request), last);
  VLOG_CO_RETURN_IF_ERROR(successor);
  const Status sealable = may_seal ? may_seal() : absl::OkStatus();
  VLOG_CO_RETURN_IF_ERROR(sealable);
  if (DistanceOf(context_.round_trip()) > Duration(0))
    context_.tasks().Spawn(PrepareBeside(*successor, SegmentIndex(broken.value() + 1)));
  while (context_.chain()->last().index == broken) {
    context_.OpenAtOnce(last);  // the replies to the seal tell the hints
    Status finished = co_await Finish(last, EncodeProposal(*successor));
    if (!finished.ok() && !absl::IsAborted(finished)) co_return finished;
    // Another plan came, or the one that was carried out was withdrawn.
    Status fresh = co_await context_.Refresh();
    VLOG_CO_RETURN_IF_ERROR(fresh);
  }
  // An earlier attempt of this process may have sealed and left its proposal there.
  const Proposal& made = context_.chain()->last().made;
  co_return made.id == successor->id || made.who == successor->who;
}

Task<StatusOr<Reconfigurer::Choice>> Reconfigurer::ChooseSuccessor(Segment last,
                                                                   std::string kept_proposal) {
  SegmentIndex index(last.index.value() + 1);
  std::shared_ptr<const Chain> chain = context_.chain();
  Choice choice;
  std::string refused;
  if (chain->intent() && Counts(*chain->intent(), last)) {
    choice.successor = chain->intent()->successor;
    Status prepared = co_await Prepare(choice.successor, index);
    choice.planned = prepared.ok();
    if (prepared.ok()) co_return std::move(choice);
    RareBranch("seal-intent-refused");
    choice.refused = choice.successor.id;
    refused = "; intent of " + choice.successor.who + " refused: " + Message(prepared);
  }
  std::optional<Proposal> kept = DecodeProposal(kept_proposal);
  // An end without an intent is a deletion. Readers would take it for a seal, so its initiator gets
  // the time to complete it.
  if (kept && kept->kind == kMarkerKind && !chain->intent()) {
    constexpr Duration kDeletionTime = std::chrono::milliseconds(500);
    const Version known = context_.version();
    for (const Instant began = Now(); !context_.deleted();) {
      const Instant until = began + context_.round_trip().Handover(kDeletionTime);
      const Status changed =
          co_await context_.AwaitChange(known, RoundTrip::NextLook(until, Now()));
      if (!absl::IsDeadlineExceeded(changed) || Now() >= until) break;
    }
    if (context_.deleted()) co_return absl::AbortedError("superseded: the log was deleted");
  }
  if (kept && kept->id != choice.refused) {
    Status prepared = co_await Prepare(*kept, index);
    if (!prepared.ok()) refused += "; proposal of " + kept->who + " refused: " + Message(prepared);
    if (prepared.ok()) {
      choice.successor = *std::move(kept);
      choice.successor.reason += refused;
      co_return std::move(choice);
    }
  }
  ReconfigureRequest request;
  request.reason = "sealed without a successor" + refused;
  // Its loglet has ended by itself: that counts, or such a log would never come to rest.
  request.fail_overs = NextFailOver(*chain, context_.env().WallNow());
  StatusOr<Proposal> clone = co_await Propose(std::move(request), last);
  VLOG_CO_RETURN_IF_ERROR(clone);
  Status prepared = co_await Prepare(*clone, index);
  if (absl::IsFailedPrecondition(prepared)) {
    // The index was dropped meanwhile. Callers would take this code for the end of the log.
    Status fresh = co_await context_.Refresh();
    VLOG_CO_RETURN_IF_ERROR(fresh);
    if (context_.chain()->last().index > last.index)
      co_return absl::AbortedError("superseded: another reconfiguration finished first");
    co_return absl::UnavailableError(Message(prepared));
  }
  VLOG_CO_RETURN_IF_ERROR(prepared);
  choice.successor = *std::move(clone);
  co_return std::move(choice);
}

Task<Status> Reconfigurer::Finish(Segment last, std::string proposal) {
  StatusOr<std::shared_ptr<loglets::Loglet>> loglet = co_await context_.Open(last);
  VLOG_CO_RETURN_IF_ERROR(loglet);
  std::shared_ptr<loglets::Loglet> keep = *loglet;
  StatusOr<loglets::Sealed> sealed = co_await keep->Seal(std::move(proposal));
  if (absl::IsFailedPrecondition(sealed.status())) {
    co_return absl::AbortedError("superseded: the segment to be sealed no longer exists");
  }
  VLOG_CO_RETURN_IF_ERROR(sealed);
  StatusOr<Choice> choice = co_await ChooseSuccessor(last, sealed->proposal);
  VLOG_CO_RETURN_IF_ERROR(choice);
  co_return co_await ExtendTo(last, *std::move(sealed), *std::move(choice));
}

}  // namespace vlog::virtuallog

#include "virtuallog/reconfigurer.h"

#include <algorithm>
#include <functional>

#include "base/rare.h"
#include "base/user_text.h"
#include "virtuallog/acts.h"
#include "virtuallog/preferred_leader_core.h"
#include "virtuallog/restored_quorum.h"
#include "virtuallog/seal_guard.h"
#include "virtuallog/segment_loglet.h"
#include "virtuallog/swap_guard.h"
#include "virtuallog/swap_hints.h"

namespace vlog::virtuallog {
namespace {

// An intent that nobody finished by then may be cleared; a planned swap takes milliseconds.
constexpr Duration kIntentTime = std::chrono::seconds(10);
// An intent may only seem expired, because two wall clocks differ. Its initiator gets this long, by
// the monotonic clock, before another planned swap replaces it.
constexpr Duration kExpiredIntentGrace = std::chrono::seconds(2);
// For the chain to be read once somebody else has changed it.
constexpr Duration kShow = std::chrono::seconds(1);

Task<Status> AskNodes(LogContext* context, Acts* acts, ReconfigureRequest request) {
  // A handle of a deleted log must fail before it asks a node.
  Status same = co_await context->Look();
  VLOG_CO_RETURN_IF_ERROR(same);
  SegmentIndex before = context->chain()->last().index;
  const bool seals = request.kind == kMarkerKind;
  Status asked = co_await acts->Reconfigure(context->log(), std::move(request));
  co_await context->RefreshWithin(context->round_trip().Nested(kShow));
  // That may have joined a read which began before the change.
  bool missed = asked.ok() && context->chain()->last().index == before;
  if (missed) co_await context->RefreshWithin(context->round_trip().Nested(kShow));
  // A seal whose answer was lost has nothing left to change once the log has ended.
  const bool proven = seals && absl::IsUnknown(asked) && !HasCause(asked, kCauseUnrepeatable) &&
                      context->chain()->ended() && !context->deleted();
  co_return proven ? absl::OkStatus() : asked;
}

// Others may carry out a declared swap, and the chain may since have dropped its segment and
// forgotten its ID. So kAborted stands only if the chain shows that another proposal won.
Status IfProven(const Status& result, const Chain& declared_on, const Chain& now) {
  const SegmentIndex successor(declared_on.last().index.value() + 1);
  if (!absl::IsAborted(result) || now.Find(successor) != nullptr ||
      now.RemembersAllSince(declared_on.last_change()))
    return result;
  return absl::UnknownError(
      "the reconfiguration may have happened, but too many others have followed to tell");
}

// A permanent seal is meant to stop the log.
Task<Status> GuardSeal(LogContext* context, Segment last, std::string successor_kind) {
  if (successor_kind == kMarkerKind) co_return absl::OkStatus();
  co_return co_await CheckSealCanFinish(context, std::move(last));
}

}  // namespace

bool Reconfigurer::Counts(const Intent& intent, const Segment& last) {
  return intent.replaces == last.index && context_.env().WallNow() < intent.deadline;
}

Task<StatusOr<Proposal>> Reconfigurer::Propose(ReconfigureRequest request, Segment last) {
  Proposal proposal;
  proposal.id = ProposalId(context_.env().RandomId());
  proposal.kind = request.kind.empty() ? last.made.kind : request.kind;
  proposal.reason = request.reason;
  proposal.who = request.who.empty() ? context_.env().ProcessName() : request.who;
  proposal.fail_overs = request.fail_overs;
  if (proposal.kind == kMarkerKind) co_return std::move(proposal);
  StatusOr<loglets::LogletKind*> kind = context_.factory().Find(proposal.kind, last.made.params);
  VLOG_CO_RETURN_IF_ERROR(kind);
  if (request.claim != 0 && !(*kind)->ownable()) {
    co_return absl::InvalidArgumentError(
        "a " + proposal.kind +
        " segment has no owner, so a writer cannot claim it for exclusive appends");
  }
  if (request.claim != 0 && context_.chain()->segments().size() > kMostSegmentsForClaims) {
    co_return absl::InvalidArgumentError(
        "the chain has too many segments for a writer to claim the log for exclusive appends; trim "
        "the log");
  }
  loglets::ProposeRequest propose;
  propose.claim = request.claim;
  propose.owner = proposal.who;
  loglets::Policy policy = request.policy.value_or(context_.chain()->policy());
  bool other_kind = policy.kind != proposal.kind;
  if (other_kind && !request.policy) policy.options.clear();
  if (!request.policy && !request.repair) PreferLeader(request.placement.sequencer, &policy);
  policy.kind = proposal.kind;
  if (policy != context_.chain()->policy()) proposal.policy = policy;
  propose.policy = policy;
  propose.wish = request.placement;
  propose.spread = context_.spread();
  propose.previous_kind = last.made.kind;
  propose.previous_params = last.made.params;
  Predecessor before{NeedsOfProposal(context_.factory(), last.made), context_.chain()->policy()};
  before.leader = before.needs.leader();
  // A failover does not wait for hints.
  const bool planned = request.fail_overs == 0;
  if (auto old = context_.factory().KindOf(last.made); planned && old.ok())
    before.leader = co_await (*old)->FindLeader(context_.IdOf(last), last.made.params);
  Proposer proposer = std::bind_front(&loglets::LogletKind::ProposeParams, *kind);
  Task<StatusOr<std::string>> proposing =
      planned ? ProposeSwap(before, *kind, propose, proposer) : proposer(propose);
  StatusOr<std::string> params = co_await std::move(proposing);
  VLOG_CO_RETURN_IF_ERROR(params);
  proposal.params = *std::move(params);
  if (proposal.kind != last.made.kind || !request.placement.nodes.empty()) {
    Status hosted = co_await CheckHosted(&context_.factory(), last.made, proposal);
    VLOG_CO_RETURN_IF_ERROR(hosted);
  }
  const loglets::Needs after = (*kind)->NeedsOf(proposal.params);
  if (other_kind && proposal.policy) proposal.policy = PolicyToStore(before, propose, after);
  if (GetsStandIn(request, last.made, before, policy, after)) proposal.reason += kStandInNote;
  AwaitQuorum(AwaitedQuorum(last.made, before.needs), policy, after, &proposal);
  co_return std::move(proposal);
}

Task<Status> Reconfigurer::Reconfigure(ReconfigureRequest request) {
  ReconfigureTimes unasked;
  ReconfigureTimes& times = request.times != nullptr ? *request.times : unasked;
  times.Began(Now());
  Status fresh;
  if (context_.ActsToFollow(request.kind) == nullptr) fresh = co_await context_.Refresh();
  VLOG_CO_RETURN_IF_ERROR(fresh);
  if (Acts* acts = context_.ActsToFollow(request.kind))
    co_return co_await AskNodes(&context_, acts, std::move(request));
  if (!request.repair && request.kind != kMarkerKind) {
    Status room = context_.CheckRoomForSwap();
    VLOG_CO_RETURN_IF_ERROR(room);
  }
  Proposal proposal;
  std::optional<SegmentIndex> proposed_on;
  bool may_choose_again = true;
  ProposalId abandoned;
  for (;;) {
    std::shared_ptr<const Chain> chain = context_.chain();
    if (chain->Holds(proposal.id)) {
      times.Written(Now());
      co_return absl::OkStatus();
    }
    if (chain->ended()) {
      co_return absl::FailedPreconditionError("the log is permanently sealed: " +
                                              Printable(chain->last().made.reason));
    }
    // Nothing was declared yet, and the chain now shows work that is not this process' to do.
    if (context_.ActsToFollow(request.kind) != nullptr) co_return co_await Reconfigure(request);
    Segment last = chain->last();
    if (request.replaces && last.index != *request.replaces) {
      co_return absl::AbortedError("superseded: another reconfiguration finished first");
    }
    if (proposed_on != last.index) {
      // Nothing was declared yet. What another swap changed meanwhile, kind and policy, is what
      // this one leaves as it is.
      StatusOr<Proposal> proposed = co_await Propose(request, last);
      VLOG_CO_RETURN_IF_ERROR(proposed);
      proposal = *std::move(proposed);
      Status kept = CheckSwap(context_.factory(), request, last.made, proposal);
      if (kept.ok()) kept = co_await GuardSeal(&context_, last, proposal.kind);
      VLOG_CO_RETURN_IF_ERROR(kept);
      proposed_on = last.index;
      continue;
    }
    const std::optional<Intent>& intent = chain->intent();
    if (intent && intent->successor.id != proposal.id && intent->successor.id != abandoned) {
      StatusOr<ProposalId> yielded = co_await YieldTo(*intent, last);
      VLOG_CO_RETURN_IF_ERROR(yielded);
      abandoned = *yielded;
      continue;
    }
    const Version version = context_.version();
    // A repair plans again, and so does this call if it has chosen the nodes itself.
    const bool named = !request.placement.nodes.empty() || request.placement.sequencer != NodeId();
    const auto refusal =
        named && !request.repair ? absl::StatusCode::kInvalidArgument : absl::StatusCode::kAborted;
    Status declared = co_await CheckInService(&context_, last.made, proposal, refusal);
    if (absl::IsAborted(declared) && !named && std::exchange(may_choose_again, false))
      proposed_on.reset();
    if (!proposed_on || context_.version() != version) continue;
    VLOG_CO_RETURN_IF_ERROR(declared);
    declared = co_await DeclareIntent(proposal, request.gate);
    if (absl::IsAborted(declared)) {
      fresh = co_await context_.Refresh();
      VLOG_CO_RETURN_IF_ERROR(fresh);
      continue;
    }
    VLOG_CO_RETURN_IF_ERROR(declared);
    const Status done = co_await CarryOut(std::move(proposal), std::move(last), &times);
    co_return IfProven(done, *chain, *context_.chain());
  }
}

Task<StatusOr<ProposalId>> Reconfigurer::YieldTo(Intent intent, Segment last) {
  if (Counts(intent, last)) {
    Status helped = co_await HelpIntent(last, intent.successor);
    if (!helped.ok() && !absl::IsAborted(helped)) co_return helped;
    Status fresh = co_await context_.Refresh();
    VLOG_CO_RETURN_IF_ERROR(fresh);
    co_return ProposalId();
  }
  const ProposalId id = intent.successor.id;
  const Instant began = Now();
  while (context_.chain()->intent() && context_.chain()->intent()->successor.id == id) {
    const Instant grace_ends = began + context_.round_trip().Operation(kExpiredIntentGrace);
    if (Now() >= grace_ends) co_return id;
    Status changed =
        co_await context_.AwaitChange(context_.version(), RoundTrip::NextLook(grace_ends, Now()));
    if (!changed.ok() && !absl::IsDeadlineExceeded(changed)) co_return changed;
  }
  co_return ProposalId();
}

Task<Status> Reconfigurer::CarryOut(Proposal proposal, Segment last, ReconfigureTimes* times) {
  times->Planned(Now());
  // Half of the chain's next write is done while appends still flow.
  context_.tasks().Spawn(ReserveBeside());
  Status prepared = co_await Prepare(proposal, SegmentIndex(last.index.value() + 1));
  // A replica may have failed meanwhile.
  if (prepared.ok()) prepared = co_await GuardSeal(&context_, last, proposal.kind);
  if (!prepared.ok()) co_return co_await Withdraw(proposal, last, prepared);
  times->Prepared(Now());
  Choice choice;
  choice.successor = proposal;
  choice.times = times;
  Status swapped = co_await SealAndExtend(last, std::move(choice), EncodeProposal(proposal));
  if (swapped.ok() && times->written == times->sealed) times->Written(Now());  // by somebody else
  bool superseded = absl::IsAborted(swapped) && context_.chain()->last().index > last.index;
  if (swapped.ok() || superseded) co_return swapped;
  // The plan stands: whoever finds the segment sealed carries it out.
  co_return absl::UnknownError("the reconfiguration may still happen: " + Message(swapped));
}

Task<Status> Reconfigurer::HelpIntent(Segment last, Proposal successor) {
  Status prepared = co_await Prepare(successor, SegmentIndex(last.index.value() + 1));
  if (!prepared.ok()) co_return co_await ClearIntent(successor.id);
  Choice choice;
  choice.successor = std::move(successor);
  choice.planned = true;
  // Nothing is kept with the seal: the plan stands in the chain, or was withdrawn.
  co_return co_await SealAndExtend(last, std::move(choice), std::string());
}

Task<Status> Reconfigurer::Withdraw(Proposal proposal, Segment last, Status why) {
  Status cleared = co_await ClearIntent(proposal.id);
  // Somebody to whom the successor answered may have carried it out.
  if (context_.chain()->Holds(proposal.id)) co_return absl::OkStatus();
  if (!cleared.ok()) {
    co_return absl::UnknownError(
        "the reconfiguration may still happen, because cancelling it failed: " + Message(cleared) +
        "; original error: " + Message(why));
  }
  if (context_.chain()->last().index > last.index) {
    co_return absl::AbortedError(
        "superseded: another reconfiguration finished, and this one failed: " + Message(why));
  }
  co_return Annotate(why, "the reconfiguration was cancelled");
}

Task<Status> Reconfigurer::DeclareIntent(Proposal proposal, SharedGate gate) {
  std::shared_ptr<const Chain> chain = context_.chain();
  Version version = context_.version();
  Intent intent;
  intent.replaces = chain->last().index;
  intent.successor = std::move(proposal);
  Duration lasts = context_.round_trip().Operation(kIntentTime);
  intent.deadline =
      WallTime{context_.env().WallNow().unix_millis + lasts / std::chrono::milliseconds(1)};
  StatusOr<Chain> next = chain->WithIntent(std::move(intent));
  VLOG_CO_RETURN_IF_ERROR(next);
  co_return co_await context_.CompareAndSet(version, *std::move(next), std::move(gate));
}

Task<Status> Reconfigurer::Prepare(Proposal proposal, SegmentIndex index) {
  if (proposal.kind == kMarkerKind) co_return absl::OkStatus();
  StatusOr<loglets::LogletKind*> kind = context_.factory().KindOf(proposal);
  VLOG_CO_RETURN_IF_ERROR(kind);
  LogletId id{context_.log(), index, proposal.id};
  co_return co_await (*kind)->Prepare(std::move(id), proposal.params);
}

Task<Status> Reconfigurer::SealAndExtend(Segment last, Choice choice, std::string kept_proposal) {
  StatusOr<std::shared_ptr<loglets::Loglet>> loglet = co_await context_.Open(last);
  VLOG_CO_RETURN_IF_ERROR(loglet);
  const auto keep = std::static_pointer_cast<SegmentLoglet>(*loglet);
  StatusOr<loglets::Sealed> sealed = co_await keep->SealEarly(std::move(kept_proposal));
  Status done = sealed.status();
  if (sealed.ok()) {
    if (choice.times != nullptr) choice.times->Sealed(Now());
    done = co_await ExtendTo(last, *std::move(sealed), std::move(choice));
  } else if (absl::IsFailedPrecondition(done)) {
    // Dropped, or passed: somebody finished a swap of this segment, perhaps this very one.
    done = co_await context_.Refresh();
    if (done.ok() && !context_.chain()->Holds(choice.successor.id))
      done = absl::AbortedError("superseded: the segment to be sealed no longer exists");
  }
  // Writers have waited only for the early answer.
  if (done.ok()) co_await keep->AwaitFullSeals();
  co_return done;
}

Task<Status> Reconfigurer::ExtendTo(Segment last, loglets::Sealed sealed, Choice choice) {
  Lsn end = last.base + sealed.tail.value();
  for (;;) {
    std::shared_ptr<const Chain> chain = context_.chain();
    Version version = context_.version();
    if (chain->Holds(choice.successor.id)) co_return absl::OkStatus();
    const std::optional<Intent>& intent = chain->intent();
    bool bound = intent && Counts(*intent, last) && intent->successor.id != choice.successor.id &&
                 intent->successor.id != choice.refused;
    RareBranch("seal-meets-intent", bound);
    if (bound) co_return absl::AbortedError("superseded: another reconfiguration is pending");
    bool withdrawn = choice.planned && (!intent || intent->successor.id != choice.successor.id);
    RareBranch("seal-intent-withdrawn", withdrawn);
    if (withdrawn) co_return absl::AbortedError("superseded: the reconfiguration was cancelled");
    StatusOr<Chain> next = chain->Extend(last.index, end, choice.successor,
                                         context_.env().WallNow(), sealed.least_copies);
    if (!next.ok()) co_return next.status();
    // On a conflict the sealed segment is often still the last: its end stays valid, try again.
    Status written = co_await context_.CompareAndSet(version, *std::move(next));
    if (written.ok() && choice.times != nullptr) choice.times->Written(Now());
    if (written.ok() && end == last.base) {
      // Of the empty segment that was replaced nothing is needed. What cannot be dropped now goes
      // with a later trim.
      Status dropped = co_await context_.DropDead();
      (void)dropped;
    }
    if (!absl::IsAborted(written)) co_return written;
    Status fresh = co_await context_.Refresh();
    VLOG_CO_RETURN_IF_ERROR(fresh);
  }
}

Task<Status> Reconfigurer::ClearIntent(ProposalId proposal) {
  for (;;) {
    std::shared_ptr<const Chain> chain = context_.chain();
    Version version = context_.version();
    StatusOr<Chain> next = chain->WithoutIntent(proposal);
    if (!next.ok()) co_return absl::OkStatus();  // gone already
    Status written = co_await context_.CompareAndSet(version, *std::move(next));
    if (!absl::IsAborted(written)) co_return written;
    Status fresh = co_await context_.Refresh();
    VLOG_CO_RETURN_IF_ERROR(fresh);
  }
}

// A failure shows again in the write.
Task<void> Reconfigurer::ReserveBeside() {
  Status reserved = co_await context_.Reserve();
  (void)reserved;
}

}  // namespace vlog::virtuallog

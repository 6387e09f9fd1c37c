// How an appender goes from a segment that has ended to the next one.
#include "absl/strings/str_cat.h"
#include "base/rare.h"
#include "base/user_text.h"
#include "virtuallog/appender.h"
#include "virtuallog/check_tail.h"
#include "virtuallog/find_batches.h"
#include "virtuallog/hidden_records.h"
#include "virtuallog/restored_quorum.h"
#include "virtuallog/swap_guard.h"

namespace vlog::virtuallog {
namespace {

constexpr Duration kYoung = std::chrono::milliseconds(100);

Status CannotCheck(const std::string& log) {
  return absl::UnknownError("the record may be in the log '" + log +
                            "': the positions that could hold it were trimmed or lost before the "
                            "client could check them");
}

Status CheckRestoredQuorum(LogContext& context) {
  const Proposal& made = context.chain()->last().made;
  const loglets::Needs needs = NeedsOfProposal(context.factory(), made);
  const size_t awaited = AwaitedQuorum(made, needs);
  if (awaited == 0) return absl::OkStatus();
  return WithCauses(absl::ResourceExhaustedError(absl::StrCat(
                        "the restored log '", context.log(), "' had a write quorum of ", awaited,
                        " and has one of ", needs.promised(), ", so it takes no appends yet; ",
                        AwaitedQuorumAdvice(context.log()))),
                    kCauseAwaitsQuorum);
}

}  // namespace

Task<void> Appender::Move() {
  env::Retry retry = context_.NewRetry();
  for (;;) {
    const Version known = context_.version();
    Status moved = co_await MoveOnce();
    if (moved.ok() || (closing_ && core_.all_told())) break;
    // A segment may have been trimmed or moved meanwhile.
    const bool stale =
        absl::IsNotFound(moved) || absl::IsOutOfRange(moved) || absl::IsAlreadyExists(moved);
    const bool final = !(env::IsRetryable(moved) || stale) || context_.deleted() ||
                       HasCause(moved, kCauseAwaitsQuorum) || context_.env().scheduler().stopping();
    if (final && early_) {
      core_.GiveUp(moved);
      break;
    }
    if (final) {
      // Later appends come here again and get the same answer, or a better one.
      core_.FailAll(moved);
      loglet_ = nullptr;
      break;
    }
    if (context_.version() != known) retry.Reset();
    (void)co_await retry.Pause();  // if the process stops, the next attempt says so
  }
  moving_ = false;
  Deliver();
  PumpSoon();
}

Task<Status> Appender::MoveOnce() {
  if (context_.env().scheduler().stopping())
    co_return absl::CancelledError("the append stopped because this process is shutting down");
  if (core_.must_move() || early_) {
    if (!early_) SendEarly();
    Status helped = co_await reconfigurer_.Help(segment_.index);
    if (early_ && context_.chain()->last().index > segment_.index && SettleEarly())
      co_return absl::OkStatus();
    VLOG_CO_RETURN_IF_ERROR(helped);
    Status resolved = co_await Resolve();
    VLOG_CO_RETURN_IF_ERROR(resolved);
    last_sent_ = context_.env().scheduler().Now();  // the next segment is young
  }
  Status entered = co_await EnterLastSegment();
  if (!entered.ok() || !core_.conditional()) co_return entered;
  bool able = loglet_->appends_conditionally();
  if (able && !core_.must_check_tail(loglet_->TailHint())) co_return absl::OkStatus();
  StatusOr<Lsn> tail = co_await CheckTail(context_, reconfigurer_);
  VLOG_CO_RETURN_IF_ERROR(tail);
  core_.OnTail(*tail);
  if (able || context_.chain()->last().index > segment_.index) co_return absl::OkStatus();
  co_return absl::UnimplementedError("loglets of type '" + segment_.made.kind +
                                     "' cannot append conditionally; swap the log to another type");
}

void Appender::SendEarly() {
  const std::shared_ptr<const Chain> chain = context_.chain();
  const std::optional<Intent>& intent = chain->intent();
  if (!intent || intent->replaces != segment_.index || chain->last().index != segment_.index ||
      context_.env().WallNow() >= intent->deadline)
    return;
  // A batch with an unknown outcome must not be overtaken, and a condition needs the base.
  if (!core_.nothing_sent() || core_.conditional() || loglet_ == nullptr) return;
  // This estimate must never exceed the real base. SettleEarly() would then take a trimmed
  // successor for an empty one, and store its records again.
  Segment successor{SegmentIndex(segment_.index.value() + 1),
                    segment_.base + loglet_->TailHint().value(), intent->successor, WallTime()};
  std::shared_ptr<loglets::Loglet> loglet = context_.OpenAtOnce(successor);
  if (loglet == nullptr || !loglet->takes_early_appends()) return;
  loglet_ = std::move(loglet);
  core_.Enter(successor.base);
  early_ = Early{std::move(successor), {}};
  Send();
}

bool Appender::SettleEarly() {
  const std::shared_ptr<const Chain> chain = context_.chain();
  Early early = std::exchange(early_, std::nullopt).value_or(Early());
  if (const Segment* held = chain->Find(early.successor)) {
    RareBranch("early-won");
    segment_ = *held;
    core_.SetBase(held->base);
    last_sent_ = context_.env().scheduler().Now();
    for (Answer& answer : early.answers) Take(std::move(answer));
    return true;
  }
  const Segment* other = chain->Find(early.successor.index);
  const bool dropped = chain->deleted() || chain->Truncated(early.successor) ||
                       (other != nullptr && other->is_recalled());
  for (Answer& answer : early.answers) {
    if (dropped && absl::IsFailedPrecondition(answer.result.status())) Take(std::move(answer));
  }
  RareBranch("early-dropped", dropped);
  RareBranch("early-rival", !dropped && other != nullptr);
  RareBranch("early-empty", !dropped && other == nullptr);
  ++taken_back_;
  core_.TakeBack(dropped ? CannotCheck(context_.log()) : absl::OkStatus());
  return false;
}

Task<Status> Appender::EnterLastSegment() {
  if (!CheckRestoredQuorum(context_).ok()) {
    // No seal tells this handle that the log has grown, because it sends nothing.
    Status grown = co_await context_.Refresh();
    if (grown.ok()) grown = CheckRestoredQuorum(context_);
    VLOG_CO_RETURN_IF_ERROR(grown);
  }
  std::shared_ptr<const Chain> chain = context_.chain();
  if (chain->deleted()) co_return context_.Deleted();
  if (chain->ended()) {
    co_return absl::FailedPreconditionError("the log is permanently sealed: " +
                                            Printable(chain->last().made.reason));
  }
  Status room = context_.room().CheckBelow(ChainRoom::Level::kFull, context_.log());
  VLOG_CO_RETURN_IF_ERROR(room);
  Segment last = chain->last();
  // The replicas of a segment that has just begun have nothing to tell.
  const WallTime now = context_.env().WallNow();
  const int64_t young = context_.round_trip().Nested(kYoung) / std::chrono::milliseconds(1);
  if (core_.must_move() && last.made_at.unix_millis > now.unix_millis - young &&
      last.made_at.unix_millis < now.unix_millis + young)
    context_.OpenAtOnce(last);
  StatusOr<std::shared_ptr<loglets::Loglet>> loglet = co_await context_.Open(last);
  VLOG_CO_RETURN_IF_ERROR(loglet);
  // The loglet still knows this writer's last batch.
  if (loglet_ != nullptr && !core_.must_move() && last.index == segment_.index) {
    co_return absl::OkStatus();
  }
  segment_ = last;
  loglet_ = *loglet;
  core_.Enter(last.base);
  co_return absl::OkStatus();
}

// The chain decides where the segment ends; from then on each batch's fate is fixed
// (protocols 4.2).
Task<Status> Appender::Resolve() {
  std::vector<Unresolved> unresolved = core_.unresolved();
  if (unresolved.empty()) co_return absl::OkStatus();
  std::shared_ptr<const Chain> chain = context_.chain();
  Findings findings;
  if (chain->Find(segment_.index) == nullptr) {
    if (chain->Truncated(segment_)) findings.lost_end = kMaxOffset;
  } else {
    std::optional<Lsn> chain_end = chain->EndOf(segment_.index);
    VLOG_CHECK(chain_end.has_value(), "a segment that was helped has a successor");
    Offset end(*chain_end - segment_.base);
    StatusOr<Findings> found = co_await FindBatches(loglet_, core_.writer(), unresolved, end);
    VLOG_CO_RETURN_IF_ERROR(found);
    findings = *std::move(found);
  }
  // What only the end of the segment saved may be on fewer servers than an acknowledgement
  // promises.
  bool safe = true;
  if (!findings.found.empty()) safe = co_await AwaitCopies(context_, segment_.index);
  for (const Unresolved& each : unresolved) {
    auto it = findings.found.find(each.first);
    if (it != findings.found.end() && safe) {
      RareBranch("resolve-found");
      if (const Segment* sealed = context_.chain()->Find(segment_.index))
        ShowAcknowledged(*sealed, each.first, it->second, /*after_seal=*/true);
      core_.ResolveFound(each.first, it->second);
    } else if (it != findings.found.end()) {
      RareBranch("resolve-few-copies");
      core_.ResolveUnknown(each.first, absl::UnknownError(absl::StrCat(
                                           "the record is stored at LSN ",
                                           (segment_.base + it->second.value()).value(),
                                           ", but on fewer replicas than the write quorum; it "
                                           "becomes readable once it is repaired, so appending it "
                                           "again can duplicate it")));
    } else if (each.from < findings.lost_end) {
      RareBranch("resolve-trimmed");
      core_.ResolveUnknown(each.first, CannotCheck(context_.log()));
    } else {
      RareBranch("resolve-absent");
      core_.ResolveAbsent(each.first);
    }
  }
  co_return absl::OkStatus();
}

}  // namespace vlog::virtuallog

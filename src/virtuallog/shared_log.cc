#include "virtuallog/shared_log.h"

#include <algorithm>
#include "base/user_text.h"

namespace vlog::virtuallog {
namespace {

constexpr int kTrimAttempts = 5;
constexpr int kCreateAttempts = 5;

// Some copies may have taken it: the next trim, or a server that returns, finishes it.
Status PartlyDone(const Status& why) {
  if (!absl::IsUnavailable(why)) return why;
  return absl::UnknownError("it may be trimmed, and may be only in part: " + Message(why));
}

}  // namespace

SharedLog::SharedLog(env::Env& env, metastore::Metastore& metastore,
                     loglets::LogletFactory& factory, std::string log, bool read_only)
    : context_(env, metastore, factory, std::move(log), read_only), reconfigurer_(context_) {}

Task<StatusOr<std::unique_ptr<SharedLog>>> SharedLog::Open(env::Env& env,
                                                           metastore::Metastore& metastore,
                                                           loglets::LogletFactory& factory,
                                                           std::string log, OpenOptions options) {
  std::unique_ptr<SharedLog> shared(
      new SharedLog(env, metastore, factory, std::move(log), options.read_only));
  shared->context_.set_acts(options.acts);
  Status read = co_await shared->context_.Look();
  bool create = !options.create_with_kind.empty();
  for (int attempt = 0; create && attempt < kCreateAttempts && absl::IsNotFound(read); ++attempt) {
    read = co_await shared->Create(options);
    // Somebody else may have created it at the same moment, or moved its register.
    if (absl::IsAborted(read)) read = co_await shared->context_.Refresh();
  }
  VLOG_CO_RETURN_IF_ERROR(read);
  co_return std::move(shared);
}

Task<StatusOr<std::unique_ptr<SharedLog>>> SharedLog::Open(env::Env& env,
                                                           metastore::Metastore& metastore,
                                                           loglets::LogletFactory& factory,
                                                           std::string log) {
  return Open(env, metastore, factory, std::move(log), OpenOptions());
}

Task<Status> SharedLog::Create(OpenOptions options) {
  if (options.acts != nullptr) {
    Status made = co_await options.acts->Create(context_.log(), std::move(options.create_with_kind),
                                                std::move(options.create_placement),
                                                std::move(options.create_policy));
    VLOG_CO_RETURN_IF_ERROR(made);
    co_return co_await context_.Refresh();
  }
  StatusOr<loglets::LogletKind*> kind = context_.factory().Find(options.create_with_kind);
  VLOG_CO_RETURN_IF_ERROR(kind);
  loglets::ProposeRequest propose;
  loglets::Policy policy = std::move(options.create_policy);
  policy.kind = options.create_with_kind;
  propose.wish = std::move(options.create_placement);
  propose.policy = policy;
  if (context_.version() == Version()) {
    // What is refused gets no name.
    loglets::ProposeRequest same = propose;
    StatusOr<std::string> possible = co_await (*kind)->ProposeParams(std::move(same));
    VLOG_CO_RETURN_IF_ERROR(possible);
    // A drain moves the logs whose names it finds: nodes that were chosen before that may have
    // left.
    Status named = co_await context_.Reserve();
    VLOG_CO_RETURN_IF_ERROR(named);
  }
  StatusOr<std::string> params = co_await (*kind)->ProposeParams(std::move(propose));
  VLOG_CO_RETURN_IF_ERROR(params);
  Proposal first;
  first.id = ProposalId(context_.env().RandomId());
  first.kind = std::move(options.create_with_kind);
  first.policy = std::move(policy);
  first.params = *std::move(params);
  first.reason = "created";
  first.who = options.who.empty() ? context_.env().ProcessName() : std::move(options.who);
  SegmentIndex index = context_.NextIndex();
  // What an interrupted deletion left; what stays now goes with a trim.
  if (index != SegmentIndex()) {
    Status dropped = co_await context_.DropDead();
    (void)dropped;
  }
  LogletId id{context_.log(), index, first.id};
  Status prepared = co_await (*kind)->Prepare(std::move(id), first.params);
  VLOG_CO_RETURN_IF_ERROR(prepared);
  Chain chain = Chain::Begin(std::move(first), context_.env().WallNow(), index);
  co_return co_await context_.CompareAndSet(context_.version(), std::move(chain));
}

Task<Status> SharedLog::Delete(env::Env& env, metastore::Metastore& metastore,
                               loglets::LogletFactory& factory, std::string log,
                               DeleteOrder order) {
  std::unique_ptr<SharedLog> shared(
      new SharedLog(env, metastore, factory, std::move(log), /*read_only=*/false));
  Status deleted = co_await shared->DeleteThis(std::move(order));
  co_await shared->Close();
  co_return deleted;
}

Task<Status> SharedLog::Delete(env::Env& env, metastore::Metastore& metastore,
                               loglets::LogletFactory& factory, std::string log) {
  return Delete(env, metastore, factory, std::move(log), DeleteOrder());
}

// Sealed, so that nothing is acknowledged any more; then out of the chain; then off the disks. A
// repeat goes on where an earlier attempt was interrupted.
Task<Status> SharedLog::DeleteThis(DeleteOrder order) {
  Status fits = CheckLength("the reason", order.reason, kMostReasonBytes);
  VLOG_CO_RETURN_IF_ERROR(fits);
  Status fresh = co_await context_.Refresh();
  if (context_.NextIndex() != SegmentIndex()) co_return co_await context_.DropDead();
  VLOG_CO_RETURN_IF_ERROR(fresh);
  // Once it is sealed it is too late to leave it as it was.
  Status known = co_await context_.CheckProtocol(kDeletesLogs);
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
      Status sealed = co_await SealForGood(chain->last(), EncodeProposal(why));
      VLOG_CO_RETURN_IF_ERROR(sealed);
    }
    if (context_.version() != version) continue;
    Chain next = chain->Delete(why, context_.env().WallNow());
    Status written = co_await context_.CompareAndSet(version, std::move(next));
    if (!written.ok() && !absl::IsAborted(written)) co_return written;
    fresh = co_await context_.Refresh();
    if (!fresh.ok() && !context_.deleted()) co_return fresh;
  }
  co_return co_await context_.DropDead();
}

// OK: it takes no more appends, or the chain has passed it.
Task<Status> SharedLog::SealForGood(Segment last, std::string proposal) {
  if (last.is_marker()) co_return absl::OkStatus();
  StatusOr<std::shared_ptr<loglets::Loglet>> opened = co_await context_.Open(last);
  VLOG_CO_RETURN_IF_ERROR(opened);
  std::shared_ptr<loglets::Loglet> loglet = *opened;
  StatusOr<loglets::Sealed> sealed = co_await loglet->Seal(std::move(proposal));
  if (!absl::IsFailedPrecondition(sealed.status())) co_return sealed.status();
  Status fresh = co_await context_.Refresh();
  if (context_.deleted() || context_.chain()->last().index > last.index) co_return absl::OkStatus();
  VLOG_CO_RETURN_IF_ERROR(fresh);
  co_return absl::UnavailableError("the last segment is gone, and the chain does not say why yet");
}

size_t SharedLog::max_record_bytes() const {
  size_t told = context_.factory().record_limit();
  return told > 0 ? told : kDefaultMaxRecordBytes;
}

std::unique_ptr<Appender> SharedLog::NewAppender() {
  AppenderOptions options;
  options.max_record_bytes = max_record_bytes();
  return NewAppender(options);
}

std::unique_ptr<Appender> SharedLog::NewAppender(AppenderOptions options) {
  // A node refuses a whole batch; here only the record that is too large fails.
  size_t told = context_.factory().record_limit();
  if (told > 0) options.max_record_bytes = std::min(options.max_record_bytes, told);
  return std::make_unique<Appender>(context_, reconfigurer_, options);
}

std::unique_ptr<Reader> SharedLog::NewReader(Lsn from) {
  return std::make_unique<Reader>(context_, reconfigurer_, from);
}

Task<StatusOr<Lsn>> SharedLog::CheckTail() {
  for (;;) {
    if (context_.deleted()) co_return context_.Deleted();
    Segment last = context_.chain()->last();
    if (last.is_marker()) co_return last.base;
    StatusOr<std::shared_ptr<loglets::Loglet>> opened = co_await context_.Open(last);
    VLOG_CO_RETURN_IF_ERROR(opened);
    std::shared_ptr<loglets::Loglet> loglet = *opened;
    StatusOr<loglets::Tail> tail = co_await loglet->CheckTail();
    VLOG_CO_RETURN_IF_ERROR(tail);
    if (!tail->sealed) co_return last.base + tail->offset.value();
    StatusOr<bool> ends = co_await context_.EndsSealed(last.index);
    VLOG_CO_RETURN_IF_ERROR(ends);
    if (*ends) co_return last.base + tail->offset.value();
    // Only the chain knows where a sealed segment ends.
    Status helped = co_await reconfigurer_.Help(last.index);
    VLOG_CO_RETURN_IF_ERROR(helped);
  }
}

Task<StatusOr<Lsn>> SharedLog::Trim(Lsn to) {
  if (context_.acts() != nullptr) {
    // Nodes of older versions do not check which log of this name is meant.
    Status same = co_await context_.Look();
    VLOG_CO_RETURN_IF_ERROR(same);
    co_return co_await context_.acts()->Trim(name(), to);
  }
  for (int attempt = 0;; ++attempt) {
    // Whoever does not know the tail learns it first: unknown is not empty (race 13).
    StatusOr<Lsn> tail = co_await CheckTail();
    if (absl::IsInvalidArgument(tail.status())) {
      // Sealed, and the register has no room for a successor. Segments that have ended make it.
      Status shortened = co_await Truncate(std::min(to, context_.chain()->last().base));
      if (!shortened.ok()) co_return PartlyDone(shortened);
      tail = co_await CheckTail();
      if (!tail.ok()) co_return PartlyDone(tail.status());
    }
    VLOG_CO_RETURN_IF_ERROR(tail);
    to = std::min(to, *tail);
    Status fresh = co_await context_.Refresh();
    VLOG_CO_RETURN_IF_ERROR(fresh);
    if (to < context_.chain()->first_lsn()) co_return co_await TrimPoint();
    StatusOr<Lsn> trimmed = co_await TrimSegment(to);
    if (!trimmed.ok()) co_return PartlyDone(trimmed.status());
    if (*trimmed >= to) break;
    // It was sealed meanwhile, so that its loglet knew less than the tail that was checked.
    if (attempt == kTrimAttempts) {
      co_return absl::UnknownError(
          absl::StrCat("trimmed only up to ", trimmed->value(), "; try again"));
    }
  }
  Status truncated = co_await Truncate(to);
  if (!truncated.ok()) co_return PartlyDone(truncated);
  co_return co_await FindTrimPoint(false);
}

Task<StatusOr<Lsn>> SharedLog::TrimSegment(Lsn to) {
  for (;;) {
    const Segment* found = context_.chain()->Find(to);
    if (found == nullptr) co_return to;  // dropped by a trim further up
    Segment segment = *found;
    StatusOr<Lsn> trimmed = co_await TrimSegmentOnce(segment, to);
    bool sealed = context_.chain()->last().index > segment.index;
    if (!trimmed.ok() || segment.is_marker() || !sealed) co_return trimmed;
    // Where it was trimmed it may not be any more: then its new home must hear of it.
    Status fresh = co_await context_.Refresh();
    VLOG_CO_RETURN_IF_ERROR(fresh);
    const Segment* now = context_.chain()->Find(segment.index);
    if (now == nullptr || now->made.params == segment.made.params) co_return trimmed;
  }
}

Task<StatusOr<Lsn>> SharedLog::TrimSegmentOnce(Segment segment, Lsn to) {
  if (segment.is_marker()) co_return to;
  StatusOr<std::shared_ptr<loglets::Loglet>> opened = co_await context_.Open(segment);
  VLOG_CO_RETURN_IF_ERROR(opened);
  std::shared_ptr<loglets::Loglet> loglet = *opened;
  StatusOr<Offset> trimmed = co_await loglet->Trim(Offset(to - segment.base));
  // Dropped by a trim further up: that one counts.
  if (absl::IsOutOfRange(trimmed.status())) co_return to;
  VLOG_CO_RETURN_IF_ERROR(trimmed);
  // With the end known it did what can be done: below may lie what was lost.
  if (context_.chain()->last().index > segment.index) co_return to;
  co_return segment.base + trimmed->value();
}

Task<Status> SharedLog::Truncate(Lsn to) {
  ProposalId proposal(context_.env().RandomId());
  for (;;) {
    std::shared_ptr<const Chain> chain = context_.chain();
    Version version = context_.version();
    Chain next = chain->Truncate(to, proposal);
    if (next.segments().size() == chain->segments().size()) break;
    Status written = co_await context_.CompareAndSet(version, std::move(next));
    if (written.ok()) break;
    if (!absl::IsAborted(written)) co_return written;
    Status fresh = co_await context_.Refresh();
    VLOG_CO_RETURN_IF_ERROR(fresh);
  }
  co_return co_await context_.DropDead();
}

Task<StatusOr<Lsn>> SharedLog::TrimPoint() {
  if (context_.acts() != nullptr) return context_.acts()->TrimPoint(name());
  return FindTrimPoint(!context_.read_only());
}

Task<StatusOr<Lsn>> SharedLog::FindTrimPoint(bool ask) {
  Status fresh = co_await context_.Look();
  VLOG_CO_RETURN_IF_ERROR(fresh);
  Segment first = context_.chain()->segments().front();
  if (first.is_marker()) co_return first.base;
  StatusOr<std::shared_ptr<loglets::Loglet>> opened = co_await context_.Open(first);
  VLOG_CO_RETURN_IF_ERROR(opened);
  std::shared_ptr<loglets::Loglet> loglet = *opened;
  Offset trimmed = loglet->TrimHint();
  if (ask) {
    // A trim of nothing tells what is in force, wherever it was trimmed.
    StatusOr<Offset> told = co_await loglet->Trim(Offset());
    // Dropped by a trim further up: ask again.
    if (absl::IsOutOfRange(told.status())) co_return co_await FindTrimPoint(ask);
    if (absl::IsCancelled(told.status())) co_return told.status();
    // With too few copies to trim, those that answered have told what they know all the same:
    // whoever only reads needs no quorum.
    trimmed = told.ok() ? *told : loglet->TrimHint();
  }
  Lsn point = first.base + trimmed.value();
  // A loglet may hold a trim point above the end that the chain gave it.
  std::optional<Lsn> end = context_.chain()->EndOf(first.index);
  co_return end ? std::min(point, *end) : point;
}

Task<Status> SharedLog::Reconfigure(ReconfigureRequest request) {
  Status fits = CheckLength("the reason", request.reason, kMostReasonBytes);
  VLOG_CO_RETURN_IF_ERROR(fits);
  co_return co_await reconfigurer_.Reconfigure(std::move(request));
}

Task<Status> SharedLog::Reconfigure(std::string kind, std::string reason) {
  ReconfigureRequest request;
  request.kind = std::move(kind);
  request.reason = std::move(reason);
  return Reconfigure(std::move(request));
}

Task<StatusOr<bool>> SharedLog::FailOver(SegmentIndex broken, ReconfigureRequest request,
                                         bool proven) {
  return reconfigurer_.FailOver(broken, std::move(request), proven);
}

Task<StatusOr<RehomeReport>> SharedLog::Rehome(RehomeOrder order) {
  if (context_.acts() == nullptr) co_return co_await RehomeSegment(context_, std::move(order));
  Status same = co_await context_.Look();
  VLOG_CO_RETURN_IF_ERROR(same);
  co_return co_await context_.acts()->Rehome(name(), std::move(order));
}

Task<Status> SharedLog::SealLog(std::string reason) {
  ReconfigureRequest request;
  request.kind = kMarkerKind;
  request.reason = std::move(reason);
  return Reconfigure(std::move(request));
}

Task<StatusOr<std::shared_ptr<const Chain>>> SharedLog::ReadChain() {
  Status fresh = co_await context_.Refresh();
  VLOG_CO_RETURN_IF_ERROR(fresh);
  co_return context_.chain();
}

Task<StatusOr<Explanation>> SharedLog::Explain(Lsn lsn) {
  return virtuallog::Explain(context_, reconfigurer_, lsn);
}

Task<void> SharedLog::Close() { return context_.Close(); }

}  // namespace vlog::virtuallog

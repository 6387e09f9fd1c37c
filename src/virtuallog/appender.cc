#include "virtuallog/appender.h"

#include <algorithm>
#include <map>

#include "base/user_text.h"
#include "virtuallog/check_tail.h"
#include "virtuallog/find_batches.h"
#include "virtuallog/rehomer.h"

namespace vlog::virtuallog {
namespace {

constexpr Duration kRetry = std::chrono::milliseconds(5);
// A handle that sent nothing for so long has the committed tail told anew before it sends: what
// lies between that tail and the segment's end is read if the outcome of a batch is unknown.
constexpr Duration kIdle = std::chrono::seconds(1);
constexpr size_t kDeliverAtOnce = 256;
// Without any answer for so long the nodes are asked whether their disks are full.
constexpr Duration kPatience = std::chrono::seconds(5);

AppenderOptions Clamped(AppenderOptions options) {
  options.window = std::clamp<size_t>(options.window, 1, loglets::kMaxAppendWindow);
  return options;
}

}  // namespace

Appender::Appender(LogContext& context, Reconfigurer& reconfigurer, AppenderOptions options)
    : context_(context),
      reconfigurer_(reconfigurer),
      core_(WriterId(context.env().RandomId()), Clamped(options)),
      settled_(context.env().scheduler()),
      tasks_(context.env().scheduler()) {}

void Appender::Append(std::string_view payload, RecordDone done) {
  AppendAll({&payload, 1}, std::move(done));
}

void Appender::AppendAll(std::span<const std::string_view> payloads, RecordDone done,
                         Instant deadline) {
  if (deadline != Instant::Max()) done = WithDeadline(deadline, std::move(done));
  Status taken =
      closing_ ? absl::CancelledError("the handle is closed") : core_.Submit(payloads, done);
  if (!taken.ok()) {
    context_.env().scheduler().Post(
        [done = std::move(done), taken]() mutable { done(std::move(taken)); });
    return;
  }
  PumpSoon();
}

RecordDone Appender::WithDeadline(Instant deadline, RecordDone done) {
  async::Scheduler& scheduler = context_.env().scheduler();
  auto waiting = std::make_shared<RecordDone>(std::move(done));
  async::TimerId timer = scheduler.StartTimer(deadline, [this, alive = alive_, waiting] {
    // What a conditional appender has not sent yet must not follow an unknown outcome.
    if (*alive && core_.conditional()) GiveUp(absl::DeadlineExceededError("the deadline passed"));
    if (*waiting == nullptr) return;
    std::exchange(*waiting, nullptr)(
        absl::UnknownError("the deadline passed; the record may still be appended"));
  });
  return [&scheduler, waiting, timer](StatusOr<Lsn> result) {
    scheduler.CancelTimer(timer);
    if (*waiting != nullptr) std::exchange(*waiting, nullptr)(std::move(result));
  };
}

Task<StatusOr<Lsn>> Appender::Append(std::string payload) {
  return Append(std::move(payload), Instant::Max());
}

Task<StatusOr<Lsn>> Appender::Append(std::string payload, Instant deadline) {
  using Waiter = async::Completer<StatusOr<Lsn>>;
  auto start = [this, payload = std::move(payload), deadline](Waiter completer) {
    std::string_view view = payload;
    AppendAll({&view, 1}, RecordDone(std::move(completer)), deadline);
  };
  return Waiter::Await(context_.env().scheduler(), std::move(start));
}

Task<StatusOr<Lsn>> Appender::AppendAll(std::vector<std::string> payloads, Instant deadline) {
  using Waiter = async::Completer<StatusOr<Lsn>>;
  auto start = [this, payloads = std::move(payloads), deadline](Waiter completer) {
    std::vector<std::string_view> views(payloads.begin(), payloads.end());
    AppendAll(views, RecordDone(std::move(completer)), deadline);
  };
  return Waiter::Await(context_.env().scheduler(), std::move(start));
}

void Appender::SeeAcknowledged(absl::AnyInvocable<void(RecordRun)> see) {
  core_.WantAcknowledged();
  see_acknowledged_ = std::move(see);
}

void Appender::GiveUp(const Status& why) {
  core_.GiveUp(why);
  Deliver();
}

void Appender::PumpSoon() {
  // Later, so that all records of one turn of the loop share a batch.
  if (pump_posted_) return;
  pump_posted_ = true;
  context_.env().scheduler().Post([this, alive = alive_] {
    if (!*alive) return;
    pump_posted_ = false;
    Pump();
    if (closing_) settled_.NotifyAll();
  });
}

void Appender::Pump() {
  if (closing_ && core_.all_told()) return;
  if (!watch_ && !core_.idle()) WatchSoon();
  if (!moving_ && !core_.idle() && MustMove()) {
    moving_ = true;
    tasks_.Spawn(Move());
  }
  if (moving_ || freshening_ || loglet_ == nullptr || core_.idle()) return;
  Instant now = context_.env().scheduler().Now();
  if (core_.nothing_sent() && now - last_sent_ > kIdle) {
    freshening_ = true;
    tasks_.Spawn(Freshen());
    return;
  }
  if (core_.next_is_small() && now < last_sent_ + core_.gather()) return PumpLater();
  last_sent_ = now;
  Send();
}

bool Appender::MustMove() {
  if (loglet_ == nullptr || core_.must_move()) return true;
  if (!core_.conditional() || !core_.nothing_sent()) return false;
  return !loglet_->appends_conditionally() || core_.must_check_tail(loglet_->TailHint());
}

void Appender::PumpLater() {
  if (std::exchange(pump_timed_, true)) return;
  context_.env().scheduler().StartTimer(last_sent_ + core_.gather(), [this, alive = alive_] {
    if (!*alive) return;
    pump_timed_ = false;
    Pump();
  });
}

void Appender::Send() {
  std::shared_ptr<loglets::Loglet> loglet = loglet_;
  while (std::optional<Batch> batch = core_.NextSend(loglet->TailHint())) {
    SeqNo first = batch->header.first;
    uint32_t count = batch->header.count;
    loglet->Append(*std::move(batch),
                   [this, alive = alive_, first, count](StatusOr<Offset> result) {
                     if (!*alive) return;
                     ++answers_;
                     if (result.ok())
                       reconfigurer_.claimer().OnAcknowledged(segment_, *result, count);
                     Offset known_tail = result.ok() ? Offset() : loglet_->TailHint();
                     core_.OnResult(first, std::move(result), known_tail);
                     Deliver();
                     PumpSoon();
                   });
  }
}

void Appender::WatchSoon() {
  if (watch_ || !context_.factory().services().full_disks) return;
  async::Scheduler& scheduler = context_.env().scheduler();
  watch_ = scheduler.StartTimer(scheduler.Now() + kPatience, [this, answers = answers_] {
    watch_.reset();
    if (core_.all_told()) return;
    if (answers != answers_) return WatchSoon();
    tasks_.Spawn(AskWhy());
  });
}

Task<void> Appender::AskWhy() {
  uint64_t answers = answers_;
  Task<loglets::FullDisks> ask = context_.factory().services().full_disks();
  loglets::FullDisks full = co_await std::move(ask);
  std::string why = NoRoom(full);
  if (answers == answers_ && !why.empty()) {
    core_.GiveUp(absl::ResourceExhaustedError(why));
    Deliver();
  }
  if (!core_.all_told() && !closing_) WatchSoon();
}

// Who keeps the log from taking records: "" if it could do without those that are full.
std::string Appender::NoRoom(const loglets::FullDisks& full) const {
  if (moving_ && !full.engine.empty()) return full.engine;
  const Proposal& made = context_.chain()->last().made;
  StatusOr<loglets::LogletKind*> kind = context_.factory().Find(made.kind);
  loglets::Needs needs;
  if (kind.ok()) needs = (*kind)->NeedsOf(made.params);
  // On the way to another segment the chain has to change.
  bool chain = moving_ && full.chains;
  std::string text;
  for (const loglets::FullDisk& disk : full.nodes) {
    auto same = [&disk](const loglets::NodeLife& life) { return life.node == disk.node; };
    bool member = std::any_of(needs.some_of.begin(), needs.some_of.end(), same);
    if (!member && !chain) continue;
    absl::StrAppend(&text, text.empty() ? "" : "; ", "node ", disk.node.value(), ": ", disk.what);
  }
  auto lacks_room = [&full](const loglets::Needs& group) {
    auto has_room = [&full](const loglets::NodeLife& life) {
      return std::ranges::find(full.nodes, life.node, &loglets::FullDisk::node) == full.nodes.end();
    };
    return std::cmp_less(std::ranges::count_if(group.some_of, has_room), group.acknowledging());
  };
  return chain || std::ranges::any_of(needs.groups(), lacks_room) ? text : "";
}

Task<void> Appender::Freshen() {
  std::shared_ptr<loglets::Loglet> loglet = loglet_;
  co_await loglet->RefreshTailHint();
  freshening_ = false;
  last_sent_ = context_.env().scheduler().Now();
  PumpSoon();
}

void Appender::Deliver() {
  delivering_ = true;
  for (auto& [lsn, batch] : core_.TakeAcknowledged()) {
    const BatchHeader& header = batch.header;
    RecordRun run;
    run.begin = lsn;
    run.end = lsn + header.count;
    run.first_id = {header.writer, header.first};
    run.body = std::move(batch.body);
    see_acknowledged_(std::move(run));
  }
  size_t delivered = 0;
  for (auto& [done, result] : core_.TakeCompletions()) {
    done(std::move(result));
    // What the first ones append again is on its way while the rest is told.
    if (++delivered % kDeliverAtOnce == 0) Pump();
  }
  delivering_ = false;
  if (core_.all_told()) settled_.NotifyAll();
}

Task<void> Appender::Move() {
  for (;;) {
    Status moved = co_await MoveOnce();
    if (moved.ok() || (closing_ && core_.all_told())) break;
    bool final = absl::IsInternal(moved) || absl::IsFailedPrecondition(moved) ||
                 absl::IsCancelled(moved) || absl::IsDataLoss(moved) ||
                 absl::IsInvalidArgument(moved) || absl::IsPermissionDenied(moved) ||
                 absl::IsUnimplemented(moved) || context_.deleted() ||
                 context_.env().scheduler().stopping();
    if (final) {
      // Later appends come here again and get the same answer, or a better one.
      core_.FailAll(moved);
      loglet_ = nullptr;
      break;
    }
    Status slept = co_await context_.env().scheduler().Sleep(kRetry);
    if (!slept.ok()) continue;  // the next attempt ends with kCancelled
  }
  moving_ = false;
  Deliver();
  PumpSoon();
}

Task<Status> Appender::MoveOnce() {
  if (context_.env().scheduler().stopping()) co_return absl::CancelledError("stopping");
  if (core_.must_move()) {
    Status helped = co_await reconfigurer_.Help(segment_.index);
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

Task<Status> Appender::EnterLastSegment() {
  std::shared_ptr<const Chain> chain = context_.chain();
  if (chain->deleted()) co_return context_.Deleted();
  if (chain->ended()) {
    co_return absl::FailedPreconditionError("the log has ended: " +
                                            Printable(chain->last().made.reason));
  }
  Segment last = chain->last();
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
      core_.ResolveFound(each.first, it->second);
    } else if (it != findings.found.end()) {
      core_.ResolveUnknown(
          each.first, absl::UnknownError(
                          absl::StrCat("stored at ", (segment_.base + it->second.value()).value(),
                                       ", but on fewer disks than the log promises")));
    } else if (each.from < findings.lost_end) {
      core_.ResolveUnknown(each.first,
                           absl::UnknownError("the range that tells is trimmed or lost"));
    } else {
      core_.ResolveAbsent(each.first);
    }
  }
  co_return absl::OkStatus();
}

Task<void> Appender::Flush() {
  while (!core_.all_told()) {
    Status waited = co_await settled_.Wait();
    if (!waited.ok()) break;  // stopping: every open append ends with an answer of its own
  }
}

Task<void> Appender::Close() {
  co_await Flush();
  closing_ = true;
  if (watch_) context_.env().scheduler().CancelTimer(*watch_);
  watch_.reset();
  co_await tasks_.Join();
  // Whoever told the last results, and the pump that follows, still refer to this handle.
  PumpSoon();
  while (pump_posted_ || delivering_) co_await settled_.Wait();
}

}  // namespace vlog::virtuallog

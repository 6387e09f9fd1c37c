#include "virtuallog/appender.h"
#include "async/cancellation.h"
#include "env/inspector.h"

#include <algorithm>
#include <map>

namespace vlog::virtuallog {
namespace {

// A handle that sent nothing for so long has the committed tail told anew before it sends: what
// lies between that tail and the segment's end is read if the outcome of a batch is unknown.
constexpr Duration kIdle = std::chrono::seconds(1);
constexpr size_t kDeliverAtOnce = 256;
// Without any answer for so long the nodes are asked whether their disks are full.
constexpr Duration kPatience = std::chrono::seconds(5);

SendWindow WindowOf(const AppenderOptions& options) {
  const size_t local = std::clamp<size_t>(options.window, 1, loglets::kMaxAppendWindow);
  return SendWindow(local, local < AppenderOptions().window ? local : loglets::kMaxAppendWindow);
}

AppenderOptions WithWindow(AppenderOptions options, size_t window) {
  options.window = window;
  return options;
}

}  // namespace

Appender::Appender(LogContext& context, Reconfigurer& reconfigurer, AppenderOptions options)
    : context_(context),
      reconfigurer_(reconfigurer),
      window_(WindowOf(options)),
      core_(WriterId(context.env().RandomId()), WithWindow(options, window_.most())),
      settled_(context.env().scheduler()),
      tasks_(context.env().scheduler()) {}

void Appender::Append(std::string_view payload, RecordDone done) {
  AppendAll({&payload, 1}, std::move(done));
}

void Appender::AppendAll(std::span<const std::string_view> payloads, RecordDone done,
                         Instant deadline) {
  if (deadline != Instant::Max()) done = WithDeadline(deadline, std::move(done));
  AppendPrefixed({}, payloads, std::move(done));
}

void Appender::AppendPrefixed(std::string_view prefix, std::span<const std::string_view> payloads,
                              RecordDone done) {
  Status taken = closing_ ? absl::CancelledError("the log handle is closed")
                          : core_.Submit(prefix, payloads, done);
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
    if (*alive && core_.conditional())
      GiveUp(absl::DeadlineExceededError("the deadline passed before the append was acknowledged"));
    if (*waiting == nullptr) return;
    std::exchange(*waiting, nullptr)(
        absl::UnknownError("the deadline passed; the record may still be appended"));
  });
  return [&scheduler, waiting, timer](StatusOr<Lsn> result) {
    scheduler.CancelTimer(timer);
    if (*waiting != nullptr) std::exchange(*waiting, nullptr)(std::move(result));
  };
}

Task<StatusOr<Lsn>> Appender::UnlessCancelled(Task<StatusOr<Lsn>> append) {
  const auto caller = co_await boost::asio::this_coro::cancellation_state;
  if (!caller.slot().is_connected()) co_return co_await std::move(append);
  // What the other callers of a conditional appender are told if their appends were not sent.
  static const Status kOvertaken = absl::UnavailableError("an earlier append was cancelled");
  auto call = async::Detach(&context_.tasks(), std::move(append), [this, alive = alive_] {
    if (*alive && core_.conditional()) GiveUp(kOvertaken);
    return async::CancelledInDoubt();
  });
  const StatusOr<Lsn> result = co_await std::move(call);
  if (async::IsCancelled(caller) && result.status() == kOvertaken) co_return async::CallCancelled();
  co_return result;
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
  return UnlessCancelled(Waiter::Await(context_.env().scheduler(), std::move(start)));
}

Task<StatusOr<Lsn>> Appender::AppendAll(std::vector<std::string> payloads, Instant deadline) {
  using Waiter = async::Completer<StatusOr<Lsn>>;
  auto start = [this, payloads = std::move(payloads), deadline](Waiter completer) {
    std::vector<std::string_view> views(payloads.begin(), payloads.end());
    AppendAll(views, RecordDone(std::move(completer)), deadline);
  };
  return UnlessCancelled(Waiter::Await(context_.env().scheduler(), std::move(start)));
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
  if (moving_ || freshening_ || early_ || loglet_ == nullptr || core_.idle()) return;
  Instant now = context_.env().scheduler().Now();
  if (core_.nothing_sent() && now - last_sent_ > kIdle) {
    freshening_ = true;
    tasks_.Spawn(Freshen());
    return;
  }
  if (core_.next_is_small() && now < last_sent_ + core_.gather())
    return PumpAt(last_sent_ + core_.gather());
  last_sent_ = now;
  Send();
}

bool Appender::MustMove() {
  if (early_) return !core_.all_told();
  if (loglet_ == nullptr || core_.must_move()) return true;
  if (!core_.conditional() || !core_.nothing_sent()) return false;
  return !loglet_->appends_conditionally() || core_.must_check_tail(loglet_->TailHint());
}

void Appender::PumpAt(Instant when) {
  if (std::exchange(pump_timed_, true)) return;
  context_.env().scheduler().StartTimer(when, [this, alive = alive_] {
    if (!*alive) return;
    pump_timed_ = false;
    Pump();
  });
}

void Appender::Send() {
  std::shared_ptr<loglets::Loglet> loglet = loglet_;
  const Instant now = context_.env().scheduler().Now();
  // A writer that is far from the leader needs two round trips.
  const Duration distance = DistanceOf(context_.round_trip());
  for (;;) {
    const Instant opens =
        window_.OpensAt(core_.in_flight(), std::clamp(latency_, distance, 2 * distance));
    if (opens == Instant::Max()) return;
    if (now < opens && !early_) return PumpAt(opens);
    std::optional<Batch> batch = core_.NextSend(loglet->TailHint());
    if (!batch) return;
    window_.Sent(now);
    auto answered = [this, alive = alive_, first = batch->header.first, count = batch->header.count,
                     now, taken_back = taken_back_](StatusOr<Offset> result) {
      if (!*alive || taken_back != taken_back_) return;
      if (early_) return early_->answers.push_back({first, count, std::move(result)});
      latency_ = context_.env().scheduler().Now() - now;
      Take({first, count, std::move(result)});
      Deliver();
      PumpSoon();
    };
    loglet->Append(*std::move(batch), std::move(answered));
  }
}

void Appender::Take(Answer answer) {
  ++answers_;
  if (answer.result.ok()) {
    reconfigurer_.claimer().OnAcknowledged(segment_, *answer.result, answer.count);
    ShowAcknowledged(segment_, answer.first, *answer.result, /*after_seal=*/false);
  }
  Offset known_tail = answer.result.ok() ? Offset() : loglet_->TailHint();
  core_.OnResult(answer.first, std::move(answer.result), known_tail);
}

void Appender::ShowAcknowledged(const Segment& segment, SeqNo first, Offset offset,
                                bool after_seal) {
  if (env::Inspector* inspector = context_.env().inspector()) {
    env::Acknowledgement batch = context_.ToInspect(segment, offset, {core_.writer(), first});
    batch.after_seal = after_seal;
    inspector->OnAcknowledged(std::move(batch));
  }
}

void Appender::WatchSoon() {
  if (watch_ || !context_.factory().services().full_disks) return;
  async::Scheduler& scheduler = context_.env().scheduler();
  delivered_ = false;
  watch_ = scheduler.StartTimer(scheduler.Now() + kPatience, [this, answers = answers_] {
    watch_.reset();
    if (core_.all_told()) return;
    if (!delivered_) context_.outage().AppendsStalled(kPatience);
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
  StatusOr<loglets::LogletKind*> kind = context_.factory().KindOf(made);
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
    delivered_ = true;
    if (result.ok()) context_.outage().Appended();
    done(std::move(result));
    // What the first ones append again is on its way while the rest is told.
    if (++delivered % kDeliverAtOnce == 0) Pump();
  }
  delivering_ = false;
  if (core_.all_told()) settled_.NotifyAll();
}

Task<Status> Appender::Flush() {
  Status waited;
  while (waited.ok() && !core_.all_told()) waited = co_await async::WaitOrCancel(&settled_);
  co_return waited;
}

Task<void> Appender::Close(Instant deadline) {
  VLOG_CO_CANCELLABLE(async::Shield(Close(deadline)));
  // If the scheduler stops, every open append gets an answer of its own.
  Status waited;
  while (waited.ok() && !core_.all_told()) waited = co_await settled_.Wait(deadline);
  if (absl::IsDeadlineExceeded(waited)) GiveUp(absl::CancelledError("the appender is closed"));
  closing_ = true;
  if (watch_) context_.env().scheduler().CancelTimer(*watch_);
  watch_.reset();
  co_await tasks_.Join();
  // The pump would start tasks for the records that a stopped scheduler has left.
  if (!core_.all_told()) GiveUp(absl::CancelledError("shutting down"));
  // Whoever told the last results, and the pump that follows, still refer to this handle.
  PumpSoon();
  while (pump_posted_ || delivering_) (void)co_await settled_.Wait();
}

}  // namespace vlog::virtuallog

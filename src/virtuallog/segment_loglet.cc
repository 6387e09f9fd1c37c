#include "virtuallog/segment_loglet.h"

#include <algorithm>
#include <utility>

#include "env/inspector.h"
#include "virtuallog/hidden_records.h"
#include "virtuallog/log_context.h"

namespace vlog::virtuallog {
namespace {

using loglets::Loglet;
using loglets::ReadResult;
using loglets::Sealed;
using loglets::Tail;

// Without an answer for so long, news of the chain are waited for; then the chain is read again.
constexpr Duration kNotice = std::chrono::milliseconds(20);
constexpr Duration kBound = std::chrono::milliseconds(250);
// For answers that are on their way while the end is learnt: a sequencer answers what it has taken
// before anybody hears of the seal.
constexpr Duration kGrace = std::chrono::milliseconds(5);
// A wait for the tail that nobody needs any more ends within this, if the loglet cannot end it.
constexpr Duration kPiece = std::chrono::milliseconds(500);

Status Ended() {
  return absl::FailedPreconditionError("the segment is sealed and has a successor");
}
Status Trimmed() {
  return absl::OutOfRangeError("trimmed: the segment was dropped from the log's chain");
}

}  // namespace

std::optional<Offset> EndIn(const Chain& chain, const Segment& segment) {
  if (chain.last().index <= segment.index) return std::nullopt;
  if (chain.Find(segment.index) != nullptr) {
    return Offset(*chain.EndOf(segment.index) - segment.base);
  }
  if (!chain.Truncated(segment)) return Offset();
  return std::nullopt;
}

SegmentLoglet::SegmentLoglet(LogContext& context, Segment segment, std::shared_ptr<Loglet> loglet,
                             bool opened_with_end)
    : context_(context),
      segment_(std::move(segment)),
      intended_(context.chain()->last().index < segment_.index),
      loglet_(std::move(loglet)),
      home_(segment_.made.params),
      opened_with_end_(opened_with_end),
      flights_(std::make_shared<Flights>()),
      fully_sealed_(context.env().scheduler()) {
  ChainChanged();
}

SegmentLoglet::OpenCall::OpenCall(SegmentLoglet* owner)
    : owner_(owner), number_(owner->next_number_++) {
  owner_->calls_[number_] = owner_->context_.env().scheduler().Now();
  owner_->Guard();
}

bool SegmentLoglet::Dropped() const {
  std::shared_ptr<const Chain> chain = context_.chain();
  bool replaced = chain->Find(segment_.index) != chain->Find(segment_);
  return replaced || chain->Truncated(segment_);
}

// ---- the chain's word ----

void SegmentLoglet::ChainChanged() {
  std::shared_ptr<const Chain> chain = context_.chain();
  if (intended_ && chain->last().index >= segment_.index) {
    intended_ = false;
    const Segment* held = chain->Find(segment_);
    ended_ = held == nullptr;
    if (ended_) return loglet_->StopAppends();
    segment_.base = held->base;
  }
  if (ended_ || chain->last().index <= segment_.index) return;
  ended_ = true;
  end_ = EndIn(*chain, segment_);
  if (!opened_with_end_) committed_ = loglet_->TailHint();
  for (auto& [number, over] : races_) over->NotifyAll();
  EndWaits();
  if (flights_->empty()) return;
  async::Scheduler& scheduler = context_.env().scheduler();
  scheduler.StartTimer(scheduler.Now() + context_.round_trip().Needed().Exchange(kGrace),
                       [weak = weak_from_this()] {
                         if (std::shared_ptr<SegmentLoglet> self = weak.lock()) self->Flush();
                       });
}

void SegmentLoglet::Flush() {
  for (auto& [number, flight] : std::exchange(*flights_, {})) {
    if (flight.sent) {
      flight.done(
          absl::UnknownError("append outcome unknown: the segment was sealed before a reply"));
    } else {
      flight.done(Ended());
    }
  }
}

void SegmentLoglet::Guard() {
  if (guarded_ || ended_) return;
  guarded_ = true;
  Duration wait = context_.watching() ? kBound : kNotice;
  async::Scheduler& scheduler = context_.env().scheduler();
  Instant since = scheduler.Now();
  if (!flights_->empty() && since - flights_->begin()->second.since < wait)
    since = flights_->begin()->second.since;
  scheduler.StartTimer(since + wait, [weak = weak_from_this()] {
    if (std::shared_ptr<SegmentLoglet> self = weak.lock()) self->Tick();
  });
}

void SegmentLoglet::Tick() {
  guarded_ = false;
  if (ended_ || (flights_->empty() && calls_.empty())) return;
  Instant now = context_.env().scheduler().Now();
  Instant oldest = now;
  if (!flights_->empty()) oldest = flights_->begin()->second.since;
  if (!calls_.empty()) oldest = std::min(oldest, calls_.begin()->second);
  if (now - oldest >= kNotice) context_.WatchSoon();
  if (now - oldest >= context_.round_trip().Nested(kBound) && now >= poll_at_ &&
      context_.budget().polls.Take(now)) {
    poll_at_ = now + PauseInOutage(kBound, now - oldest);
    context_.RefreshSoon();
  }
  Guard();
}

Task<StatusOr<std::shared_ptr<Loglet>>> SegmentLoglet::Current() {
  if (ended_ && !end_) co_return Trimmed();
  std::string home = HomeNow();
  if (!end_ || (opened_with_end_ && home == home_)) co_return loglet_;
  StatusOr<loglets::LogletKind*> kind = context_.factory().KindOf(segment_.made);
  VLOG_CO_RETURN_IF_ERROR(kind);
  StatusOr<std::shared_ptr<Loglet>> opened =
      co_await (*kind)->Open(context_.IdOf(segment_), home, end_);
  VLOG_CO_RETURN_IF_ERROR(opened);
  trimmed_ = TrimHint();
  opened_with_end_ = true;
  home_ = std::move(home);
  loglet_ = *opened;
  co_return loglet_;
}

std::string SegmentLoglet::HomeNow() const {
  const Segment* now = context_.chain()->Find(segment_);
  return now == nullptr ? home_ : now->made.params;
}

// ---- calls that are given up when the segment ends ----

template <typename T>
Task<void> SegmentLoglet::Fetch(std::shared_ptr<Loglet>, Task<StatusOr<T>> call,
                                std::shared_ptr<Answer<T>> answer) {
  StatusOr<T> value = co_await std::move(call);
  answer->value.emplace(std::move(value));
  answer->came->NotifyAll();
}

template <typename T>
Task<std::optional<StatusOr<T>>> SegmentLoglet::Race(std::shared_ptr<Loglet> loglet,
                                                     Task<StatusOr<T>> call) {
  auto answer = std::make_shared<Answer<T>>();
  answer->came = std::make_shared<async::Event>(context_.env().scheduler());
  bool ended = ended_;
  uint64_t number = next_number_++;
  races_[number] = answer->came;
  context_.tasks().Spawn(Fetch<T>(std::move(loglet), std::move(call), answer));
  while (!answer->value && ended_ == ended) {
    Status waited = co_await answer->came->Wait();
    if (!waited.ok() && !answer->value) answer->value.emplace(waited);
  }
  races_.erase(number);
  co_return answer->value;
}

Task<StatusOr<Tail>> SegmentLoglet::CheckTail() {
  std::shared_ptr<SegmentLoglet> self = shared_from_this();
  if (ended_) co_return SealedTail();
  OpenCall waits(this);
  std::shared_ptr<Loglet> loglet = loglet_;
  Task<StatusOr<Tail>> call = loglet->CheckTail();
  std::optional<StatusOr<Tail>> tail = co_await Race<Tail>(loglet, std::move(call));
  if (tail && tail->ok()) co_return **tail;
  if (!ended_) co_await context_.RefreshWithin(context_.round_trip().Nested(kBound));
  if (ended_) co_return SealedTail();
  co_return tail->status();
}

Offset SegmentLoglet::TailHint() { return end_ ? *end_ : loglet_->TailHint(); }

Task<void> SegmentLoglet::RefreshTailHint() {
  std::shared_ptr<Loglet> loglet = loglet_;
  if (!end_) co_await loglet->RefreshTailHint();
}

Task<StatusOr<Tail>> SegmentLoglet::AwaitTail(Offset beyond, Instant deadline) {
  std::shared_ptr<SegmentLoglet> self = shared_from_this();
  context_.WatchSoon();
  async::Scheduler& scheduler = context_.env().scheduler();
  while (!ended_) {
    std::shared_ptr<Loglet> loglet = loglet_;
    const bool whole = loglet->ends_waits() && !context_.closing();
    Instant until = deadline;
    if (!whole) until = std::min(until, scheduler.Now() + context_.round_trip().Nested(kPiece));
    Task<StatusOr<Tail>> call = loglet->AwaitTail(beyond, until);
    std::optional<StatusOr<Tail>> tail = co_await Race<Tail>(loglet, std::move(call));
    if (!tail) break;
    bool over = whole || !absl::IsDeadlineExceeded(tail->status()) || scheduler.Now() >= deadline;
    if (over) co_return *std::move(tail);
  }
  co_return SealedTail();
}

Task<void> SegmentLoglet::SealInFull(std::shared_ptr<SegmentLoglet> self, std::string proposal) {
  const std::shared_ptr<Loglet> loglet = self->loglet_;
  (void)co_await loglet->Seal(std::move(proposal));
  if (--self->full_seals_ == 0) self->fully_sealed_.NotifyAll();
}

Task<StatusOr<Sealed>> SegmentLoglet::SealEarly(std::string proposal) {
  if (!ended_ && loglet_->seals_early()) {
    ++full_seals_;
    context_.tasks().Spawn(SealInFull(shared_from_this(), proposal));
  }
  return SealBy(&Loglet::SealEarly, std::move(proposal));
}

Task<void> SegmentLoglet::AwaitFullSeals() {
  const std::shared_ptr<SegmentLoglet> self = shared_from_this();
  for (Status waited; waited.ok() && full_seals_ > 0;) waited = co_await fully_sealed_.Wait();
}

Task<StatusOr<Sealed>> SegmentLoglet::SealBy(decltype(&Loglet::Seal) method, std::string proposal) {
  std::shared_ptr<SegmentLoglet> self = shared_from_this();
  if (ended_) co_return Ended();
  OpenCall waits(this);
  std::shared_ptr<Loglet> loglet = loglet_;
  Task<StatusOr<Sealed>> call = ((*loglet).*method)(std::move(proposal));
  std::optional<StatusOr<Sealed>> sealed = co_await Race<Sealed>(loglet, std::move(call));
  if (sealed && sealed->ok()) {
    if (env::Inspector* inspector = context_.env().inspector())
      inspector->OnSealed({context_.IdOf(segment_), segment_.made.kind, segment_.made.params});
    co_return *std::move(sealed);
  }
  if (!ended_) co_await context_.RefreshWithin(context_.round_trip().Nested(kBound));
  if (ended_) co_return Ended();
  co_return sealed->status();
}

Task<StatusOr<Offset>> SegmentLoglet::Trim(Offset to) {
  std::shared_ptr<SegmentLoglet> self = shared_from_this();
  OpenCall waits(this);
  for (;;) {
    bool ended = ended_;
    StatusOr<std::shared_ptr<Loglet>> loglet = co_await Current();
    VLOG_CO_RETURN_IF_ERROR(loglet);
    // A replica takes everything up to the end of a trimmed batch for committed.
    Offset allowed = to;
    if (!HasCopies(context_, segment_.index)) allowed = co_await (*loglet)->FindCommitted(to);
    Task<StatusOr<Offset>> call = (*loglet)->Trim(std::min(to, allowed));
    std::optional<StatusOr<Offset>> trimmed = co_await Race<Offset>(*loglet, std::move(call));
    bool failed = trimmed && !trimmed->ok() && !absl::IsOutOfRange(trimmed->status());
    if (failed && !ended_) co_await context_.RefreshWithin(context_.round_trip().Nested(kBound));
    // Who learns the end in between asks again: the loglet did not know how far it may go.
    if (ended_ != ended) continue;
    if (failed && Dropped()) co_return Trimmed();
    co_return *std::move(trimmed);
  }
}

Offset SegmentLoglet::TrimHint() { return std::max(trimmed_, loglet_->TrimHint()); }

Task<void> SegmentLoglet::RefreshTrimHint(Instant since) {
  const std::shared_ptr<SegmentLoglet> self = shared_from_this();
  const StatusOr<std::shared_ptr<Loglet>> loglet = co_await Current();
  if (!loglet.ok()) co_return;
  co_await (*loglet)->RefreshTrimHint(since);
  trimmed_ = std::max(trimmed_, (*loglet)->TrimHint());
}

Task<Offset> SegmentLoglet::FindCommitted(Offset wanted) {
  const std::shared_ptr<SegmentLoglet> self = shared_from_this();
  if (committed_ >= wanted) co_return committed_;
  const StatusOr<std::shared_ptr<Loglet>> loglet = co_await Current();
  if (!loglet.ok()) co_return committed_;
  const Offset found = co_await (*loglet)->FindCommitted(wanted);
  co_return committed_ = std::max(committed_, found);
}

// ---- reads: every kind ends them by itself ----

Task<StatusOr<ReadResult>> SegmentLoglet::ReadBy(decltype(&Loglet::Read) method, Offset from,
                                                 Offset to, size_t max_bytes) {
  std::shared_ptr<SegmentLoglet> self = shared_from_this();
  OpenCall waits(this);
  for (;;) {
    StatusOr<std::shared_ptr<Loglet>> loglet = co_await Current();
    VLOG_CO_RETURN_IF_ERROR(loglet);
    if (from < trimmed_) co_return Trimmed();
    std::shared_ptr<Loglet> keep = *loglet;
    std::string home = home_;
    Task<StatusOr<ReadResult>> reading = ((*keep).*method)(from, to, max_bytes);
    StatusOr<ReadResult> read = co_await std::move(reading);
    bool lost = read.ok() && read->batches.empty();
    if (!lost && !absl::IsUnavailable(read.status())) co_return read;
    if (lost) {
      // Its servers may lack it because it is elsewhere by now.
      Status fresh = co_await context_.Refresh();
      VLOG_CO_RETURN_IF_ERROR(fresh);
    } else {
      co_await context_.RefreshWithin(context_.round_trip().Nested(kBound));
    }
    if (Dropped()) co_return Trimmed();
    if (HomeNow() == home) co_return read;
  }
}

// ---- appends ----

void SegmentLoglet::Append(Batch batch, loglets::AppendDone done) {
  async::Scheduler& scheduler = context_.env().scheduler();
  if (ended_ && flights_->empty()) {
    scheduler.Post([done = std::move(done)]() mutable { done(Ended()); });
    return;
  }
  uint64_t number = next_number_++;
  Flight& flight = (*flights_)[number];
  flight.since = scheduler.Now();
  flight.sent = !ended_;
  flight.done = std::move(done);
  if (ended_) return;  // told in order, behind those before it
  Guard();
  loglet_->Append(std::move(batch), [flights = flights_, number](StatusOr<Offset> result) {
    auto it = flights->find(number);
    if (it == flights->end()) return;  // told already
    loglets::AppendDone answered = std::move(it->second.done);
    flights->erase(it);
    answered(std::move(result));
  });
}

}  // namespace vlog::virtuallog

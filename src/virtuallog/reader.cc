#include "virtuallog/reader_impl.h"

#include <algorithm>
#include "async/timer.h"
#include "base/backoff.h"
#include "base/user_text.h"
#include "env/inspector.h"
#include "virtuallog/hidden_records.h"
#include "virtuallog/read_aheads.h"
#include "virtuallog/trim_check.h"

namespace vlog::virtuallog {
namespace {

// Without anything new for so long the tail is checked; doubles while all stays quiet.
constexpr Duration kReadTimeout = std::chrono::milliseconds(300);
constexpr Duration kMaxReadTimeout = std::chrono::seconds(5);

// A reader may have helped with a seal or a write of the chain, but reading has no outcome that
// could be unknown to its caller.
Status ForCaller(const Status& error) {
  const bool passes =
      absl::IsUnknown(error) || absl::IsAborted(error) || absl::IsResourceExhausted(error);
  return passes ? absl::UnavailableError(error.message()) : error;
}

class Reading {
 public:
  explicit Reading(bool& reading) : reading_(reading) { reading_ = true; }
  Reading(const Reading&) = delete;
  Reading& operator=(const Reading&) = delete;
  ~Reading() { reading_ = false; }

 private:
  bool& reading_;
};

}  // namespace

Status StillInTransfer() {
  return absl::UnavailableError(
      "the records have not arrived by the deadline; read again to continue");
}

struct Reader::Impl::Transfer {
  Transfer(async::Scheduler& scheduler, std::shared_ptr<loglets::Loglet> loglet, Offset from)
      : loglet(std::move(loglet)),
        from(from),
        least(scheduler.Now() + kLeastTransferTime),
        ended(scheduler) {}

  static Task<void> Run(std::shared_ptr<Transfer> self, Offset to, size_t max_bytes) {
    StatusOr<loglets::ReadResult> read = co_await self->loglet->Read(self->from, to, max_bytes);
    self->result = std::move(read);
    self->ended.NotifyAll();
  }

  const std::shared_ptr<loglets::Loglet> loglet;
  const Offset from;
  const Instant least;
  std::optional<StatusOr<loglets::ReadResult>> result;
  async::Event ended;
};

Task<StatusOr<loglets::ReadResult>> Reader::Impl::ReadLoglet(
    std::shared_ptr<loglets::Loglet> loglet, Offset from, Offset to) {
  std::shared_ptr<Transfer> transfer = std::exchange(transfer_, nullptr);
  if (transfer == nullptr || transfer->loglet != loglet || transfer->from != from ||
      from < loglet->TrimHint()) {
    if (transfer_deadline_ == Instant::Max())
      co_return co_await loglet->Read(from, to, read_bytes_);
    transfer = std::make_shared<Transfer>(context_.env().scheduler(), loglet, from);
    context_.tasks().Spawn(Transfer::Run(transfer, to, read_bytes_));
  }
  Status waited;
  if (!transfer->result)
    waited = co_await transfer->ended.Wait(std::max(transfer_deadline_, transfer->least));
  if (transfer->result) co_return *std::move(transfer->result);
  if (absl::IsCancelled(waited)) co_return waited;
  transfer_ = std::move(transfer);
  co_return StillInTransfer();
}

Task<StatusOr<ReadItem>> Reader::Impl::Read(Instant deadline, Instant transfer_deadline) {
  transfer_deadline_ = transfer_deadline;
  if (checks_trims_ && trim_check_ == nullptr && !context_.closing())
    trim_check_ = TrimCheck::Begin(context_, next_, started_at_);
  for (;;) {
    const Lsn begin = next_;
    StatusOr<std::optional<ReadItem>> tried = co_await TryNext(deadline, What::kRead);
    if (!tried.ok() || tried->has_value()) context_.outage().Read(tried.status());
    if (!tried.ok()) co_return ForCaller(tried.status());
    if (tried->has_value() && trim_check_ != nullptr) {
      checks_trims_ = false;
      const Lsn doubtful = co_await TrimCheck::Await(std::exchange(trim_check_, nullptr));
      const std::optional<Gap>& gap = (*tried)->gap;
      if (begin < doubtful && (!gap || gap->why != Gap::Why::kTrimmed)) {
        next_ = begin;
        continue;
      }
    }
    if (tried->has_value()) co_return **std::move(tried);
    if (stops_waiting_ || (!behind_since_ && context_.env().scheduler().Now() >= deadline))
      co_return TimedOut("no record to read before the deadline");
  }
}

Status Reader::Impl::TimedOut(const char* otherwise) const {
  const std::string repair = shows_hidden_ ? "" : DescribeRepairAt(context_, next_);
  return absl::DeadlineExceededError(repair.empty() ? otherwise : repair);
}

Task<StatusOr<ReadItem>> Reader::Impl::Look(Instant deadline) {
  for (;;) {
    StatusOr<std::optional<ReadItem>> tried = co_await TryNext(deadline, What::kLook);
    if (!tried.ok()) co_return ForCaller(tried.status());
    if (tried->has_value()) co_return ReadItem();
    if (stops_waiting_ || context_.env().scheduler().Now() >= deadline)
      co_return TimedOut("no new record before the deadline");
  }
}

void Reader::Impl::StopWaiting() {
  stops_waiting_ = true;
  if (repair_pause_ > Duration(0)) context_.news().NotifyAll();
  if (ahead_ != nullptr) ahead_->changed().NotifyAll();
  if (const auto loglet = std::exchange(polled_, {}).lock()) loglet->EndWaits();
}

Task<StatusOr<std::optional<ReadItem>>> Reader::Impl::TryNext(Instant deadline, What what) {
  std::shared_ptr<const Chain> chain = context_.chain();
  const std::optional<Instant> behind_since = std::exchange(behind_since_, std::nullopt);
  if (chain->deleted()) co_return context_.Deleted();
  // The loglets may not know of a trim of an archived log.
  if (chain->archive() != nullptr) context_.WatchSoon();
  if (const Lsn point = context_.told_trim_point(); next_ < point && !loglets_only_)
    co_return std::optional(what == What::kLook ? ReadItem() : TakeGap(point, Gap::Why::kTrimmed));
  if (Lsn first = LogletsFrom(*chain); next_ < first) {
    if (what == What::kLook) co_return std::optional<ReadItem>(ReadItem());
    if (chain->archive() != nullptr && !loglets_only_) first = chain->keeping()->floor;
    if (next_ >= first) co_return co_await ReadArchive();
    co_return std::optional<ReadItem>(TakeGap(first, Gap::Why::kTrimmed));
  }
  const Segment& segment = *chain->Find(next_);
  if (segment.is_marker()) {
    co_return absl::FailedPreconditionError("the log is permanently sealed: " +
                                            Printable(segment.made.reason));
  }
  StatusOr<std::shared_ptr<loglets::Loglet>> opened =
      ahead_ == nullptr ? nullptr : ahead_->LogletOf(segment);
  // A subscription tells the tail, so a reader that can wait for it saves that round trip.
  if (*opened == nullptr && ahead_ != nullptr && segment.index == chain->last().index &&
      deadline > context_.env().scheduler().Now() + kReadTimeout / 3)
    opened = context_.OpenAtOnce(segment);
  if (*opened == nullptr) opened = co_await context_.Open(segment);
  VLOG_CO_RETURN_IF_ERROR(opened);
  std::shared_ptr<loglets::Loglet> loglet = *opened;
  read_from_ = loglet;
  // The chain's end counts, never a closed loglet's own tail (protocols 4.3).
  std::optional<Lsn> end = chain->EndOf(segment.index);
  Offset limit = end ? Offset(*end - segment.base) : loglet->TailHint();
  Offset at(next_ - segment.base);
  // The segment may have been sealed or dropped during the opening, so the newest chain counts.
  if (segment.least_copies > 0 && context_.chain()->Find(segment.index) == nullptr)
    co_return std::optional<ReadItem>();
  const bool hides = !shows_hidden_ && !HasCopies(context_, segment.index);
  if (hides) {
    context_.WatchSoon();
    // The replicas are asked only now and then, but at once if the chain has changed.
    if (context_.env().scheduler().Now() < repair_look_at_ && context_.version() == repair_version_)
      co_return co_await AwaitRepair(nullptr, segment, deadline, what);
    repair_version_ = context_.version();
    const Offset committed = co_await loglet->FindCommitted(at + 1);
    limit = std::min(limit, committed);
    if (at >= limit) co_return co_await AwaitRepair(loglet, segment, deadline, what);
  }
  repair_pause_ = Duration(0);
  repair_look_at_ = Instant();
  // What follows here stands in a chain that cannot be read.
  if (at >= limit && absl::IsDataLoss(context_.broken())) co_return context_.broken();
  if (at < limit) quiet_since_.reset();
  if (at < limit && std::exchange(check_failed_, false))
    context_.outage().Checked(absl::OkStatus());
  if (at < limit && what == What::kLook) co_return std::optional<ReadItem>(ReadItem());
  if (loglet->pushes() && (at >= limit || ahead_ != nullptr)) context_.WatchSoon();
  // Reads of single batches need no read-ahead. No news of a chain that came during the opening
  // would end a wait.
  const bool pushes = loglet->pushes() && !loglets_only_ && !hides &&
                      (read_bytes_ > 1 || at >= limit || ahead_ != nullptr) &&
                      chain == context_.chain() && transfer_ == nullptr;
  if (pushes && ahead_ == nullptr) ahead_ = context_.read_aheads().Lend(next_);
  if (pushes) ahead_->Follow(segment, loglet, at, limit, expected_end_);
  if (pushes && at < limit && ahead_->has_batches())
    co_return std::optional(TakeBatches(ahead_->Take(read_bytes_), segment, limit));
  if (stops_waiting_) co_return std::optional<ReadItem>();
  Status waited;
  if (pushes && ahead_->subscribed()) {
    quiet_since_.reset();
    if (at < limit) behind_since_ = behind_since.value_or(context_.env().scheduler().Now());
    waited = co_await AwaitPush(deadline, at < limit);
  } else if (at < limit) {
    co_return co_await ReadSegment(loglet, segment, limit);
  } else {
    transfer_ = nullptr;
    polled_ = loglet;
    const Instant tick = async::TickAfter(context_.env().scheduler().Now() + async::kTickPeriod);
    if (what == What::kLook && !loglet->ends_waits()) deadline = std::min(deadline, tick);
    waited = co_await Poll(loglet, segment, deadline);
  }
  VLOG_CO_RETURN_IF_ERROR(waited);
  co_return std::optional<ReadItem>();
}

Task<Status> Reader::Impl::AwaitPush(Instant deadline, bool behind) {
  if (behind) {
    const Instant urge_at = ahead_->Urge(*behind_since_);
    if (!ahead_->subscribed()) co_return absl::OkStatus();
    deadline = std::min(urge_at, std::max(transfer_deadline_, *behind_since_ + kLeastTransferTime));
  }
  const std::shared_ptr<ReadAhead> ahead = ahead_;
  const Reading waiting(ahead->waiting);
  Status waited = co_await ahead->changed().Wait(deadline);
  if (!absl::IsDeadlineExceeded(waited)) co_return waited;
  if (behind && deadline >= std::max(transfer_deadline_, *behind_since_ + kLeastTransferTime))
    co_return StillInTransfer();
  co_return absl::OkStatus();
}

Task<Status> Reader::Impl::Poll(std::shared_ptr<loglets::Loglet> loglet, Segment segment,
                                Instant deadline) {
  const Offset at(next_ - segment.base);
  Instant now = context_.env().scheduler().Now();
  if (!quiet_since_) {
    quiet_since_ = now;
    patience_ = context_.round_trip().Nested(kReadTimeout);
  }
  Instant look_at = *quiet_since_ + patience_;
  if (patience_ == kMaxReadTimeout) look_at = async::TickAfter(look_at - async::kTickPeriod / 2);
  StatusOr<loglets::Tail> tail = co_await loglet->AwaitTail(at, std::min(deadline, look_at));
  if (absl::IsDeadlineExceeded(tail.status())) {
    if (context_.env().scheduler().Now() < look_at) co_return absl::OkStatus();
    co_return co_await LookAgain(loglet, segment);
  }
  VLOG_CO_RETURN_IF_ERROR(tail);
  if (tail->sealed) {
    // What lies between here and the end is read when the chain says where the end is.
    Status helped = co_await reconfigurer_.HelpUntil(segment.index, deadline);
    if (!helped.ok() && !absl::IsUnavailable(helped)) co_return helped;
  }
  co_return absl::OkStatus();
}

Task<Status> Reader::Impl::LookAgain(std::shared_ptr<loglets::Loglet> loglet, Segment segment) {
  quiet_since_ = context_.env().scheduler().Now();
  patience_ = std::min(2 * patience_, kMaxReadTimeout);
  context_.RefreshSoon();
  if (context_.read_only() && ahead_ != nullptr) ahead_->Polled({}, Lsn());
  if (context_.read_only()) co_return absl::OkStatus();
  // What it finds shows in the hint. Without an answer there is nothing to do but to wait on: the
  // monitor, or whoever appends, lets another segment follow.
  StatusOr<loglets::Tail> tail = co_await loglet->CheckTail();
  // Neither a sealed tail nor a record that is known already shows that the log is available.
  if (!tail.ok() || !tail->sealed) {
    check_failed_ = !tail.ok() && segment.base + loglet->TailHint().value() <= next_;
    context_.outage().Checked(tail.status());
  }
  if (absl::IsPermissionDenied(tail.status())) co_return tail.status();
  if (tail.ok() && !tail->sealed && ahead_ != nullptr) ahead_->Polled({}, Lsn());
  if (!tail.ok() || !tail->sealed) co_return absl::OkStatus();
  Status helped = co_await reconfigurer_.HelpUntil(segment.index, Instant());
  co_return absl::IsUnavailable(helped) ? absl::OkStatus() : helped;
}

Lsn Reader::Impl::LogletsFrom(const Chain& chain) const {
  const Keeping* keeping = chain.keeping();
  if (keeping == nullptr) return chain.first_lsn();
  return std::max({chain.first_lsn(), keeping->evicted, loglets_only_ ? Lsn() : keeping->floor});
}

Task<StatusOr<std::optional<ReadItem>>> Reader::Impl::ReadArchive() {
  Version known = context_.version();
  KeepRequest request;
  request.from = next_;
  request.max_bytes = read_bytes_;
  StatusOr<KeepReply> reply = co_await context_.AskKeeper(std::move(request));
  if (absl::IsOutOfRange(reply.status())) {
    Status fresh = co_await context_.Refresh();
    VLOG_CO_RETURN_IF_ERROR(fresh);
    if (context_.version() != known) co_return std::optional<ReadItem>();
    co_return absl::UnavailableError(Message(reply.status()));
  }
  // A store can fail at once, unlike a loglet, and callers retry without a pause of their own.
  if (absl::IsUnavailable(reply.status())) (void)co_await retry_.Pause();
  VLOG_CO_RETURN_IF_ERROR(reply);
  if (reply->runs.empty()) {
    if (reply->next <= next_)
      co_return absl::UnavailableError(
          "the archive returned no records at the reader's position; read again");
    Gap::Why why = reply->lost ? Gap::Why::kDataLoss : Gap::Why::kTrimmed;
    co_return std::optional<ReadItem>(TakeGap(reply->next, why));
  }
  ReadItem item;
  for (ArchivedRun& run : reply->runs) {
    item.runs.push_back({next_, next_ + run.count, {run.writer, run.first}, std::move(run.body)});
    next_ += run.count;
  }
  co_return std::optional<ReadItem>(std::move(item));
}

Task<StatusOr<std::optional<ReadItem>>> Reader::Impl::ReadSegment(
    std::shared_ptr<loglets::Loglet> loglet, Segment segment, Offset limit, bool only_gap) {
  Offset at(next_ - segment.base);
  const bool stops = next_ < expected_end_ && !only_gap;
  const Offset to = stops ? std::min(limit, Offset(expected_end_ - segment.base)) : limit;
  StatusOr<loglets::ReadResult> read = co_await ReadLoglet(loglet, at, to);
  if (absl::IsOutOfRange(read.status())) {
    // The hint is taken first, because a later one may come from an eviction that the chain read
    // below does not show.
    Lsn trimmed = segment.base + std::min(std::max(loglet->TrimHint(), at + 1), limit).value();
    Status fresh = co_await context_.Refresh();
    VLOG_CO_RETURN_IF_ERROR(fresh);
    bool moved = context_.chain()->Find(segment) == nullptr;
    if (moved || next_ < LogletsFrom(*context_.chain())) co_return std::optional<ReadItem>();
    co_return std::optional<ReadItem>(TakeGap(trimmed, Gap::Why::kTrimmed));
  }
  VLOG_CO_RETURN_IF_ERROR(read);
  if (read->batches.empty()) {
    const Archive* archive = context_.chain()->archive();
    if (archive != nullptr && next_ < archive->end && !loglets_only_) {
      co_return co_await ReadArchive();
    }
    Lsn lost_end = segment.base + std::min(read->lost_end, limit).value();
    co_return std::optional<ReadItem>(TakeGap(lost_end, Gap::Why::kDataLoss));
  }
  if (only_gap) co_return std::nullopt;
  if (ahead_ != nullptr) ahead_->Polled(read->batches, segment.base);
  co_return std::optional(TakeBatches(std::move(read->batches), segment, limit));
}

ReadItem Reader::Impl::TakeBatches(std::vector<loglets::StoredBatch> batches,
                                   const Segment& segment, Offset limit) {
  const Lsn base = segment.base;
  ReadItem item;
  item.runs.reserve(batches.size());
  for (loglets::StoredBatch& stored : batches) {
    if (stored.first >= limit) break;
    RecordRun run;
    run.begin = next_;
    run.skipped = next_ - (base + stored.first.value());
    Offset stored_end = stored.first + stored.batch.header.count;
    run.end = base + std::min(stored_end, limit).value();
    run.first_id = {stored.batch.header.writer, stored.batch.header.first + run.skipped};
    run.body = std::move(stored.batch.body);
    next_ = run.end;
    item.runs.push_back(std::move(run));
  }
  env::Inspector* inspector = context_.env().inspector();
  if (inspector != nullptr && !shows_hidden_ && !item.runs.empty()) {
    // The last batch is the one with the fewest copies.
    const loglets::StoredBatch& last = batches[item.runs.size() - 1];
    inspector->OnDelivered(context_.ToInspect(segment, last.first,
                                              {last.batch.header.writer, last.batch.header.first}));
  }
  return item;
}

ReadItem Reader::Impl::TakeGap(Lsn end, Gap::Why why) {
  ReadItem item;
  item.gap = Gap{next_, end, why};
  next_ = end;
  return item;
}

}  // namespace vlog::virtuallog

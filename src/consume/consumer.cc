#include "consume/consumer.h"

#include <algorithm>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "base/backoff.h"
#include "consume/calls.h"
#include "consume/consumer_parts.h"
#include "consume/dead_letter.h"
#include "consume/output.h"
#include "consume/retryable.h"
#include "consume/source_watch.h"

namespace vlog::consume {
namespace {

using virtuallog::ConsumerState;
using virtuallog::HeldLog;

constexpr Duration kConsumerPiece = std::chrono::milliseconds(500);  // as kLeasePiece

class LogConsumer final : public Consumer {
 public:
  LogConsumer(virtuallog::LogStore& store, const HeldLog& source, const HeldLog& state_log,
              ConsumerOptions options, Lsn end)
      : source_(source),
        scheduler_(store.env().scheduler()),
        options_(std::move(options)),
        end_(end),
        key_prefix_(absl::StrCat(source->name(), "/", options_.name, "/")),
        room_(std::max(state_log->max_record_bytes(), virtuallog::kStateOverheadBytes) -
              virtuallog::kStateOverheadBytes),
        most_records_(options_.batch),
        lease_(store, state_log, options_.lease,
               [this](ConsumerState& state) { return AdoptState(state, options_, *source_); }),
        state_(lease_.state()),
        output_(store, lease_, virtuallog::DeadLetterLogOf({source->name(), options_.name})),
        watch_(
            *source, [this] { return HasRecords(); }, [this] { JudgeSource(); }),
        changed_(scheduler_),
        expiring_(scheduler_) {
    lease_.PublishTo(&gate_->lease_until);
  }

  Task<StatusOr<Delivery>> Next(Instant deadline) override {
    Status may = Begin(/*answers=*/false);
    VLOG_CO_RETURN_IF_ERROR(may);
    auto end = absl::MakeCleanup([this] { End(); });
    if (expiring_.active() > 0) co_await expiring_.Join();
    env::Retry retry(source_->env(), &changed_);
    while (!closing_) {
      if (gate_->stopped) co_return Delivery();
      Instant until = std::min(deadline, scheduler_.Now() + kConsumerPiece);
      StatusOr<std::optional<Delivery>> step = co_await Step(until);
      if (closing_) break;
      if (gate_->stopped) {
        Return();
        continue;
      }
      if (step.ok() && step->has_value()) co_return **step;
      if (!step.ok() && !IsRetryable(step.status())) co_return Stop(step.status());
      if (!step.ok() && !absl::IsDeadlineExceeded(step.status())) {
        (void)co_await retry.Pause(deadline);
      }
      // A dead letter or a new lease is no reason to report that there is nothing.
      if (!step.ok() && scheduler_.Now() >= deadline) {
        co_return absl::DeadlineExceededError(
            "consumer '" + options_.name +
            "' has nothing to deliver yet: " + Message(step.status()));
      }
    }
    co_return Closed();
  }

  Task<Status> Ack(std::vector<std::string> outputs) override {
    if (!outputs.empty() && options_.to.empty()) {
      co_return absl::InvalidArgumentError("this consumer was opened without an output log");
    }
    Status may = Begin(/*answers=*/true);
    VLOG_CO_RETURN_IF_ERROR(may);
    auto end = absl::MakeCleanup([this] { End(); });
    if (gate_->refused && gate_->started == 0) {
      Return();
      co_return absl::AbortedError(
          "the delivery was withdrawn before the handler ran: no record was started, so none is "
          "acknowledged");
    }
    size_t count = EndDelivery();
    if (gate_->refused) count = std::min(count, gate_->started.load());
    size_t bytes = 0;
    for (const std::string& output : outputs) bytes += RecordBytes(output.size());
    if (bytes <= room_) {
      if (bytes < room_ / 4) most_records_ = std::min(options_.batch, 2 * most_records_);
      Status advanced = co_await Advance(count, std::move(outputs), /*dead=*/false);
      co_return Answer(advanced);
    }
    std::string why = absl::StrCat("the outputs take ", bytes, " bytes, but the limit is ", room_);
    most_records_ = std::max<size_t>(1, count / 2);
    Status noted;
    if (count == 1) noted = co_await CountFailure(count, why);
    co_return Answer(noted.ok() ? absl::AbortedError(why) : noted);
  }

  Task<Status> Fail(std::string error) override {
    Status may = Begin(/*answers=*/true);
    VLOG_CO_RETURN_IF_ERROR(may);
    auto end = absl::MakeCleanup([this] { End(); });
    Status counted = co_await CountFailure(EndDelivery(), std::move(error));
    co_return Answer(counted);
  }

  void Return() override {
    timed_out_ = false;
    if (EndDelivery() > 0 && singly() && state_.tries > 0) --state_.tries;
  }

  std::shared_ptr<HandlerGate> gate() override { return gate_; }
  bool holds_lease() const override { return lease_.held(); }
  std::string rival() const override { return lease_.held_by_another() ? state_.holder : ""; }

  Task<void> Close() override {
    closing_ = true;
    gate_->open = false;
    changed_.NotifyAll();
    watch_.Close();

    co_await output_.Close();
    Return();
    co_await lease_.Close();
    co_await expiring_.Join();
    while (busy_) (void)co_await changed_.Wait();
    EndDelivery();
    co_await output_.Close();  // the last call may have started it again
  }

 private:
  static Status Closed() { return absl::CancelledError("the consumer is closed"); }
  bool singly() const { return state_.cursor < state_.singly_until; }

  bool HasRecords() const {
    return reader_ != nullptr && reader_->position() > state_.cursor && stopped_.ok() &&
           lease_.held();
  }

  // No further record of the open delivery starts if the log no longer has it for this consumer.
  void JudgeSource() {
    if (!watch_.status().ok() || watch_.trim_point() > state_.cursor + gate_->started.load())
      gate_->open = false;
  }

  Status Begin(bool answers) {
    if (closing_) return Closed();
    VLOG_RETURN_IF_ERROR(stopped_);
    if (busy_)
      return absl::InvalidArgumentError("another call on this consumer is still in flight");
    if (answers && std::exchange(timed_out_, false))
      return absl::AbortedError("the handler has timed out, so its result is ignored");
    if (answers && delivered_ == 0)
      return absl::InvalidArgumentError(
          "no delivery is open; fetch records before you acknowledge or fail them");
    if (!answers && (delivered_ > 0 || timed_out_)) {
      return absl::InvalidArgumentError("acknowledge or fail the last delivery first");
    }
    busy_ = true;
    return absl::OkStatus();
  }

  void End() {
    busy_ = false;
    if (closing_) changed_.NotifyAll();
  }

  Status Stop(const Status& why) {
    // Written when the lease is released. A record's own error is kept for its dead letter.
    if (state_.tries == 0 || state_.last_error.empty()) state_.last_error = Message(why);
    stopped_ = Annotate(why, "consumer '" + options_.name + "'");
    return stopped_;
  }

  Status Answer(const Status& result) {
    if (result.ok()) return result;
    return IsRetryable(result) ? absl::AbortedError(Message(result)) : Stop(result);
  }

  // None: it has made progress. kDeadlineExceeded: it has waited in vain.
  Task<StatusOr<std::optional<Delivery>>> Step(Instant until) {
    if (!lease_.held() || token_ != lease_.token()) {
      Status resumed = co_await Resume(until);
      bool done_by_another = absl::IsDeadlineExceeded(resumed) && state_.cursor >= end_ &&
                             lease_.held_by_another() && state_.pending.records.empty();
      if (done_by_another) co_return Delivery();
      VLOG_CO_RETURN_IF_ERROR(resumed);
    }
    VLOG_CO_RETURN_IF_ERROR(output_.status());
    VLOG_CO_RETURN_IF_ERROR(watch_.status());
    if (state_.cursor < std::min(watch_.trim_point(), end_)) {
      const virtuallog::Gap trimmed{state_.cursor, watch_.trim_point()};
      co_return co_await StopAt(trimmed);
    }
    if (scheduler_.Now() < retry_at_) {
      (void)co_await changed_.Wait(std::min(until, retry_at_));
      co_return absl::DeadlineExceededError("it is backing off after a failed try");
    }
    Status read = absl::FailedPreconditionError("at the end");
    if (state_.cursor < end_) read = co_await Fill(until);
    if (absl::IsFailedPrecondition(read)) {
      Status settled = co_await output_.Settle();
      VLOG_CO_RETURN_IF_ERROR(settled);
      co_return Delivery();
    }
    VLOG_CO_RETURN_IF_ERROR(read);
    Delivery delivery = Cut();
    if (singly() && options_.tries > 0 && state_.tries >= options_.tries) {
      Status buried = co_await Bury(delivery);
      VLOG_CO_RETURN_IF_ERROR(buried);
      co_return std::nullopt;
    }
    if (singly()) {
      if (state_.tries == 0) state_.last_error.clear();
      delivery.attempt = ++state_.tries;
      delivered_ = 1;  // so that Close() takes the try back
      Status counted = co_await lease_.Commit();
      if (!counted.ok() || !lease_.held()) Return();
      VLOG_CO_RETURN_IF_ERROR(counted);
    }
    if (!lease_.held()) co_return std::nullopt;
    if (!watch_.status().ok()) {
      Return();
      co_return watch_.status();
    }
    watch_.Wake();
    delivered_ = delivery.records.size();
    gate_->started = 0;
    gate_->refused = false;
    gate_->open = true;
    gate_->started_at = source_->env().NowWithSleep();
    if (options_.timeout > Duration(0)) WatchHandler(options_.timeout);
    co_return delivery;
  }

  // Returns the number of its records.
  size_t EndDelivery() {
    gate_->open = false;
    if (watchdog_ != 0) scheduler_.CancelTimer(std::exchange(watchdog_, 0));
    return std::exchange(delivered_, 0);
  }

  void WatchHandler(Duration wait) {
    watchdog_ = scheduler_.StartTimer(scheduler_.Now() + wait, [this] {
      auto left = [this] {
        return gate_->started_at.load() + options_.timeout - source_->env().NowWithSleep();
      };
      // A record that starts meanwhile either finds the gate closed or is seen below.
      if (left() <= Duration(0)) gate_->open = false;
      if (Duration rest = left(); rest > Duration(0)) return WatchHandler(rest);
      if (gate_->started == 0) Return();
      timed_out_ = true;
      expiring_.Spawn(Expire(EndDelivery()));
    });
  }

  Task<void> Expire(size_t count) {
    std::string error = absl::StrCat("the handler timed out after ",
                                     options_.timeout / std::chrono::milliseconds(1), " ms");
    source_->env().Warn(absl::StrCat("log ", source_->name(), ": consumer '", options_.name,
                                     "': ", error, "; the lease is released for a standby"));
    if (count > 0) (void)co_await CountFailure(count, std::move(error));
    co_await lease_.Release();
  }

  // Acquires the lease, and goes on where its last holder stopped.
  Task<Status> Resume(Instant until) {
    (void)co_await output_.Settle();  // before the state is replaced
    Status acquired = co_await lease_.Acquire(until);
    if (!acquired.ok() || token_ == lease_.token()) co_return acquired;
    StatusOr<Lsn> tail = co_await source_->CheckTail();
    VLOG_CO_RETURN_IF_ERROR(tail);
    if (state_.cursor > *tail) {
      co_return absl::OutOfRangeError(
          absl::StrCat("its cursor, ", state_.cursor.value(), ", is above the log's tail, ",
                       tail->value(), ", as after a restore; seek it with 'vlog consumers seek'"));
    }
    state_.singly_until = std::min(state_.singly_until, *tail);
    token_ = lease_.token();
    reader_ = source_->NewReader(state_.cursor);
    records_.clear();
    retry_at_ = Instant();
    output_.Start();
    co_return co_await output_.Settle();
  }

  // Makes records_ hold the record at the cursor. kFailedPrecondition: the log has ended.
  Task<Status> Fill(Instant until) {
    if (reader_->position() > state_.cursor) co_return absl::OkStatus();
    StatusOr<virtuallog::ReadItem> item = co_await reader_->Fetch(until);
    VLOG_CO_RETURN_IF_ERROR(item);
    if (item->gap) co_return co_await StopAt(*item->gap);
    runs_ = std::move(item->runs);
    records_.clear();
    writers_.clear();
    for (const virtuallog::RecordRun& run : runs_) {
      run.ForEach([this](Lsn, std::string_view record) { records_.push_back(record); });
      writers_.resize(records_.size(), run.first_id.writer);
    }
    co_return absl::OkStatus();
  }

  Task<Status> StopAt(virtuallog::Gap gap) {
    // A holder that was replaced meanwhile meets the trims that its successor allowed.
    Status owned = co_await lease_.Commit();
    co_return owned.ok() ? GapError(gap, source_->name()) : owned;
  }

  Delivery Cut() const {
    std::span<const std::string_view> left =
        std::span(records_).last(reader_->position() - state_.cursor);
    size_t count = std::min({left.size(), end_ - state_.cursor, singly() ? 1 : most_records_});
    if (!options_.to.empty()) count = CountWithRoom(left.first(count), room_);
    return {state_.cursor, left.first(count), 1, key_prefix_,
            std::span(writers_).last(left.size()).first(count)};
  }

  Task<Status> Bury(Delivery delivery) {
    delivery.attempt = state_.tries;
    std::string error = state_.last_error;
    if (error.empty()) error = "the process ended while it handled this record";
    std::vector<std::string> letter(1, DeadLetter(delivery, error, room_ - RecordBytes(0)));
    co_return co_await Advance(1, std::move(letter), /*dead=*/true);
  }

  Task<Status> Advance(size_t count, std::vector<std::string> outputs, bool dead) {
    Status settled = co_await output_.Settle();
    VLOG_CO_RETURN_IF_ERROR(settled);
    if (!outputs.empty()) {
      StatusOr<Lsn> at = co_await output_.NextPosition(dead);
      VLOG_CO_RETURN_IF_ERROR(at);
      if (!dead) state_.output_tail = *at + outputs.size();
      state_.pending = {dead, *at, std::move(outputs)};
    }
    state_.cursor += count;
    state_.tries = 0;
    if (!dead) state_.last_error.clear();
    Status committed = co_await lease_.Commit();
    if (committed.ok()) output_.Start();
    co_return committed;
  }

  Task<Status> CountFailure(size_t count, std::string error) {
    // The failure of a batch is not yet any one record's.
    if (count == 1 && !singly()) ++state_.tries;
    state_.singly_until = std::max(state_.singly_until, state_.cursor + count);
    state_.last_error = error.empty() ? "failed" : std::move(error);
    bool last = options_.tries > 0 && state_.tries >= options_.tries;
    if (!last)
      retry_at_ = scheduler_.Now() +
                  Backoff{options_.min_backoff, options_.max_backoff}.After(state_.tries);
    co_return co_await lease_.Commit();
  }

  const HeldLog source_;
  async::Scheduler& scheduler_;
  const ConsumerOptions options_;
  const Lsn end_;
  const std::string key_prefix_;
  const size_t room_;    // for outputs in one state
  size_t most_records_;  // in a delivery; below the batch size while outputs are large
  const std::shared_ptr<HandlerGate> gate_ = std::make_shared<HandlerGate>(source_->env());
  Lease lease_;
  ConsumerState& state_;
  Output output_;
  SourceWatch watch_;
  std::optional<Lsn> token_;  // of the lease under which the reader was opened
  std::unique_ptr<virtuallog::Reader> reader_;
  std::vector<virtuallog::RecordRun> runs_;
  std::vector<std::string_view> records_;  // of runs_; they end at the reader's position
  std::vector<WriterId> writers_;          // of records_
  size_t delivered_ = 0;                   // records in the open delivery
  Instant retry_at_;
  Status stopped_;
  bool busy_ = false;
  bool closing_ = false;
  bool timed_out_ = false;  // the last delivery, whose answer has not come yet
  async::TimerId watchdog_ = 0;
  async::Event changed_;
  async::TaskGroup expiring_;
};

}  // namespace

std::unique_ptr<Consumer> NewConsumer(virtuallog::LogStore& store, const HeldLog& source,
                                      const HeldLog& state_log, ConsumerOptions options, Lsn end) {
  return std::make_unique<LogConsumer>(store, source, state_log, std::move(options), end);
}

}  // namespace vlog::consume

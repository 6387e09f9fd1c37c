// The calls of a consumer, and how it answers a delivery.
#include <algorithm>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "async/cancellation.h"
#include "base/backoff.h"
#include "consume/consumer_parts.h"
#include "consume/log_consumer.h"
#include "consume/retryable.h"

namespace vlog::consume {

using virtuallog::ConsumerState;
using virtuallog::HeldLog;

LogConsumer::LogConsumer(virtuallog::LogStore& store, const HeldLog& source,
                         const HeldLog& state_log, ConsumerOptions options, Lsn end)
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
      ended_(scheduler_),
      expiring_(scheduler_),
      tasks_(scheduler_) {
  lease_.PublishTo(&gate_->lease_until);
}

Task<StatusOr<Delivery>> LogConsumer::Next(Instant deadline) {
  Status waited = Begin(/*answers=*/false);
  VLOG_CO_RETURN_IF_ERROR(waited);
  deadline_ = deadline;
  if (!std::exchange(fetching_, true)) {
    fetching_since_ = scheduler_.Now();
    why_nothing_ = "its logs do not answer";
    tasks_.Spawn(RunFetch());
  }
  const Instant limit = std::max(deadline, fetching_since_ + kLeastWait);
  while (waited.ok() && fetching_ && !closing_)
    waited = co_await async::WaitOrCancel(&ended_, limit);
  waiting_ = false;
  if (closing_) ended_.NotifyAll();
  std::optional<StatusOr<Delivery>> result = std::exchange(fetched_, std::nullopt);
  if (closing_) co_return Closed();
  if (result && !absl::IsCancelled(waited)) co_return *std::move(result);
  if (result) Return();
  lease_.GiveUp();
  co_return absl::IsCancelled(waited) ? waited : NothingYet();
}

Task<void> LogConsumer::RunFetch() {
  StatusOr<Delivery> result = co_await Fetch();
  if (waiting_) {
    fetched_ = std::move(result);
  } else if (result.ok()) {
    Return();
  }
  fetching_ = false;
  ended_.NotifyAll();
}

Task<Status> LogConsumer::Ack(std::vector<std::string> outputs) {
  VLOG_CO_CANCELLABLE(DetachAnswer(Ack(std::move(outputs))));
  if (!outputs.empty() && options_.to.empty()) {
    co_return absl::InvalidArgumentError("this consumer was opened without an output log");
  }
  Status may = Begin(/*answers=*/true);
  VLOG_CO_RETURN_IF_ERROR(may);
  auto end = absl::MakeCleanup([this] { EndAnswer(); });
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

Task<Status> LogConsumer::Fail(std::string error) {
  VLOG_CO_CANCELLABLE(DetachAnswer(Fail(std::move(error))));
  Status may = Begin(/*answers=*/true);
  VLOG_CO_RETURN_IF_ERROR(may);
  auto end = absl::MakeCleanup([this] { EndAnswer(); });
  Status counted = co_await CountFailure(EndDelivery(), std::move(error));
  co_return Answer(counted);
}

void LogConsumer::Return() {
  timed_out_ = false;
  if (EndDelivery() > 0 && singly() && state_.tries > 0) --state_.tries;
}

Task<void> LogConsumer::Close() {
  VLOG_CO_CANCELLABLE(async::Shield(Close()));
  closing_ = true;
  gate_->open = false;
  changed_.NotifyAll();
  ended_.NotifyAll();
  watch_.Close();

  co_await output_.Close();
  Return();
  co_await lease_.Close();
  co_await expiring_.Join();
  while (waiting_ || answering_) (void)co_await ended_.Wait();
  co_await tasks_.Join();
  EndDelivery();
  co_await output_.Close();  // the last call may have started it again
}

Status LogConsumer::Begin(bool answers) {
  if (closing_) return Closed();
  VLOG_RETURN_IF_ERROR(stopped_);
  if (waiting_ || (answering_ && !answer_cancelled_))
    return absl::InvalidArgumentError("another call on this consumer is still in flight");
  if (answers && std::exchange(timed_out_, false))
    return absl::AbortedError("the handler has timed out, so its result is ignored");
  if (answers && (delivered_ == 0 || fetching_))
    return absl::InvalidArgumentError(
        "no delivery is open; fetch records before you acknowledge or fail them");
  if (!answers && !fetching_ && (delivered_ > 0 || timed_out_)) {
    return absl::InvalidArgumentError("acknowledge or fail the last delivery first");
  }
  (answers ? answering_ : waiting_) = true;
  return absl::OkStatus();
}

void LogConsumer::EndAnswer() {
  answering_ = answer_cancelled_ = false;
  ended_.NotifyAll();
}

Task<Status> LogConsumer::DetachAnswer(Task<Status> answer) {
  return async::Detach(&tasks_, std::move(answer), [this] {
    answer_cancelled_ = true;
    return async::CancelledInDoubt();
  });
}

Status LogConsumer::NothingYet() const {
  return absl::DeadlineExceededError("consumer '" + options_.name +
                                     "' has nothing to deliver yet: " + why_nothing_);
}

Status LogConsumer::Stop(const Status& why) {
  // Written when the lease is released. A record's own error is kept for its dead letter.
  if (state_.tries == 0 || state_.last_error.empty()) state_.last_error = Message(why);
  stopped_ = Annotate(why, "consumer '" + options_.name + "'");
  return stopped_;
}

Status LogConsumer::Answer(const Status& result) {
  if (result.ok()) return result;
  return IsRetryable(result) ? absl::AbortedError(Message(result)) : Stop(result);
}

size_t LogConsumer::EndDelivery() {
  gate_->open = false;
  if (watchdog_ != 0) scheduler_.CancelTimer(std::exchange(watchdog_, 0));
  return std::exchange(delivered_, 0);
}

Task<Status> LogConsumer::Advance(size_t count, std::vector<std::string> outputs, bool dead) {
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

Task<Status> LogConsumer::CountFailure(size_t count, std::string error) {
  // The failure of a batch is not yet any one record's.
  if (count == 1 && !singly()) ++state_.tries;
  state_.singly_until = std::max(state_.singly_until, state_.cursor + count);
  state_.last_error = error.empty() ? "failed" : std::move(error);
  bool last = options_.tries > 0 && state_.tries >= options_.tries;
  if (!last)
    retry_at_ =
        scheduler_.Now() + Backoff{options_.min_backoff, options_.max_backoff}.After(state_.tries);
  co_return co_await lease_.Commit();
}

}  // namespace vlog::consume

// How a consumer gets its lease and its next delivery.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "consume/consumer_parts.h"
#include "consume/dead_letter.h"
#include "consume/log_consumer.h"
#include "consume/retryable.h"

namespace vlog::consume {

constexpr Duration kConsumerPiece = std::chrono::milliseconds(500);  // as kLeasePiece

Task<StatusOr<Delivery>> LogConsumer::Fetch() {
  while (answering_) (void)co_await ended_.Wait();
  VLOG_CO_RETURN_IF_ERROR(stopped_);
  if (expiring_.active() > 0) co_await expiring_.Join();
  env::Retry retry(source_->env(), &changed_);
  while (!closing_ && waiting_) {
    if (gate_->stopped) co_return Delivery();
    Instant until = std::min(deadline_, scheduler_.Now() + kConsumerPiece);
    StatusOr<std::optional<Delivery>> step = co_await Step(until);
    if (closing_) break;
    if (gate_->stopped) {
      Return();
      continue;
    }
    if (step.ok() && step->has_value()) co_return **step;
    if (!step.ok() && !IsRetryable(step.status())) co_return Stop(step.status());
    if (!step.ok()) why_nothing_ = Message(step.status());
    if (!step.ok() && !absl::IsDeadlineExceeded(step.status())) {
      (void)co_await retry.Pause(deadline_);
    }
    // A dead letter or a new lease is no reason to report that there is nothing.
    if (!step.ok() && scheduler_.Now() >= deadline_) co_return NothingYet();
  }
  co_return Closed();
}

bool LogConsumer::HasRecords() const {
  return reader_ != nullptr && reader_->position() > state_.cursor && stopped_.ok() &&
         lease_.held();
}

void LogConsumer::JudgeSource() {
  if (!watch_.status().ok() || watch_.trim_point() > state_.cursor + gate_->started.load())
    gate_->open = false;
}

Task<StatusOr<std::optional<Delivery>>> LogConsumer::Step(Instant until) {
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

void LogConsumer::WatchHandler(Duration wait) {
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

Task<void> LogConsumer::Expire(size_t count) {
  std::string error = absl::StrCat("the handler timed out after ",
                                   options_.timeout / std::chrono::milliseconds(1), " ms");
  source_->env().Warn(absl::StrCat("log ", source_->name(), ": consumer '", options_.name,
                                   "': ", error, "; the lease is released for a standby"));
  if (count > 0) (void)co_await CountFailure(count, std::move(error));
  co_await lease_.Release();
}

Task<Status> LogConsumer::Resume(Instant until) {
  (void)co_await output_.Settle();  // before the state is replaced
  if (!waiting_) co_return absl::DeadlineExceededError("the wait has ended");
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

Task<Status> LogConsumer::Fill(Instant until) {
  if (reader_->position() > state_.cursor) co_return absl::OkStatus();
  StatusOr<virtuallog::ReadItem> item = virtuallog::StillInTransfer();
  while (item.status() == virtuallog::StillInTransfer() && !closing_)
    item = co_await reader_->Next(until);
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

Task<Status> LogConsumer::StopAt(virtuallog::Gap gap) {
  // A holder that was replaced meanwhile meets the trims that its successor allowed.
  Status owned = co_await lease_.Commit();
  co_return owned.ok() ? GapError(gap, source_->name()) : owned;
}

Delivery LogConsumer::Cut() const {
  std::span<const std::string_view> left =
      std::span(records_).last(reader_->position() - state_.cursor);
  size_t count = std::min({left.size(), end_ - state_.cursor, singly() ? 1 : most_records_});
  if (!options_.to.empty()) count = CountWithRoom(left.first(count), room_);
  return {state_.cursor, left.first(count), 1, key_prefix_,
          std::span(writers_).last(left.size()).first(count)};
}

Task<Status> LogConsumer::Bury(Delivery delivery) {
  delivery.attempt = state_.tries;
  std::string error = state_.last_error;
  if (error.empty()) error = "the process ended while it handled this record";
  std::vector<std::string> letter(1, DeadLetter(delivery, error, room_ - RecordBytes(0)));
  co_return co_await Advance(1, std::move(letter), /*dead=*/true);
}

}  // namespace vlog::consume

#include "loglets/sequencer/tail_rounds.h"

#include <utility>

namespace vlog::loglets::sequencer {

Task<StatusOr<Tail>> TailRounds::Check(std::shared_ptr<TailRounds> self) {
  RoundJoinCore::Joined joined = self->joins_.Join();
  if (joined.start) self->Begin(joined.round);
  while (self->finished_ < joined.round) {
    Status waited = co_await self->over_.Wait();
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  // A later round's answer is as good.
  VLOG_CO_RETURN_IF_ERROR(self->last_);
  co_return Tail{self->last_->tail, self->last_->sealed};
}

void TailRounds::Begin(uint64_t round) {
  round_ = round;
  core_.emplace(client_->params, client_->timing().tail_check, client_->Now());
  deferred_.clear();
  awaited_ = std::exchange(answered_, 0);
  if (!still_) awaited_.reset();
  Pump();
}

void TailRounds::Send(const TailCheckCore::Ask& ask) {
  const ClientTiming timing = client_->timing();
  TimedTailRequest request{ask.request, timing.tail_check.bound};
  auto answered = [self = shared_from_this(), round = round_,
                   server = ask.server](StatusOr<ServerAnswer> answer) {
    bool old = self->round_ != round || self->finished_ == round;
    if (old) return;
    if (absl::IsPermissionDenied(answer.status())) return self->Finish(answer.status());
    if (!answer.ok()) return self->Widen();
    self->answered_.set(server);
    self->awaited_.reset(server);
    self->core_->OnWord(server, answer->word, self->client_->Now());
    self->Pump();
  };
  client_->Ask(ask.server, kTailMethod, request, request.wait + timing.answer, std::move(answered));
}

void TailRounds::Widen() {
  awaited_.reset();
  for (const TailCheckCore::Ask& ask : std::exchange(deferred_, {})) Send(ask);
}

void TailRounds::Pump() {
  constexpr Duration kHedge = std::chrono::milliseconds(2);
  if (core_->result()) return Finish(*core_->result());
  for (const TailCheckCore::Ask& ask : core_->TakeOutput()) {
    if (awaited_[ask.server]) {
      Send(ask);
    } else {
      deferred_.push_back(ask);
    }
  }
  if (awaited_.none()) Widen();
  auto tick = [weak = weak_from_this()] {
    std::shared_ptr<TailRounds> self = weak.lock();
    if (self == nullptr) return;
    self->awaited_.reset();
    self->core_->Tick(self->client_->Now());
    self->Pump();
  };
  async::Scheduler& scheduler = client_->env.scheduler();
  const async::TimerId earlier = std::exchange(
      timer_, scheduler.StartTimer(awaited_.any() ? client_->Now() + kHedge : core_->next_tick(),
                                   std::move(tick)));
  if (earlier != 0) scheduler.CancelTimer(earlier);
}

void TailRounds::Finish(StatusOr<TailCheckCore::Answer> result) {
  client_->env.scheduler().CancelTimer(std::exchange(timer_, 0));
  still_ = result.ok() && last_.ok() && result->tail == last_->tail;
  finished_ = round_;
  last_ = std::move(result);
  if (last_.ok() && last_->sealed) client_->LearnSealed();
  if (last_.ok() && !last_->sealed) client_->LearnTail(last_->tail);
  over_.NotifyAll();
  if (std::optional<uint64_t> next = joins_.Finished()) Begin(*next);
}

}  // namespace vlog::loglets::sequencer

#include "virtuallog/trim_check.h"

#include <algorithm>
#include <utility>

namespace vlog::virtuallog {
namespace {

constexpr Duration kTrimCheckTimeout = std::chrono::seconds(2);
// While the metastore is unavailable, each new reader gives it only this long.
constexpr Duration kChainTimeoutInOutage = std::chrono::milliseconds(50);

}  // namespace

TrimCheck::TrimCheck(LogContext& context, Lsn from, Instant since)
    : context_(context), from_(from), since_(since), progressed_(context.env().scheduler()) {
  const Instant now = context.env().scheduler().Now();
  const RoundTrip trip = context.round_trip();
  deadline_ = now + trip.Handover(kTrimCheckTimeout);
  chain_deadline_ = context.looks_fail() ? now + trip.Nested(kChainTimeoutInOutage) : deadline_;
}

std::shared_ptr<TrimCheck> TrimCheck::Begin(LogContext& context, Lsn from, Instant since) {
  auto self = std::make_shared<TrimCheck>(context, from, since);
  context.tasks().Spawn(ReadChain(self));
  AskIfNeeded(self);
  return self;
}

Task<void> TrimCheck::ReadChain(std::shared_ptr<TrimCheck> self) {
  co_await self->context_.LookAnew();
  AskIfNeeded(self);
  self->chain_read_ = true;
  self->progressed_.NotifyAll();
}

void TrimCheck::AskIfNeeded(const std::shared_ptr<TrimCheck>& self) {
  const std::shared_ptr<const Chain> chain = self->context_.chain();
  const Segment& first = chain->segments().front();
  // The chain has the trim point of an archived log.
  if (first.is_marker() || chain->archive() != nullptr || self->context_.closing() ||
      self->from_ >= chain->EndOf(first.index).value_or(kMaxLsn))
    return;
  if (self->asked_ && self->asked_->id == first.made.id &&
      self->asked_->params == first.made.params)
    return;
  self->asked_ = first.made;
  ++self->asking_;
  self->context_.tasks().Spawn(AskReplicas(self, first));
}

Task<void> TrimCheck::AskReplicas(std::shared_ptr<TrimCheck> self, Segment first) {
  const StatusOr<std::shared_ptr<loglets::Loglet>> loglet = co_await self->context_.Open(first);
  if (loglet.ok()) {
    co_await (*loglet)->RefreshTrimHint(self->since_);
    self->hint_ = std::max(self->hint_, first.base + (*loglet)->TrimHint().value());
  }
  --self->asking_;
  self->progressed_.NotifyAll();
}

Task<Lsn> TrimCheck::Await(std::shared_ptr<TrimCheck> self) {
  for (Status waited; waited.ok() && (self->asking_ > 0 || !self->chain_read_);) {
    const Instant until = self->asking_ > 0 ? self->deadline_ : self->chain_deadline_;
    waited = co_await self->progressed_.Wait(until);
  }
  const std::shared_ptr<const Chain> chain = self->context_.chain();
  if (chain->deleted()) co_return kMaxLsn;
  const Lsn floor = chain->keeping() == nullptr ? Lsn() : chain->keeping()->floor;
  co_return chain->archive() != nullptr ? floor
                                        : std::max({floor, chain->first_lsn(), self->hint_});
}

Task<void> LogContext::LookAnew() {
  if (looks_ == nullptr)
    looks_ = std::make_unique<loglets::TailChecks>(env_.scheduler(), [this] { return LookOnce(); });
  (void)co_await looks_->Join(DistanceOf(round_trip()));
}

Task<StatusOr<loglets::Tail>> LogContext::LookOnce() {
  if (closing_) co_return loglets::Tail();
  const Status looked = co_await Look();
  looks_fail_ = may_be_old_ || env::IsTransient(looked);
  co_return loglets::Tail();
}

}  // namespace vlog::virtuallog

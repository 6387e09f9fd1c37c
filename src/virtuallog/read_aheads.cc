#include "virtuallog/read_aheads.h"

#include <algorithm>

#include "async/timer.h"

namespace vlog::virtuallog {

std::shared_ptr<ReadAhead> ReadAheads::Lend(Lsn position) {
  constexpr size_t kMostKept = 1024;
  auto kept = std::find_if(kept_.rbegin(), kept_.rend(), [position](const auto& each) {
    return each.second->position() == position;
  });
  if (kept == kept_.rend())
    kept = std::find_if(kept_.rbegin(), kept_.rend(),
                        [position](const auto& each) { return each.second->Reaches(position); });
  const uint64_t number = next_++;
  const std::shared_ptr<ReadAhead> ahead = lent_[number] =
      kept == kept_.rend() ? std::make_shared<ReadAhead>(context_)
                           : kept_.extract(kept->first).mapped();
  while (kept_.size() > kMostKept) kept_.extract(kept_.begin()).mapped()->Stop();
  ReviewLater();
  return {ahead.get(), [weak = weak_from_this(), ahead, number](ReadAhead*) {
            const std::shared_ptr<ReadAheads> self = weak.lock();
            if (self != nullptr && self->lent_.erase(number) > 0)
              self->kept_[self->next_++] = ahead;
          }};
}

void ReadAheads::WakeAll() {
  for (const auto& [number, ahead] : lent_) ahead->changed().NotifyAll();
}

void ReadAheads::Discard(Lsn below) {
  for (const auto* all : {&lent_, &kept_}) {
    for (const auto& [number, ahead] : *all) {
      if (ahead->position() < below) ahead->Stop();
    }
  }
}

void ReadAheads::Close() {
  Discard();
  lent_.clear();
  kept_.clear();
  if (review_ != 0) context_.env().scheduler().CancelTimer(review_);
}

void ReadAheads::ReviewLater() {
  constexpr Duration kReviewEvery = std::chrono::seconds(4);
  if (review_ != 0 || context_.closing() || lent_.size() + kept_.size() == 0) return;
  async::Scheduler& scheduler = context_.env().scheduler();
  const Instant tick = async::TickAfter(scheduler.Now() + kReviewEvery - async::kTickPeriod / 2);
  review_ = scheduler.StartTimer(tick, [weak = weak_from_this()] {
    const std::shared_ptr<ReadAheads> self = weak.lock();
    if (self == nullptr) return;
    for (const auto& [number, ahead] : self->lent_) ahead->Review();
    std::erase_if(self->kept_, [](const auto& each) { return !each.second->Review(); });
    self->review_ = 0;
    self->ReviewLater();
  });
}

}  // namespace vlog::virtuallog

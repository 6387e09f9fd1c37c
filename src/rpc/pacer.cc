#include "rpc/pacer.h"

#include <algorithm>
#include <utility>

namespace vlog::rpc {
namespace {

// Well below the shortest deadline of a call that carries records.
constexpr Duration kPacerTick = std::chrono::milliseconds(20);

}  // namespace

Pacer::Pacer(async::Scheduler& scheduler, std::shared_ptr<RateBucket> bucket,
             std::function<void()> delayed)
    : scheduler_(scheduler), bucket_(std::move(bucket)), delayed_(std::move(delayed)) {}

void Pacer::Add(size_t bytes, async::Work work, Owner owner) {
  waiting_.push_back({bytes, std::move(work), std::move(owner)});
  waiting_bytes_ += bytes;
  if (!busy_) RunDue();
}

void Pacer::Flush() {
  while (!waiting_.empty()) RunFirst();
}

void Pacer::RunFirst() {
  Waiting first = std::move(waiting_.front());
  waiting_.pop_front();
  waiting_bytes_ -= first.bytes;
  reserved_.reset();
  first.work();
}

void Pacer::RunDue() {
  std::shared_ptr<Pacer> self = shared_from_this();
  busy_ = true;
  Instant now = scheduler_.Now();
  while (!waiting_.empty()) {
    if (const Owner& owner = waiting_.front().owner; owner && owner->expired()) {
      RunFirst();
      continue;
    }
    if (!reserved_ || reserved_->rate != bucket_->rate()) {
      reserved_ = {bucket_->Reserve(waiting_.front().bytes, now), bucket_->rate()};
    }
    if (reserved_->due > now) {
      scheduler_.StartTimer(std::min(reserved_->due, now + kPacerTick), [weak = weak_from_this()] {
        if (std::shared_ptr<Pacer> alive = weak.lock()) alive->RunDue();
      });
      delayed_();
      return;
    }
    RunFirst();
  }
  busy_ = false;
}

}  // namespace vlog::rpc

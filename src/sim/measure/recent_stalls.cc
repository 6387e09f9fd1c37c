#include "sim/measure/recent_stalls.h"

#include <algorithm>

namespace vlog::measure {

void RecentStalls::NoteAck(Lsn lsn, Instant sent, Instant now, Instant since) {
  const Instant from = std::max(last_ack_, since);
  if (steps_.empty() || now - steps_.back().first_ack >= std::chrono::milliseconds(1)) {
    Step next = steps_.empty() ? Step() : steps_.back();
    next.first_ack = now;
    next.longest = {from};
    steps_.push_back(next);
  }
  if (steps_.size() > kMostSteps) {
    steps_.pop_front();
    forgot_ = true;
  }
  Step& step = steps_.back();
  if (now - from > step.longest.length) step.longest = {from, now - from};
  if (lsn >= step.end) {
    step.end = lsn + 1;
    step.sent = sent;
  }
  step.last_ack = last_ack_ = now;
}

std::optional<trace::Pause> RecentStalls::Across(Lsn base) const {
  auto step = std::ranges::upper_bound(steps_, base, {}, &Step::end);
  if (step == steps_.end() || (step == steps_.begin() && forgot_)) return std::nullopt;
  trace::Pause longest = step->longest;
  if (step == steps_.begin()) return longest;
  const Instant sent = std::prev(step)->sent;
  while (step != steps_.begin() && (--step)->last_ack > sent) {
    if (step->longest.length > longest.length) longest = step->longest;
  }
  return longest;
}

}  // namespace vlog::measure

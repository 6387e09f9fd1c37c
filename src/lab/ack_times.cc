#include "lab/ack_times.h"

#include <algorithm>

namespace vlog::testing {

std::vector<AckTimes::Gap> AckTimes::Gaps(Duration from, Duration to, Duration end) const {
  std::vector<Gap> gaps;
  auto add = [&](Gap gap) {
    if (gap.from < to && gap.to > from && gap.length() > Duration(0)) gaps.push_back(gap);
  };
  Duration last{0};
  for (const Ack& ack : acks_) {
    add({last, ack.acked});
    last = ack.acked;
  }
  add({last, end});
  std::stable_sort(gaps.begin(), gaps.end(),
                   [](const Gap& a, const Gap& b) { return a.length() > b.length(); });
  return gaps;
}

std::optional<Duration> AckTimes::After(Duration time) const {
  auto later = [](const Ack& ack, Duration moment) { return ack.acked < moment; };
  for (auto ack = std::lower_bound(acks_.begin(), acks_.end(), time, later); ack != acks_.end();
       ++ack) {
    if (ack->sent > time) return ack->acked;
  }
  return std::nullopt;
}

}  // namespace vlog::testing

#include "rpc/lateness.h"

#include <algorithm>

namespace vlog::rpc {

void Lateness::Add(Duration late, Instant now) {
  constexpr Duration kMerged = std::chrono::milliseconds(100);
  constexpr Duration kCurrent = std::chrono::milliseconds(1500);
  if (late > kNoise) {
    Duration earlier(0);
    for (const Wait& wait : waits_) {
      if (wait.ended + kMerged < now - late) earlier = std::max(earlier, wait.late);
    }
    if (waits_.empty() || now - waits_.back().ended >= kMerged) waits_.push_back({now, {}, {}});
    Wait& last = waits_.back();
    last = {last.ended, std::max(last.late, late),
            std::max(last.recurring, std::min(late, earlier))};
  }
  std::erase_if(waits_, [now](const Wait& wait) { return now - wait.ended > kMemory; });
  peak_ = recurring_ = current_ = Duration(0);
  for (const Wait& wait : waits_) {
    peak_ = std::max(peak_, wait.late);
    recurring_ = std::max(recurring_, wait.recurring);
    if (now - wait.ended <= kCurrent) current_ = std::max(current_, wait.recurring);
  }
}

}  // namespace vlog::rpc

#include "rpc/link_progress.h"

#include <algorithm>
#include <utility>

namespace vlog::rpc {

void LinkProgress::Sent(size_t bytes, Instant now) {
  constexpr Duration kMarkEvery = std::chrono::milliseconds(10);
  constexpr size_t kMostMarks = 256;  // a stalled peer reports nothing
  sent_ += bytes;
  if (marks_.empty() || (now - marks_.back().since >= kMarkEvery && marks_.size() < kMostMarks))
    marks_.push_back({sent_, now});
  marks_.back().end = sent_;
}

Duration LinkProgress::Delivered(uint64_t total, Instant as_of) {
  if (total <= reported_) return Duration(0);
  delivered_ += std::min(total - std::exchange(reported_, total), sent_ - delivered_);
  while (!marks_.empty() && marks_.front().end <= delivered_) marks_.pop_front();
  Duration waited = marks_.empty() ? Duration(0) : as_of - marks_.front().since;
  lag_ = std::clamp(waited, Duration(0), lag_ + kMostLagStep);
  return lag_;
}

}  // namespace vlog::rpc

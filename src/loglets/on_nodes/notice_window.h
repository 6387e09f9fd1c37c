// When a leader may add a message without records to those in flight: a commit point, or the
// heartbeat of a tail check. Pure.
//
// Over a long distance they overlap, so that readers do not wait for a round trip. A replica that
// answers later than its distance explains gets no more of them.
#ifndef VLOG_LOGLETS_ON_NODES_NOTICE_WINDOW_H_
#define VLOG_LOGLETS_ON_NODES_NOTICE_WINDOW_H_

#include <algorithm>
#include <cstdint>

#include "base/time.h"

namespace vlog::loglets::on_nodes {

// A replica that has no waiting reader says so, and gets the commit point with the next message, or
// after this time. It prompts the leader when a reader begins to wait.
inline constexpr Duration kUnwatchedNotice = std::chrono::milliseconds(900);

class NoticeWindow {
 public:
  explicit NoticeWindow(size_t local = 1) : local_(local) {}

  static Duration Spacing(Duration distance) {
    return std::max<Duration>(distance / 16, std::chrono::milliseconds(5));
  }
  void Sent(Instant now) { sent_at_ = now; }
  // `distance` is 0 on a local network. Instant::Max(): not before a reply.
  [[nodiscard]] Instant OpensAt(size_t in_flight, Duration distance) const {
    if (in_flight < local_) return {};
    const auto more = static_cast<size_t>(distance / Spacing(distance));
    return in_flight < local_ + more ? sent_at_ + Spacing(distance) : Instant::Max();
  }

 private:
  size_t local_;
  Instant sent_at_;
};

// While writers append right after each commit, their next append carries the commit point, so a
// notice waits for it.
class NoticeRide {
 public:
  void Committed(Instant now) { committed_at_ = now; }
  void SentRecords(Instant now) { prompt_ = now - committed_at_ < kWithin ? prompt_ + 1 : 0; }
  [[nodiscard]] Instant waits_until() const {
    return prompt_ >= kInARow ? committed_at_ + kWithin : Instant();
  }

 private:
  static constexpr Duration kWithin = std::chrono::milliseconds(2);
  static constexpr uint64_t kInARow = 8;

  Instant committed_at_;
  uint64_t prompt_ = 0;  // requests in a row that followed a commit at once
};

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_NOTICE_WINDOW_H_

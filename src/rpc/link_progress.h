// How the requests or replies of one connection get through to its peer. Pure.
#ifndef VLOG_RPC_LINK_PROGRESS_H_
#define VLOG_RPC_LINK_PROGRESS_H_

#include <cstdint>
#include <deque>

#include "base/time.h"

namespace vlog::rpc {

// A lag grows by at most this with each sign of progress, so that a pause is not taken for load.
inline constexpr Duration kMostLagStep = std::chrono::milliseconds(250);

// When a backlog last moved in each direction, and how many bytes the peer has read.
struct Movement {
  Instant inbound;
  Instant outbound;
  uint64_t delivered = 0;
  Duration stall{0};
};

class LinkProgress {
 public:
  void Sent(size_t bytes, Instant now);
  // The peer had read `total` bytes of those that were sent up to `as_of`. Returns how long the
  // rest had waited by then, or 0 if nothing has moved.
  Duration Delivered(uint64_t total, Instant as_of);

  uint64_t sent() const { return sent_; }
  uint64_t delivered() const { return delivered_; }

 private:
  struct Mark {
    uint64_t end;
    Instant since;
  };

  std::deque<Mark> marks_;  // of bytes that are not delivered, oldest first
  uint64_t sent_ = 0;
  uint64_t delivered_ = 0;
  uint64_t reported_ = 0;
  Duration lag_{0};
};

}  // namespace vlog::rpc

#endif  // VLOG_RPC_LINK_PROGRESS_H_

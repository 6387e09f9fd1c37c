// What all connections of one client use of a server together, by the name in its certificate: not
// by its address, nor by what it calls itself. Pure.
#ifndef VLOG_RPC_NAME_USE_H_
#define VLOG_RPC_NAME_USE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include <utility>
#include <vector>
#include "base/time.h"
#include "rpc/server.h"

namespace vlog::rpc {

// Bytes a second with a little room for bursts.
class RateBucket {
 public:
  // 0: no bound. Another rate voids all reservations.
  void SetRate(uint64_t bytes_a_second) {
    if (std::exchange(rate_, bytes_a_second) != bytes_a_second) paid_at_ = Instant();
  }
  uint64_t rate() const { return rate_; }
  // Returns the time at which these bytes may pass, after all that were reserved before.
  Instant Reserve(size_t bytes, Instant now) {
    if (rate_ == 0) return now;
    std::chrono::duration<double> cost(static_cast<double>(bytes) / static_cast<double>(rate_));
    paid_at_ = std::max(paid_at_, now - kBurst) + std::chrono::duration_cast<Duration>(cost);
    return paid_at_;
  }
  // As a new one is.
  bool Full(Instant now) const { return rate_ == 0 || paid_at_ <= now - kBurst; }

 private:
  static constexpr Duration kBurst = std::chrono::milliseconds(250);

  uint64_t rate_ = 0;
  Instant paid_at_;
};

struct NameUse {
  size_t connections = 0;
  size_t bytes = 0;  // of requests without an answer, and of answers that wait to be sent
  RateBucket append;
  RateBucket read;
  RateBucket states;  // the part of `append` that small states of cursors and leases may take
  // The part of `bytes` that waits for those rates.
  size_t delayed_appends = 0;
  size_t delayed_reads = 0;
  std::vector<uint64_t> line;  // the connections that wait to append, in order

  // More than a second's worth waits in the client, and not in the budget that all clients share.
  static bool MayDelay(const RateBucket& bucket, size_t delayed, size_t max_name_bytes) {
    return bucket.rate() == 0 || delayed <= std::min<uint64_t>(bucket.rate(), max_name_bytes / 16);
  }

  void SetRates(const NameRates& rates) {
    append.SetRate(rates.append);
    states.SetRate(rates.append - rates.append / 2);
    read.SetRate(rates.read);
  }
  // To forget it gives the client nothing that he has not anyway.
  bool Rested(Instant now) { return append.Full(now) && states.Full(now) && read.Full(now); }
};

}  // namespace vlog::rpc

#endif  // VLOG_RPC_NAME_USE_H_

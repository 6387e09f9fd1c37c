// What all connections of one client use of a server together, by the name in its certificate: not
// by its address, nor by what it calls itself. Pure.
#ifndef VLOG_RPC_NAME_USE_H_
#define VLOG_RPC_NAME_USE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "base/time.h"
#include "rpc/server.h"

namespace vlog::rpc {

// Bytes a second with a little room for bursts. Whoever takes more than there is goes into debt,
// and waits until it is paid.
class RateBucket {
 public:
  // 0: no bound.
  void SetRate(uint64_t bytes_a_second) { rate_ = static_cast<double>(bytes_a_second); }
  void Take(size_t bytes) {
    if (rate_ > 0) level_ -= static_cast<double>(bytes);
  }
  bool Open(Instant now) {
    double seconds = std::chrono::duration<double>(now - filled_at_).count();
    level_ = std::min(level_ + rate_ * seconds, rate_ * kBurstSeconds);
    filled_at_ = now;
    return rate_ <= 0 || level_ > 0;
  }
  // As a new one is.
  bool Full(Instant now) { return Open(now) && (rate_ <= 0 || level_ >= rate_ * kBurstSeconds); }

 private:
  static constexpr double kBurstSeconds = 0.25;
  double rate_ = 0;
  double level_ = 0;
  Instant filled_at_;
};

struct NameUse {
  size_t connections = 0;
  size_t bytes = 0;  // of requests without an answer, and of answers that wait to be sent
  RateBucket append;
  RateBucket read;

  void SetRates(const NameRates& rates) {
    append.SetRate(rates.append);
    read.SetRate(rates.read);
  }
  // To forget it gives the client nothing that he has not anyway.
  bool Rested(Instant now) { return append.Full(now) && read.Full(now); }
  // Both are asked, so that both fill up.
  bool WithinRates(Instant now) {
    bool appends = append.Open(now);
    return read.Open(now) && appends;
  }
};

}  // namespace vlog::rpc

#endif  // VLOG_RPC_NAME_USE_H_

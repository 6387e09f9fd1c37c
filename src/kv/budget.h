// How much work one entry, or one read, may do. Every constant here is part of rules 2: a change
// alters what stored entries do.
#ifndef VLOG_KV_BUDGET_H_
#define VLOG_KV_BUDGET_H_

#include <algorithm>
#include <cstdint>

#include "kv/rules.h"

namespace vlog::kv {

// A Lua instruction, a step of a pattern matcher and four copied bytes cost one unit each.
inline constexpr uint64_t kBytesPerUnit = 4;
inline constexpr uint64_t kElementUnits = 50;  // visited or returned
inline constexpr uint64_t kCallUnits = 200;    // redis.call()
inline constexpr uint64_t kCommandUnits = 200'000'000;
inline constexpr uint64_t kEntryUnits = 10 * kCommandUnits;  // of a whole transaction
// A script or transaction that has begun to write may pass `maxmemory` by this much.
inline constexpr uint64_t kOvershootBytes = 128 << 20;

class Budget {
 public:
  explicit Budget(uint32_t rules) : limited_(rules >= kRulesWithBudgets) {}

  [[nodiscard]] bool limited() const { return limited_; }

  // Starts a command of a client. False: the entry may do no more.
  bool BeginCommand() {
    began_ = spent_;
    return !limited_ || spent_ < kEntryUnits;
  }
  void Spend(uint64_t units) { spent_ += std::min(units, kEntryUnits); }
  // Of the client's command, including all that a script calls.
  [[nodiscard]] uint64_t left() const {
    return limited_ ? kCommandUnits - std::min(kCommandUnits, spent_ - began_) : UINT64_MAX / 2;
  }

  void AllowOvershoot() { overshoot_ = kOvershootBytes; }
  [[nodiscard]] uint64_t overshoot() const { return overshoot_; }

 private:
  bool limited_;
  uint64_t spent_ = 0;
  uint64_t began_ = 0;
  uint64_t overshoot_ = 0;
};

}  // namespace vlog::kv

#endif  // VLOG_KV_BUDGET_H_

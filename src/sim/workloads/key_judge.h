// Judges what clients did to keys that many of them use: one order has to explain each key, in
// which every call takes effect between its beginning and its end. Pure.
#ifndef VLOG_SIM_WORKLOADS_KEY_JUDGE_H_
#define VLOG_SIM_WORKLOADS_KEY_JUDGE_H_

#include <cstdint>
#include <string>
#include <vector>

namespace vlog::testing {

inline constexpr uint64_t kNeverEnded = UINT64_MAX;

// Calls that were refused are left out.
struct KeyCall {
  enum class What {
    kSet,    // a register to a value that no other call sets it to
    kGet,    // the register; "": nothing was there
    kAdd,    // one to a counter; `count` is the sum
    kCount,  // the counter
    kPush,   // an element, each only once, to a queue
    kPop,    // one from the queue; "": it was empty
  };
  What what = What::kGet;
  std::string key = {};
  std::string value = {};
  uint64_t count = 0;
  // Of one clock; no two moments are equal.
  uint64_t began = 0;
  uint64_t ended = kNeverEnded;  // nobody was told whether it was done; then it has no result
  // A pop that waits: if its client goes the element is put back, so the queue has no order. One
  // that got none is left out.
  bool waits = false;
};

// "": an order exists for each key; else what no order explains. Exact for registers and counters,
// in the time of a sort. Of a queue it says that no element comes twice, from nowhere or, unless a
// pop that never ended may have it, not at all; that needs pops until the queue is empty. Where no
// pop waits, also that none overtakes another, and that it is not called empty while it holds one.
std::string JudgeKeys(const std::vector<KeyCall>& calls);

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_KEY_JUDGE_H_

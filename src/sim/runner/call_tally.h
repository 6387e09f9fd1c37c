// The calls of one operation, other than appends, that one client makes. Pure.
#ifndef VLOG_SIM_RUNNER_CALL_TALLY_H_
#define VLOG_SIM_RUNNER_CALL_TALLY_H_

#include <array>
#include <cstdint>

#include "base/status.h"
#include "base/time.h"

namespace vlog::testing {

enum class CallType : uint8_t { kTailCheck, kRead, kDelivery, kTrim };
inline constexpr std::array<const char*, 4> kCallNames = {"a tail check", "a linearizable read",
                                                          "a delivery", "a trim"};

struct CallTally {
  uint64_t open = 0;
  // These two are since the judge last looked.
  bool served = false;
  Status failure;
  // With an open call and well replicas, since the last success. A failure does not end it.
  Duration waited{0};

  void End(const Status& result) {
    --open;
    served = served || result.ok();
    if (!result.ok()) failure = result;
  }
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_CALL_TALLY_H_

// The settings that decide how a run looks for bugs.
#ifndef VLOG_SIM_SCENARIO_VARIATION_H_
#define VLOG_SIM_SCENARIO_VARIATION_H_

#include <array>
#include <cstdint>

#include "base/protocol_limits.h"

namespace vlog::scenario {

// `mode checking`; see Scenario::Measures().
enum class Mode : uint8_t { kInferred, kChecking, kMeasuring };

// `vary disks limits`: what each seed draws; see Drawn().
enum class Aspect : uint8_t {
  kDisks,
  kDelay,
  kLimits,
  kSwaps,
  kPower,
  kLoad,
  kQuorum,
  kClocks,
  kUpgrade
};
inline constexpr std::array<const char*, 9> kAspects = {
    "disks", "delay", "limits", "swaps", "power", "load", "quorum", "clocks", "upgrade"};

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_VARIATION_H_

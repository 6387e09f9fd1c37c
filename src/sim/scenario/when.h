// The numbers and times of a scenario, and when its events happen.
#ifndef VLOG_SIM_SCENARIO_WHEN_H_
#define VLOG_SIM_SCENARIO_WHEN_H_

#include <cstdint>
#include <string>
#include <variant>

#include "base/ids.h"
#include "base/time.h"

namespace vlog::scenario {

// A number with at most three decimals, kept whole: what is printed is what was meant.
struct Decimal {
  uint64_t thousandths = 0;
  constexpr double value() const { return static_cast<double>(thousandths) / 1000; }
  friend bool operator==(const Decimal&, const Decimal&) = default;
};

// A value, or one drawn anew each time, both ends included. REQUIRES: least <= most.
template <typename T>
struct Range {
  T least{};
  T most{};
  friend bool operator==(const Range&, const Range&) = default;
};
using Span = Range<Duration>;

// ---- When ---------------------------------------------------------------------------------------

struct At {          // `1.5s E`
  Duration time{0};  // since the start of the run
  friend bool operator==(const At&, const At&) = default;
};

struct Every {         // `every 2s E`: at 2 s, 4 s, 6 s...
  Duration period{0};  // > 0
  friend bool operator==(const Every&, const Every&) = default;
};

struct WhenReaches {  // `when seal reaches 3 E`: once, as soon as such a message reaches node 3
  std::string message;
  NodeId node;
  friend bool operator==(const WhenReaches&, const WhenReaches&) = default;
};

struct Sometimes {   // `sometimes E, 2/s`: at random moments, so often in the mean
  Decimal a_second;  // > 0
  friend bool operator==(const Sometimes&, const Sometimes&) = default;
};

using When = std::variant<At, Every, WhenReaches, Sometimes>;

inline bool Repeats(const When& when) {
  return std::holds_alternative<Every>(when) || std::holds_alternative<Sometimes>(when);
}

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_WHEN_H_

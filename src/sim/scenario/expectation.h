// What a run measures, and what its scenario expects besides what holds for every run.
#ifndef VLOG_SIM_SCENARIO_EXPECTATION_H_
#define VLOG_SIM_SCENARIO_EXPECTATION_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "sim/scenario/when.h"

namespace vlog::scenario {

// `target machine`: what the writers call.
enum class Target { kLog, kMachine, kLoglet };
inline constexpr std::array<const char*, 3> kTargets = {"log", "machine", "loglet"};

// What a run measures.
enum class Operation { kAppend, kCommand, kRead, kDelivery, kSwap, kTrim };
inline constexpr std::array<const char*, 6> kOperations = {"append",   "command", "read",
                                                           "delivery", "swap",    "trim"};
inline std::string NameOf(Operation operation) {
  return kOperations.at(static_cast<size_t>(operation));
}
inline Operation WritesOf(Target target) {
  return target == Target::kMachine ? Operation::kCommand : Operation::kAppend;
}

// The operations that an expectation is about: `read ... in PHASE`, or `... on raft`.
struct Scope {
  std::string phase = {};                   // "": any
  std::string kind = {};                    // "": any
  std::optional<Operation> operation = {};  // none: the writes
  friend bool operator==(const Scope&, const Scope&) = default;
};

struct PauseBelow {  // `expect pause < 1s in PHASE`: between two acknowledgements of all writers
  Duration limit{0};
  Scope scope;
  friend bool operator==(const PauseBelow&, const PauseBelow&) = default;
};

struct AppendsWithin {  // `expect appends within 1s of each event`: an acknowledgement, after each
  Duration limit{0};
  friend bool operator==(const AppendsWithin&, const AppendsWithin&) = default;
};

struct CountAtLeast {  // `expect swaps >= 10`, `expect kill >= 10`
  std::string event;   // its first word: "swap", "kill"...
  uint64_t least = 0;
  friend bool operator==(const CountAtLeast&, const CountAtLeast&) = default;
};

struct IsOpen {  // `expect raft is open`: at the end, the last segment
  std::string kind;
  friend bool operator==(const IsOpen&, const IsOpen&) = default;
};

struct Violates {          // `expect violation I4`: the run is to break this invariant
  uint32_t invariant = 0;  // from 1
  friend bool operator==(const Violates&, const Violates&) = default;
};

struct RateAtLeast {  // `expect rate >= 1000/s in PHASE`: of acknowledged records
  Decimal a_second;
  Scope scope;
  friend bool operator==(const RateAtLeast&, const RateAtLeast&) = default;
};

// The percentiles of the latency that runs report and expectations name.
struct Percentile {
  std::string_view name;
  double share;
};
inline constexpr std::array<Percentile, 5> kPercentiles = {
    {{"p50", 0.5}, {"p90", 0.9}, {"p99", 0.99}, {"p999", 0.999}, {"max", 1}}};

struct LatencyBelow {     // `expect p99 < 5ms in PHASE`
  size_t percentile = 0;  // of kPercentiles
  Duration limit{0};
  Scope scope;
  friend bool operator==(const LatencyBelow&, const LatencyBelow&) = default;
};

struct NoFailures {  // `expect no failed appends`: nor one with an unknown outcome
  friend bool operator==(const NoFailures&, const NoFailures&) = default;
};

struct SegmentsAtMost {  // `expect segments <= 1`: that the log has had by the end
  uint64_t most = 0;
  friend bool operator==(const SegmentsAtMost&, const SegmentsAtMost&) = default;
};

struct GoodputAtLeast {  // `expect goodput >= 5 MB/s in PHASE`
  uint64_t bytes_per_second = 0;
  Scope scope;
  friend bool operator==(const GoodputAtLeast&, const GoodputAtLeast&) = default;
};
struct CostAtMost {  // `expect resent <= 10 %`, `expect requests <= 500`, `expect queued <= 32 MiB`
  enum class What { kResent, kRequests, kQueued };
  What what = What::kResent;
  Decimal most;  // in the unit of its line
  friend bool operator==(const CostAtMost&, const CostAtMost&) = default;
};
using Expectation =
    std::variant<PauseBelow, AppendsWithin, CountAtLeast, IsOpen, Violates, RateAtLeast,
                 LatencyBelow, NoFailures, SegmentsAtMost, GoodputAtLeast, CostAtMost>;

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_EXPECTATION_H_

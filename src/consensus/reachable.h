// Which rounds, terms, slots and versions that others tell can be true. Pure.
#ifndef VLOG_CONSENSUS_REACHABLE_H_
#define VLOG_CONSENSUS_REACHABLE_H_

#include <cstdint>
#include <string>

#include "base/status.h"

namespace vlog::consensus {

// These are counted up one by one, each step with a message at least: at one a microsecond it takes
// nine years to come so far ahead of anybody, so that whoever was away or missed many elections is
// believed, and what a broken program made up is not.
inline constexpr uint64_t kFarthest = uint64_t{1} << 48;

// Where nobody gets at all: by jumps of kFarthest it takes thousands of them.
inline constexpr uint64_t kHighest = uint64_t{1} << 62;

// Whether somebody may go on from `told` where `known` is the highest that was heard of.
constexpr bool IsReachable(uint64_t told, uint64_t known, uint64_t farthest = kFarthest) {
  return told <= known || told - known <= farthest;
}
// The same of what a peer says that it has taken already. Twice as far: what was at the edge for
// him, and in reach, must not be out of reach for those who have to follow him.
constexpr bool IsBelievable(uint64_t told, uint64_t known) {
  return IsReachable(told, known, 2 * kFarthest);
}

// "round 9 is none that anybody can have counted up to from 3".
inline Status Unreachable(const std::string& what, uint64_t told, uint64_t known) {
  return absl::InvalidArgumentError(
      absl::StrCat(what, " ", told, " is implausibly far ahead of the last known value, ", known));
}

}  // namespace vlog::consensus

#endif  // VLOG_CONSENSUS_REACHABLE_H_

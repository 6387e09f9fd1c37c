// Which replicas each operation on a loglet needs. The guard of swaps, the simulator, the status
// and the table in docs/concepts/guarantees.md all follow it. Pure.
#ifndef VLOG_LOGLETS_QUORUMS_H_
#define VLOG_LOGLETS_QUORUMS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>

#include "base/status.h"
#include "loglets/copies.h"
#include "loglets/placement.h"

namespace vlog::loglets {

enum class Operation : uint8_t {
  kAppend,
  kTailCheck,
  kRead,  // of any record; one replica that has the record is enough for that record
  kTrim,  // without the tail check that precedes it in the open segment
  kSeal,
  kFailover,  // an election, or a seal and a successor on the same nodes
};

// How many of the voters of `group`, which is one of Needs::groups(), are certain to be enough. An
// in-sync set gets there by failovers that leave the other members out. 0: the type does not say.
size_t ReplicasNeeded(const Needs& group, Operation operation);

// The groups of `needs` that the operation involves.
std::span<const Needs> GroupsNeeded(const Needs& needs, Operation operation);

// How many members an in-sync set with this minimum grows to if its policy names no number. A
// minimum of 3 is the majority of the five replicas that a log has by default.
size_t DefaultMembers(const Policy& policy, size_t min_in_sync);
// The minimum of an in-sync set whose policy names none: all but one of its intended replicas, and
// at least their majority.
size_t DefaultMinInSync(const Policy& policy);

using IsAvailable = std::function<bool(const NodeLife&)>;

// How many more replicas may fail before the operation stops; negative if it lacks some already.
int64_t SpareReplicas(const Needs& needs, Operation operation, const IsAvailable& available);

// SpareReplicas() as users see it, and at least -1. Reads are linearizable ones.
struct Tolerance {
  int64_t appends = 0;
  int64_t reads = 0;
  int64_t failover = 0;

  [[nodiscard]] bool uniform() const { return appends == reads && reads == failover; }
};
// None for a loglet without quorums.
std::optional<Tolerance> ToleranceOf(const Needs& needs, const IsAvailable& available);

// kUnavailable unless `needed` of the replicas that decide a seal are available. A seal that begins
// and cannot finish stops a loglet that may still take appends.
Status CheckCanSeal(const Needs& needs, size_t needed, const IsAvailable& available);
// With the replicas that are certain to be enough.
Status CheckCanSeal(const Needs& needs, const IsAvailable& available);

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_QUORUMS_H_

// A value that the pure cores show to the simulator.
#ifndef VLOG_BASE_REPLICA_PROMISE_H_
#define VLOG_BASE_REPLICA_PROMISE_H_

#include <array>
#include <cstdint>

#include "base/ids.h"

namespace vlog {

// What a replica has bound itself to: a seal, a vote or a ballot. One with a higher rank replaces
// it.
struct ReplicaPromise {
  [[nodiscard]] bool Keeps(const ReplicaPromise& earlier) const {
    return rank > earlier.rank || (rank == earlier.rank && choice == earlier.choice);
  }

  std::array<uint64_t, 4> rank = {};
  NodeId choice = {};  // the candidate of a vote
};

}  // namespace vlog

#endif  // VLOG_BASE_REPLICA_PROMISE_H_

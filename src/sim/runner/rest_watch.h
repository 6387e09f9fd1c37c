// Judges whether a cluster without load has come to rest: it sends and writes about as little as a
// healthy one, and its chains and disks do not grow.
#ifndef VLOG_SIM_RUNNER_REST_WATCH_H_
#define VLOG_SIM_RUNNER_REST_WATCH_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "sim/world/node_world.h"

namespace vlog::testing {

// The counters of all nodes at one moment.
struct Activity {
  static Activity Of(NodeWorld& nodes, const std::set<uint64_t>& members);

  Instant at;
  uint64_t sent = 0;
  uint64_t written = 0;
  uint64_t records = 0;                        // the sum of the tails of all replicas
  std::map<uint64_t, uint64_t> used;           // bytes on each disk
  std::map<std::string, Version> chains = {};  // by log; the caller fills it
};

class RestWatch {
 public:
  // A resting cluster sends and writes at most so many times as much as the healthy, idle one.
  static constexpr int kMultiple = 4;
  // That one usually writes nothing, so it counts as writing this many bytes a second.
  static constexpr double kLeastIdleWrites = 1024;

  // Takes the rates of the healthy, idle cluster.
  void Calibrate(const Activity& before, const Activity& after);
  // What was not at rest between the two moments; "" if all was.
  [[nodiscard]] std::string FindUnrest(const Activity& before, const Activity& after) const;

 private:
  double idle_sent_ = 0;  // bytes a second
  double idle_written_ = 0;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_REST_WATCH_H_

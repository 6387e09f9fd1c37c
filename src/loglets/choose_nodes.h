// The one rule by which a replica gets its node. Pure.
#ifndef VLOG_LOGLETS_CHOOSE_NODES_H_
#define VLOG_LOGLETS_CHOOSE_NODES_H_

#include <functional>
#include <vector>

#include "loglets/zones.h"

namespace vlog::loglets {

// From best to worst. A full or silent node is a last resort, for a segment that has to begin now.
enum class Fitness { kFit, kFull, kSilent, kUnfit };

struct NodeChoice {
  std::vector<NodeId> pool;  // in service, or with a replica already
  std::function<Fitness(NodeId)> fitness;
  Zones zones = {};
  std::vector<NodeId> named = {};  // by the log's policy
  uint64_t spread = 0;             // see SpreadOf(); 0 keeps the order of `pool`
  size_t most_per_zone = 0;        // 0: no limit
  bool zones_first = false;        // they matter more than fitness and names
};

// `nodes`, followed by others until there are `count`, as far as the pool reaches. It prefers the
// fitter node, then a named one, then the zone with the fewest, and then goes by the spread order.
std::vector<NodeId> ChooseNodes(const NodeChoice& choice, std::vector<NodeId> nodes, size_t count);

inline Fitness FitIf(bool usable) { return usable ? Fitness::kFit : Fitness::kUnfit; }

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_CHOOSE_NODES_H_

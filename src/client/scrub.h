// What 'vlog verify' does on a cluster: every node scrubs its journal now.
#ifndef VLOG_CLIENT_SCRUB_H_
#define VLOG_CLIENT_SCRUB_H_

#include <functional>
#include <map>
#include <vector>

#include "admin/node_status.h"
#include "client/cluster.h"

namespace vlog::client {

struct NodeScrub {
  bool done = false;
  Status outcome;       // once it is done: OK if the node has finished its pass
  bool waiting = true;  // for the pass to begin
  server::ScrubStatus status;
  uint64_t found = 0;  // corrupt ranges and files since the first request
};
using ScrubProgress = std::map<NodeId, NodeScrub>;

// Bytes a second for a pass that an operator waits for.
inline constexpr uint64_t kAwaitedScrubRate = 256 << 20;

// Returns when each node has finished a pass that began after the call, has refused, or has been
// stuck or silent for too long. `rate`: bytes a second on each node; 0: as they are configured.
// `tell` is called after every answer. No `nodes`: all. The cluster outlives the task.
Task<ScrubProgress> ScrubNodes(Cluster& cluster, uint64_t rate,
                               std::function<void(const ScrubProgress&)> tell,
                               std::vector<NodeId> nodes);

}  // namespace vlog::client

#endif  // VLOG_CLIENT_SCRUB_H_

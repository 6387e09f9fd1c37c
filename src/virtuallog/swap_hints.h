// A planned swap changes only what it names. A loglet type can read only its own parameters, so it
// gets the replicas and the leader of its predecessor as hints.
#ifndef VLOG_VIRTUALLOG_SWAP_HINTS_H_
#define VLOG_VIRTUALLOG_SWAP_HINTS_H_

#include <functional>
#include <string>

#include "loglets/kind.h"

namespace vlog::virtuallog {

// The segment that a swap replaces.
struct Predecessor {
  loglets::Needs needs;
  loglets::Policy policy;  // of the log before the swap
  NodeId leader = {};      // now; 0: no node leads
};

// LogletKind::ProposeParams() of the new type, in this process or on a node.
using Proposer = std::function<Task<StatusOr<std::string>>(loglets::ProposeRequest)>;

// Proposes the successor with hints. If the new type cannot work with the present replicas, it is
// asked again without their number, and then without them. `pools`: its LogletKind::pools_nodes().
Task<StatusOr<std::string>> ProposeSwap(Predecessor before, bool pools,
                                        loglets::ProposeRequest request, Proposer propose);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_SWAP_HINTS_H_

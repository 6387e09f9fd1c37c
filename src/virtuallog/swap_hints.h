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

// Proposes the successor, of the type `kind`, with hints. If that type cannot work with the present
// replicas, it is asked again without their number, and then without them.
Task<StatusOr<std::string>> ProposeSwap(Predecessor before, const loglets::LogletKind* kind,
                                        loglets::ProposeRequest request, Proposer propose);

// The log's policy once `request` has given it a segment of another type. An in-sync set shrinks,
// so the policy has to remember a number of replicas that DefaultMembers() does not give.
loglets::Policy PolicyToStore(const Predecessor& before, const loglets::ProposeRequest& request,
                              const loglets::Needs& after);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_SWAP_HINTS_H_

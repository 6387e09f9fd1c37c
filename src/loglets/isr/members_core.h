// Who is in the in-sync set of a new isr segment. Pure.
#ifndef VLOG_LOGLETS_ISR_MEMBERS_CORE_H_
#define VLOG_LOGLETS_ISR_MEMBERS_CORE_H_

#include <vector>

#include "loglets/sequencer/placement_core.h"

namespace vlog::loglets::isr {

// It is not full or impaired, and has not just held a commit back. REQUIRES: it has answered.
bool IsInSync(NodeId node, const on_nodes::Census& census);

// Up to the policy's N, or three, of the candidates that answer. Nodes that are full or have just
// lagged are taken only if they were wished, or to reach the minimum.
//
// The minimum is the policy's least copies, else its W if that is below N, else N - 1 and at least
// one. A lower minimum of the predecessor stays if it is a majority of N. kUnavailable: fewer nodes
// answer.
StatusOr<sequencer::Copies> ChooseMembers(const sequencer::Wanted& wanted,
                                          std::vector<NodeId> candidates,
                                          const on_nodes::Census& census);

}  // namespace vlog::loglets::isr

#endif  // VLOG_LOGLETS_ISR_MEMBERS_CORE_H_

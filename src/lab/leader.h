// Who leads a segment of the experiment's log, as the nodes themselves see it.
#ifndef VLOG_LAB_LEADER_H_
#define VLOG_LAB_LEADER_H_

#include "harness/node_world.h"
#include "virtuallog/chain.h"

namespace vlog::testing {

// Of a kind without leaders the only node that has the loglet. 0: nobody, or more than one says so.
uint64_t FindLeader(NodeWorld& nodes, const std::set<uint64_t>& members,
                    const virtuallog::Segment& segment);

}  // namespace vlog::testing

#endif  // VLOG_LAB_LEADER_H_

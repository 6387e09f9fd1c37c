// What the parameters of a segment's loglet say of its copies, for the kinds that nodes keep.
#ifndef VLOG_TOOLS_VLOG_BENCH_SEGMENT_FACTS_H_
#define VLOG_TOOLS_VLOG_BENCH_SEGMENT_FACTS_H_

#include <functional>
#include <map>

#include "async/task_group.h"
#include "client/cluster.h"
#include "sim/scenario/event.h"

namespace vlog::cli::bench {

struct SegmentFacts {
  NodeId leader;              // the sequencer, or who was asked to lead first
  uint32_t copies = 0;        // 0, as all others: the kind is not known here
  uint32_t write_quorum = 0;  // copies before an acknowledgement
  std::vector<NodeId> replicas = {};
  bool elects = false;
  bool owned = false;  // by a client
};
SegmentFacts FactsOf(virtuallog::SharedLog& log, const virtuallog::Segment& segment);

// False of a node that is known to be down or frozen.
using Answers = std::function<bool(NodeId)>;

struct Claims {
  std::vector<NodeId> leaders;  // by their own word
  std::map<NodeId, Incarnation> answered;
};
// Asks the replicas whether they lead. Requests to slow nodes may outlast the call, in `calls`.
Task<Claims> LeadersOf(client::Cluster& cluster, LogletId id, std::vector<NodeId> replicas,
                       Answers answers, async::TaskGroup& calls);

// Who orders the records of the log's last segment now; 0: a client. kUnavailable: nobody does, or
// more than one node says so, for 5 s.
Task<StatusOr<NodeId>> FindLeader(client::Cluster& cluster, virtuallog::SharedLog& log,
                                  Answers answers, async::TaskGroup& calls);

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_SEGMENT_FACTS_H_

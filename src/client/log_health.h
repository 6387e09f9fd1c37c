// How a log fares, put together from what its nodes say. Pure.
#ifndef VLOG_CLIENT_LOG_HEALTH_H_
#define VLOG_CLIENT_LOG_HEALTH_H_

#include <optional>
#include <string>
#include <vector>

#include "client/cluster_view.h"

namespace vlog::client {

// One copy of the open segment.
struct CopyHealth {
  Replica replica;
  bool serves = false;      // that disk does
  std::optional<Lsn> tail;  // durable there; none: nothing is known
  uint64_t lag = 0;         // records below the log's tail that it does not have yet
  std::string role;         // as its node says, "follower"; "" if nothing is known
  // Of a node that answers, in a kind that elects its leaders: why it has no vote; "": it has.
  std::string no_vote;
  bool full = false;  // its disk has no room for records
  bool counts() const { return serves && no_vote.empty(); }
};

struct LogHealth {
  // At least this much is committed, by the highest word of any node; more may be by now.
  Lsn tail;
  // False: no leader was elected since the nodes started, so `tail` may be far too low.
  bool tail_known = true;
  size_t write_quorum = 0;
  std::vector<CopyHealth> copies;
  std::vector<loglets::NodeLife> sequencers;
  // Who leads, in a kind that elects; none: nobody says so, or several nodes do.
  std::optional<NodeId> leader;
  // Appends can go on: enough copies serve, count and have room. The sequencer may be on its way.
  bool has_quorum = true;
  // A zone whose loss the open segment would not survive, even if no placement would.
  std::optional<std::string> fatal_zone;
  // Sealed segments that have fewer copies than were promised, as they are in the view.
  std::vector<SegmentView> under_replicated;
  std::string problem;  // what is wrong, for people; "" if nothing is
};

// What the reconciler says of one segment.
virtuallog::Verdict VerdictOf(const ClusterView& view, const LogView& log,
                              const SegmentView& segment);

// A problem that one or more segments of a log have.
struct LogProblem {
  virtuallog::Problem problem;
  std::vector<SegmentIndex> segments;
};
// All of them. The view must come from a survey; otherwise every replica is unknown.
std::vector<LogProblem> ProblemsOf(const ClusterView& view, const LogView& log);
// The estimated size of the segments that lack a complete replica.
uint64_t UnderReplicatedBytes(const ClusterView& view, const LogView& log);

// For a log that has ended: its tail, and what is wrong with its segments.
LogHealth HealthOf(const ClusterView& view, const LogView& log);

// The nodes whose disks have lost what no other replica can supply, such as votes.
std::vector<NodeId> DisksToReplace(const ClusterView& view);
// Why a node that answers is impaired, or cut off from others that answer; "" if it is not.
std::string ImpairmentOf(const ClusterView& view, NodeId node);
// "node 3: its journal has lost entries; ..."
std::string ReplaceDiskText(const ClusterView& view, NodeId node);

// Whether the quorums live: a majority of the metastore's voters serves, and so many copies of each
// log's open segment as its write quorum has. Single nodes may be away.
bool QuorumsLive(const ClusterView& view);

// The same, and the reconciler finds no problem and nothing unknown in any segment.
bool IsReplicated(const ClusterView& view);

// The most important problem of a node; "" if it has none.
std::string ProblemOfNode(const ClusterView& view, NodeId node);

}  // namespace vlog::client

#endif  // VLOG_CLIENT_LOG_HEALTH_H_

// A cluster at one moment: what its nodes say, who votes, and where each log lives. What operations
// are planned on, and what the status of a cluster is made from.
#ifndef VLOG_CLIENT_CLUSTER_VIEW_H_
#define VLOG_CLIENT_CLUSTER_VIEW_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "admin/node_status.h"
#include "loglets/copies.h"
#include "loglets/placement.h"
#include "loglets/quorums.h"
#include "metastore/paxos/directory.h"
#include "virtuallog/chain_room.h"
#include "virtuallog/reconciler_core.h"

namespace vlog::client {

class Cluster;

struct NodeView {
  server::Member member;
  Status answer;              // OK: `status` is what it said; else why it said nothing
  server::NodeStatus status;  // empty without an answer
  bool sorted = false;        // its loglets are, by ID

  bool serves() const {
    return answer.ok() && status.state == server::NodeState::kServing && status.tls.cut_off.empty();
  }
};

// One segment of a log, as an operator sees it.
struct SegmentView : virtuallog::SegmentState {
  std::string kind;
  ProposalId proposal;
  std::string params;

  bool under_replicated() const { return least_copies != 0; }
  // Each record is on so many of the nodes at least, once the segment is sealed.
  size_t least() const { return under_replicated() ? least_copies : needs.acknowledging(); }
};

struct LogView {
  std::string name;
  bool ended = false;           // for good: its last segment is not in `segments`
  metastore::Anchor acceptors;  // who votes on its chain; nobody while an engine has that
  // False: an interrupted change of the acceptors has yet to be told to the directory.
  bool anchored = true;
  loglets::Policy policy;
  std::vector<SegmentView> segments;  // by index
  loglets::Needs planned;             // of a swap that is under way, or was given up
  bool deleted = false;               // only its register is left, for the next log of its name
  std::optional<virtuallog::Keeping> keeping = {};
  virtuallog::ChainRoom room = {};
  size_t awaited_quorum = 0;  // see virtuallog/restored_quorum.h
  // An in-sync set grows after so many times monitor.replace_after; see PatienceToGrow().
  int64_t growth_backoff = 1;

  // Where appends go; null for a log that has ended.
  const SegmentView* open_segment() const {
    return ended || segments.empty() ? nullptr : &segments.back();
  }
};

// A log that could not be looked at: nobody knows on which nodes it lives.
struct UnreadableLog {
  std::string name;
  Status why;
  // Who voted on it when the directory heard last; they can tell.
  std::vector<Replica> acceptors;
};

struct ClusterView {
  ClusterId cluster;
  std::map<NodeId, NodeView> nodes;
  // OK: `directory`, `voters` and `logs` are what the metastore says now. Else why it could not be
  // asked; `voters` are then the newest that any node knows, the others empty.
  Status metastore;
  // OK: `logs` are all logs. Else the caller may read only some, and nothing follows for the rest.
  Status whole;
  metastore::Directory directory;
  metastore::Anchor voters;  // of the directory
  std::vector<LogView> logs;
  std::vector<LogView> unfinished;  // no logs, or not any more, but there are votes on them
  std::vector<UnreadableLog> unreadable;

  // Whether `logs` are all logs, so that sums over them are known.
  bool HasAllLogs() const { return metastore.ok() && whole.ok() && unreadable.empty(); }
  // Whether this disk answers and can vote now.
  bool Serves(const Replica& replica) const;
  // Whether this life answers and serves now.
  bool Lives(const loglets::NodeLife& life) const;
  // Lives(), for as long as this view exists.
  loglets::IsAvailable Availability() const {
    return [this](const loglets::NodeLife& life) { return Lives(life); };
  }
  size_t Serving(const std::vector<Replica>& replicas) const;
  size_t Living(const std::vector<loglets::NodeLife>& lives) const;
  // The disk that the node has now; 0 if it does not answer.
  DiskId DiskOf(NodeId node) const;
  // Nodes that are given new work: whose disks vote on new logs. A node that was drained is none,
  // nor is one that joined late and was never let in.
  std::vector<NodeId> InService() const;
  // As each node says, or else as the others last heard it.
  loglets::Zones Zones() const;
};

struct LookOptions {
  bool logs = true;                           // else only the nodes, the voters and the directory
  std::string only;                           // this log and no other; "": all
  Duration answer = std::chrono::seconds(2);  // how long a node is waited for
  bool survey = false;                        // asks the replicas of every segment what they hold
  bool skip_silent = false;   // does not wait for a node that a majority reports as silent
  bool skip_deleted = false;  // `unfinished` may lack the deleted logs, which saves their reads
};

// Asks every node and, if a majority of the voters serves, the metastore. It never fails because
// nodes do not answer: the view says so.
Task<ClusterView> Look(Cluster& cluster, LookOptions options);
// A log as this chain has it; of its acceptors nothing is said.
LogView ViewOf(const Cluster& cluster, std::string log, const virtuallog::Chain& chain);

// "1, 2, 3"; "none".
std::string Listed(const std::vector<NodeId>& nodes);
std::vector<NodeId> NodesOf(const std::vector<Replica>& replicas);
std::vector<NodeId> NodesOf(const std::vector<loglets::NodeLife>& lives);
// Those that count in quorums first.
std::vector<NodeId> NodesWithCopies(const loglets::Needs& needs);

}  // namespace vlog::client

#endif  // VLOG_CLIENT_CLUSTER_VIEW_H_

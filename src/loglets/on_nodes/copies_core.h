// Which nodes hold the copies of a new loglet, for every kind that keeps copies on nodes. Pure.
//
// Copies live on the wished nodes; else on the policy's candidates, where the predecessor's are,
// and on the rest of the cluster, in this order. A node that is silent is replaced by one that
// answers; without one it has its copy all the same, if its disk is known: W of the others work,
// and it catches up.
#ifndef VLOG_LOGLETS_ON_NODES_COPIES_CORE_H_
#define VLOG_LOGLETS_ON_NODES_COPIES_CORE_H_

#include <map>
#include <vector>

#include "base/status.h"
#include "loglets/placement.h"
#include "loglets/zones.h"

namespace vlog::loglets::on_nodes {

// Which disk and which life a node is.
struct NodeAnswer {
  DiskId disk;
  Incarnation incarnation;
  bool full = false;  // its disk has no room for records
  // Nodes that have just held back an in-sync set that this node led.
  std::vector<NodeId> laggards = {};
  bool impaired = false;                      // as the asker finds; see rpc::Peers::ImpairmentOf()
  std::vector<std::string> added_types = {};  // as HostContext's
  bool isolated = false;                      // it hears no majority of the voters
  std::vector<NodeId> unheard = {};           // by it; only loglets with elections ask
  bool gave_up = false;  // it has just given up as a sequencer, so it is the last choice for one
  uint64_t copy_room = UINT64_MAX;  // as HostContext's; only log servers tell it
  bool unusable = false;            // impaired by more than slowness, as the asker finds
};
// The nodes that have answered.
using Census = std::map<NodeId, NodeAnswer>;

struct Wanted {
  Placement wish;
  Policy policy;  // where the wish is silent
  // That nodes in service have, also those that are silent.
  std::map<NodeId, DiskId> disks;
  Zones zones = {};
  uint64_t spread = 0;
  std::vector<NodeId> holders = {};  // of any part of the predecessor
  NodeId leader = {};                // as in ProposeRequest::current

  // 0: nobody says.
  uint32_t write_quorum() const {
    return wish.write_quorum > 0 ? wish.write_quorum : policy.write_quorum;
  }
};

// The copies of the loglet that the new one follows; none: a new log, or one whose last loglet is
// of another kind.
struct Before {
  std::vector<Replica> replicas;
  size_t voters = 0;  // those that count in quorums
  uint32_t write_quorum = 0;
};

bool Contains(const std::vector<NodeId>& nodes, NodeId node);

// Who may hold copies, the preferred ones first. Of those who hold none only `spares`: a node out
// of service is no spare.
std::vector<NodeId> CandidatesOf(const Wanted& wanted, const Before& before,
                                 const std::vector<NodeId>& spares);

// How many copies there are to be, with so many candidates. A log that began while nodes were away
// gets the rest later; a larger write quorum that nobody asked for is no reason to wait for them.
size_t CountOf(const Wanted& wanted, const Before& before, size_t candidates, const Census& census);

// W of so many copies that count: what is asked for, else a majority, and no less than before: only
// an operator lowers it (race 37).
uint32_t QuorumOf(const Wanted& wanted, const Before& before, size_t voters);
// So many of `voters` wanted copies must answer, whatever W is: a new log, or one on other nodes,
// for which nobody named numbers begins with a majority of them, or not at all.
size_t LeastAnswers(const Wanted& wanted, const Before& before, size_t voters);

// At most `count` copies: on those that answer, then on those that are silent and known. They are
// spread over the zones; with strict zones that matters more than whether they answer.
std::vector<Replica> ChooseReplicas(const Wanted& wanted, const Before& before,
                                    const std::vector<NodeId>& candidates, size_t count,
                                    const Census& census);

// kUnavailable if the policy has strict zones, and a loglet with these needs would depend on one
// zone and have a node that its predecessor has not.
Status CheckZones(const Wanted& wanted, const Needs& before, const Needs& needs);

// The log's present leader if it answers and has disk space, and otherwise 0.
NodeId LeaderToKeep(const Wanted& wanted, const Census& census);

// Whether everybody answers whom the wish names.
bool WishedAnswer(const Wanted& wanted, const Census& census);

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_COPIES_CORE_H_

// Where the copies of a sealed loglet are to be (protocols 1), for every kind that keeps copies on
// nodes. Pure.
#ifndef VLOG_LOGLETS_ON_NODES_HOME_CORE_H_
#define VLOG_LOGLETS_ON_NODES_HOME_CORE_H_

#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "loglets/copies.h"
#include "loglets/on_nodes/copies_core.h"

namespace vlog::loglets::on_nodes {

struct HomeWanted {
  std::vector<Replica> from;       // where they are
  size_t least = 0;                // that must live: the write quorum
  std::vector<NodeId> in_service;  // may hold copies that they do not hold yet
  std::vector<NodeId> preferred;   // those of them that come first
  bool replace_silent = true;      // false: who does not answer keeps its place
  Resize resize = {};              // if it may add replicas, it also evens out the zones
  Zones zones = {};
  size_t most_per_zone = 0;  // no spare makes a zone hold more; 0: no limit
  uint64_t spread = 0;
  std::vector<NodeId> lack_room = {};  // as RehomeRequest's
};

struct Home {
  std::vector<Replica> replicas;  // in their old order; those that are added come last
  std::vector<bool> lives;        // by place: it answers
  std::vector<bool> comes;        // by place: it is new
  std::vector<size_t> was;        // by place, but for those that are added: its old place
  std::vector<Replica> leaving;   // that answer: their copies are read, nothing is written there
  std::string what;               // who left and why, and who came; "" if nobody did
  // The number of replicas changes, and so do the quorums. Each replica must then be complete and
  // sealed before the chain names it: two that lag could otherwise form a new majority.
  bool resized = false;
};

// HomeWanted::most_per_zone for a loglet with these needs.
inline size_t ZoneLimit(const Policy& policy, const Needs& needs) {
  return policy.strict_zones ? std::max<size_t>(MostPerZone(needs), 1) : 0;
}

// Who may be asked whether they live.
std::vector<NodeId> HomeCandidates(const HomeWanted& wanted);

// A copy stays as long as its node answers with its disk and is in service. Else a node that
// answers and is in service takes its place: itself with its new disk, then the preferred ones.
// Without one it stays, whatever became of it: the others may still hold what they held.
// The number of replicas changes only if all that result answer.
// kUnavailable: fewer than `least` would live.
StatusOr<Home> ChooseHome(const HomeWanted& wanted, const Census& answers);

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_HOME_CORE_H_

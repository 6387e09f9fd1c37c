// Which nodes a new electing loglet lives on: on_nodes/copies_core.h, with what is these kinds'
// own. Pure.
//
// SEAL needs a write quorum as well, so a smaller loglet's quorum is a majority, unless somebody
// asked for another one.
#ifndef VLOG_LOGLETS_ELECTING_PLACEMENT_CORE_H_
#define VLOG_LOGLETS_ELECTING_PLACEMENT_CORE_H_

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "loglets/electing/params.h"
#include "loglets/on_nodes/copies_core.h"

namespace vlog::loglets::electing {

using on_nodes::Census;

// Nodes that do not do everything; all others vote and serve.
struct Roles {
  std::set<NodeId> acceptors;  // only vote
  std::set<NodeId> learners;   // only serve, and may lead
  // Everybody does everything, whatever the predecessor's members did.
  bool same_for_all = false;
  bool empty() const { return acceptors.empty() && learners.empty() && !same_for_all; }
  friend bool operator==(const Roles&, const Roles&) = default;
};
// "acceptors=1,2 learners=4,5", either or both; "all" sets nobody apart; "" says nothing.
// kInvalidArgument.
StatusOr<Roles> ParseRoles(const std::string& text);

struct Wanted : on_nodes::Wanted {
  Roles roles;  // none: as the predecessor's
  // The kind decides by majorities only (Raft): successors have that write quorum, whatever the
  // policy says, and a new loglet for which another one is wished is refused by the kind.
  bool majority = false;
  // Of the same kind; none: a new log, or one whose last loglet is of another kind.
  std::optional<Params> previous;
};

// In a swap from another type, the named leader and the nodes with a role join the `current`
// replicas.
void KeepReplicas(const std::vector<NodeId>& current, Wanted* wanted);
// See on_nodes::CandidatesOf().
std::vector<NodeId> CandidatesOf(const Wanted& wanted, const std::vector<NodeId>& spares);
// Whether those who have answered can carry a successor, so that nobody is waited for much longer.
// Of a new log nobody knows the copies yet: it waits for all.
bool IsEnough(const Wanted& wanted, const Census& census);
// kInvalidArgument: no such loglet could work. kUnavailable: too few answer, or the one that is
// wished to lead does not.
StatusOr<Params> ChooseParams(const Wanted& wanted, const std::vector<NodeId>& candidates,
                              const Census& census);

// Whether one of these nodes may lead, and reaches enough of them to be elected and to commit.
bool CanElect(const Params& params, const on_nodes::Census& nodes);

}  // namespace vlog::loglets::electing

#endif  // VLOG_LOGLETS_ELECTING_PLACEMENT_CORE_H_

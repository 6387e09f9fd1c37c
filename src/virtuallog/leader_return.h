// Hands one log back to its preferred leader, with an ordinary planned swap, once that node has
// stayed healthy (preferred_leader_core.h).
//
// The lowest of the other replicas acts, because a node that restarts forgets how often it did.
#ifndef VLOG_VIRTUALLOG_LEADER_RETURN_H_
#define VLOG_VIRTUALLOG_LEADER_RETURN_H_

#include <functional>
#include <optional>
#include <vector>

#include "virtuallog/node_health.h"
#include "virtuallog/shared_log.h"

namespace vlog::virtuallog {

struct RepairerOptions;

// Thread rule: the Env's executor. All arguments outlive it, and looks do not overlap.
class LeaderReturn {
 public:
  LeaderReturn(SharedLog& log, loglets::LogletFactory& factory, NodeHealth& health,
               const RepairerOptions& options, const bool& stopping);

  // `epoch` changes with the liveness of any node. Returns the latest time for the next look.
  Task<Instant> Look(uint64_t epoch);

 private:
  void NoteSegment(const Segment& last);
  bool IsSound(const loglets::NodeLife& life) const;
  bool InCharge(NodeId preferred) const;
  bool HasStandIn(const Chain& chain) const;
  // How long the node must stay healthy. It doubles with each return of the last hour.
  Duration Patience(const Chain& chain) const;
  // Asks who leads, and swaps if the time has come. Runs in the node's queue of recoveries.
  Task<void> Act(std::shared_ptr<const Chain> chain);
  // Whether `leader` is in service, and all have disk space.
  Task<bool> CanTake(NodeId leader, std::vector<NodeId> nodes);
  // Whether `leader` and the others hear each other.
  Task<bool> AreConnected(NodeId leader, std::vector<NodeId> nodes);
  Task<NodeId> FindLeader(Segment segment);
  Instant Now() const { return log_.env().scheduler().Now(); }

  SharedLog& log_;
  loglets::LogletFactory& factory_;
  NodeHealth& health_;
  const RepairerOptions& options_;
  const bool& stopping_;

  ProposalId segment_;  // the active one, which the next members describe
  loglets::Needs needs_;
  NodeId leader_;                   // as last found
  NodeId winner_;                   // of the first election after a return
  Instant ask_at_;                  // who leads, if the type elects its leaders
  Instant retry_at_;                // of the next check or attempt, while it waits
  Duration retry_{0};               // the pause after the last attempt
  std::optional<uint64_t> epoch_;   // of the last look
  std::optional<Instant> waiting_;  // since when a healthy preferred leader has had a stand-in
  // Trims and empty segments take returns out of the chain, so they are also counted here.
  int returns_ = 0;
  Instant returned_at_;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_LEADER_RETURN_H_

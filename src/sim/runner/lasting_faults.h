// Draws the faults that a minority of the nodes keeps after a scenario's end.
#ifndef VLOG_SIM_RUNNER_LASTING_FAULTS_H_
#define VLOG_SIM_RUNNER_LASTING_FAULTS_H_

#include <map>
#include <set>
#include <vector>

#include "env/sim/sim_world.h"
#include "loglets/copies.h"
#include "sim/scenario/scenario.h"

namespace vlog::testing {

class LastingFaults {
 public:
  // `leader` is likelier than the others to be among the minority; 0: there is none.
  // With a slow quorum, `largest` asks for the largest minority, which not all logs can do without.
  LastingFaults(const scenario::Scenario& scenario, uint64_t leader, env::RandomStream& random,
                bool largest);

  // None of them ends by itself.
  [[nodiscard]] const std::vector<scenario::Event>& events() const { return events_; }
  // Whether the other nodes can seal and succeed this segment if it is open, and clients can read
  // all of it.
  [[nodiscard]] bool Spares(const loglets::Needs& needs, bool open) const;

  // Such a node may have crashed since its last write.
  void NoteRestart(NodeId node) { restarted_.insert(node); }

  [[nodiscard]] const std::vector<NodeId>& majority() const { return majority_; }
  // Whether the node's replicas count. A node that is cut off from the majority is not replaced
  // while another node that the majority hears testifies that it is up.
  [[nodiscard]] bool IsReachable(NodeId node) const;
  // Of the disks that an event makes full: the bytes that some of them have left at first.
  [[nodiscard]] const std::map<NodeId, uint64_t>& room() const { return room_; }
  // Takes down the rest of the minority, and returns the events for that.
  std::vector<scenario::Event> Worsen();

 private:
  void Draw(NodeId node, env::RandomStream& random);

  std::vector<NodeId> majority_;
  std::set<NodeId> minority_;
  std::set<NodeId> unreadable_;
  std::set<NodeId> alone_;
  std::set<NodeId> restarted_;
  std::map<NodeId, uint64_t> room_;
  std::vector<scenario::Event> events_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_LASTING_FAULTS_H_

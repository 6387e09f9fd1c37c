// Starts a process on a copy of a node's disk, and checks that the cluster rejects it: in place of
// the node once all peers know a later state, or beside the node while all peers hear it.
#ifndef VLOG_SIM_RUNNER_DISK_COPIES_H_
#define VLOG_SIM_RUNNER_DISK_COPIES_H_

#include <memory>
#include <set>

#include "sim/world/node_world.h"

namespace vlog::testing {

// Thread rule: the world's, outside of a step. Its arguments outlive it.
class DiskCopies {
 public:
  DiskCopies(NodeWorld& nodes, const std::set<uint64_t>& members)
      : nodes_(nodes), members_(members), random_(nodes.world.Stream("disk copies")) {}

  // False: not now.
  bool Begin(uint64_t node, bool beside);
  // Now and then. It waits while other faults last, and gives up if one begins later. An error
  // means that the copy was not rejected as it should be.
  Status Turn(bool other_faults);
  void End();

  bool busy() const { return node_ != 0; }
  // Whether the node runs on the copy.
  bool Replaces(uint64_t node) const { return node == node_ && real_ != nullptr; }
  // Whether a second process runs on a copy, beside the node.
  bool Clones(uint64_t node) const { return node == node_ && beside_; }

 private:
  bool AllKnowThatItIsOld();
  void Restart(uint64_t node);
  void StartCopy();
  Status Judge();

  NodeWorld& nodes_;
  const std::set<uint64_t>& members_;
  env::RandomStream& random_;
  uint64_t node_ = 0;
  bool beside_ = false;
  uint64_t starts_left_ = 0;
  Instant calm_from_;
  Instant restart_at_;
  std::optional<Instant> rejected_by_;  // set while the copy runs
  std::unique_ptr<env::SimDiskImage> copy_;
  std::unique_ptr<env::SimDiskImage> real_;
  Incarnation copied_in_;
  uint64_t groups_copied_ = 0;  // of the journal, in that incarnation
  uint64_t forgets_from_ = 0;   // the copy has nothing from there on; 0: not known yet
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_DISK_COPIES_H_

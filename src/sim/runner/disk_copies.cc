#include "sim/runner/disk_copies.h"

#include <utility>

#include "sim/world/lab_client.h"

namespace vlog::testing {
namespace {

constexpr Duration kNoticeLimit = std::chrono::seconds(20);
// After a fault, nodes may take so long to notice which of their connections are dead.
constexpr Duration kCalmAfter = std::chrono::milliseconds(3500);
constexpr Duration kRestartEvery = std::chrono::seconds(1);
constexpr uint64_t kCloneMachine = 1'000'000;

}  // namespace

bool DiskCopies::Begin(uint64_t node, bool beside) {
  if (busy() || members_.size() < 3 || !HaveJoined(nodes_, members_)) return false;
  node_ = node;
  beside_ = beside;
  starts_left_ = beside ? 1 : 1 + random_.Below(3);
  copy_ = nodes_.image(node).Copy();
  copied_in_ = nodes_.node(node)->identity().incarnation;
  groups_copied_ = nodes_.node(node)->journal().stats().groups;
  forgets_from_ = 0;
  restart_at_ = nodes_.world.now() + (random_.Chance(0.5) ? kRestartEvery : Duration(0));
  return true;
}

bool DiskCopies::AllKnowThatItIsOld() {
  server::Node* node = nodes_.node(node_);
  const server::NodeIdentity& self = node->identity();
  bool same_life = self.incarnation == copied_in_;
  // A copy may hold one group more than the journal had reported.
  if (same_life && node->journal().stats().groups < groups_copied_ + 2) return false;
  if (forgets_from_ == 0) forgets_from_ = server::ReachOf(node->journal().durable_end());
  return std::ranges::all_of(members_, [&](uint64_t other) {
    const rpc::PeerDisks::Known& known = nodes_.node(other)->peers().health().disks().known();
    auto life = known.find(self.replica());
    return other == node_ || (life != known.end() && life->second.incarnation == self.incarnation &&
                              (!same_life || life->second.reached > forgets_from_));
  });
}

void DiskCopies::Restart(uint64_t node) {
  nodes_.Crash(node);
  nodes_.Start(node);
}

void DiskCopies::StartCopy() {
  --starts_left_;
  rejected_by_ = nodes_.world.now() + kNoticeLimit;
  if (beside_) {
    nodes_.AddCopy(kCloneMachine, node_, nodes_.image(node_).Copy());
    return nodes_.Start(kCloneMachine);
  }
  nodes_.Crash(node_);
  if (real_ == nullptr) {
    real_ = nodes_.SwapDisk(node_, copy_->Copy());
  } else if (random_.Chance(0.5)) {
    nodes_.SwapDisk(node_, copy_->Copy());
  }
  nodes_.Start(node_);
}

Status DiskCopies::Turn(bool other_faults) {
  const Instant now = nodes_.world.now();
  if (other_faults) calm_from_ = now + kCalmAfter;
  if ((other_faults && rejected_by_) || !members_.contains(node_)) End();
  if (rejected_by_) return Judge();
  if (!HaveJoined(nodes_, members_)) {
    calm_from_ = now + kCalmAfter;
  } else if (!busy() || other_faults) {
    return absl::OkStatus();
  } else if (beside_) {
    if (now >= calm_from_) StartCopy();
  } else if (AllKnowThatItIsOld()) {
    bool same_life = nodes_.node(node_)->identity().incarnation == copied_in_;
    nodes_.world.TellFault(same_life ? "disk put back within a life" : "disk put back by lives");
    StartCopy();
    // A peer may have to remember what it knew.
    if (random_.Chance(0.5))
      Restart(node_ == *members_.begin() ? *members_.rbegin() : *members_.begin());
  } else if (now >= restart_at_) {
    // A node that has nothing to write makes its copy old by a restart.
    restart_at_ = now + kRestartEvery;
    Restart(node_);
  }
  return absl::OkStatus();
}

Status DiskCopies::Judge() {
  const uint64_t machine = beside_ ? kCloneMachine : node_;
  if (beside_ && nodes_.node(machine) != nullptr && nodes_.node(machine)->joined())
    return absl::InternalError("a node on a cloned disk joined while the original was running");
  Status ended = nodes_.Failure(machine);
  if (ended.ok())
    return nodes_.world.now() < rejected_by_
               ? ended
               : absl::InternalError("a node on a stale or cloned disk was not rejected");
  if (beside_ ? !absl::IsAlreadyExists(ended) : !absl::IsDataLoss(ended))
    return Annotate(ended, "a node on a stale or cloned disk stopped with an unexpected error");
  nodes_.world.TellFault(beside_ ? "copy beside the original" : "old disk refused");
  if (starts_left_ > 0) {
    StartCopy();
  } else {
    End();
  }
  return absl::OkStatus();
}

void DiskCopies::End() {
  nodes_.Crash(kCloneMachine);
  if (real_ != nullptr) {
    bool up = nodes_.IsUp(node_);
    nodes_.Crash(node_);
    nodes_.SwapDisk(node_, std::exchange(real_, nullptr));
    if (up) nodes_.Start(node_);
  }
  node_ = 0;
  rejected_by_.reset();
}

}  // namespace vlog::testing

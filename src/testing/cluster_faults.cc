#include "testing/cluster_faults.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace vlog::testing {
namespace {

constexpr uint64_t kFaultNodes = 3;
// A process on an old copy of a disk is refused within this, while the others hear it.
constexpr Duration kNoticed = std::chrono::seconds(10);
// After a cut or a pause, nodes may take so long to notice which of their connections are dead.
constexpr Duration kCalm = std::chrono::milliseconds(3500);
// The machine of a process on a copy, beside the node that the copy was made from.
constexpr uint64_t kBeside = 9;

Duration Milliseconds(uint64_t count) { return std::chrono::milliseconds(count); }

}  // namespace

Duration RandomClockError(env::SimWorld& world) {
  constexpr uint64_t kLongest[] = {5, 60, 3600, 30 * 86400};
  uint64_t seconds = 1 + world.RandomBelow(kLongest[world.RandomBelow(4)]);
  Duration error = std::chrono::seconds(seconds);
  return world.Chance(0.5) ? error : -error;
}

ClusterFaults::ClusterFaults(NodeWorld& nodes, const SimScenario& scenario,
                             std::map<std::string, uint64_t>& counts)
    : nodes_(nodes),
      world_(nodes.world),
      fabric_(nodes.fabric),
      scenario_(scenario),
      counts_(counts),
      bad_disk_(1 + world_.RandomBelow(kFaultNodes)) {}

void ClusterFaults::Watch() {
  if (!scenario_.disk_faults || !nodes_.IsUp(bad_disk_)) return;
  Status failure = nodes_.Failure(bad_disk_);
  if (failure.ok()) return;
  if (trouble_ == Trouble::kOldDisk) return OnOldDiskEnd(failure);
  ++counts_["node ended itself"];
  nodes_.Crash(bad_disk_);
  // Another one may be away: this one is started again at once.
  if (trouble_ != Trouble::kDisk) nodes_.Start(bad_disk_);
}

void ClusterFaults::CheckHealthy() {
  for (uint64_t node = 1; node <= kFaultNodes; ++node) {
    if (!nodes_.IsUp(node) || (scenario_.disk_faults && node == bad_disk_)) continue;
    Status failure = nodes_.Failure(node);
    if (!failure.ok()) violation_ = Annotate(failure, "a node gives up although its disk is well");
  }
}

void ClusterFaults::Turn() {
  CheckHealthy();
  if (trouble_ == Trouble::kOldDiskSoon) {
    if (AllKnowThatItIsOld()) return PutOldDiskIn();
    // A node that has nothing to write makes its copy old by another life.
    if (AllJoined() && world_.Chance(0.1)) {
      nodes_.Crash(node_);
      nodes_.Start(node_);
    }
  } else if (trouble_ == Trouble::kCopyBeside) {
    WatchCopyBeside();
  } else if (trouble_ == Trouble::kOldDisk) {
    if (world_.now() < until_) return;
    violation_ =
        absl::InternalError("a node runs on an old copy of its disk and nobody refuses it");
  } else if (trouble_ != Trouble::kNone) {
    if (world_.Chance(0.4)) End();
  } else if (world_.Chance(0.3)) {
    Begin();
  }
  TurnNetwork();
  if (scenario_.clock_jumps && world_.Chance(0.2)) JumpClock();
}

void ClusterFaults::Begin() {
  if (scenario_.disk_faults && world_.Chance(0.5)) {
    BreakDisk();
  } else {
    SendAway(1 + world_.RandomBelow(kFaultNodes));
  }
}

void ClusterFaults::End() {
  fabric_.HealAll();
  calm_from_ = std::max(calm_from_, world_.now() + kCalm);
  nodes_.image(node_).SetCapacity(UINT64_MAX);
  nodes_.image(node_).SetLatency(std::chrono::microseconds(50), std::chrono::microseconds(300));
  nodes_.image(node_).FailNextSync(false);
  if (!nodes_.IsUp(node_)) nodes_.Start(node_);
  trouble_ = Trouble::kNone;
}

void ClusterFaults::Heal() {
  fabric_.SetLoss(0);
  fabric_.SetDuplication(0);
  fabric_.SetStragglers(0, Duration(0));
  if (trouble_ == Trouble::kOldDisk) TakeOldDiskOut();
  if (trouble_ == Trouble::kCopyBeside) {
    nodes_.RunUntil([this] {
      WatchCopyBeside();
      return trouble_ == Trouble::kNone || !violation_.ok();
    });
  }
  if (trouble_ != Trouble::kNone && node_ != 0) End();
  CountDisk(nodes_.image(bad_disk_));
}

// ---- nodes and the network ----

void ClusterFaults::SendAway(uint64_t node) {
  node_ = node;
  trouble_ = Trouble::kAway;
  if (scenario_.crashes && world_.Chance(0.4)) {
    ++counts_["crash"];
    Crash(node);
  } else if (!scenario_.partitions) {
    trouble_ = Trouble::kNone;
  } else if (world_.Chance(0.5)) {
    CutOff(node);
  } else if (world_.Chance(0.5)) {
    CutPair(node);
  } else {
    Instant until = world_.now() + Milliseconds(100 + world_.RandomBelow(2000));
    world_.Pause(nodes_.env(node).life(), until);
    calm_from_ = until + kCalm;
    ++counts_["paused node"];
  }
}

void ClusterFaults::Crash(uint64_t node) {
  if (scenario_.disk_faults && node == bad_disk_ && world_.Chance(0.5)) CopyDisk();
  nodes_.Crash(node);
}

void ClusterFaults::CutOff(uint64_t node) {
  if (world_.Chance(0.6)) {
    fabric_.Isolate({NodeWorld::Host(node)});
    ++counts_["isolated node"];
    return;
  }
  // One way: it hears the others, and they do not hear it.
  for (uint64_t other = 1; other <= kFaultNodes; ++other) {
    if (other != node) fabric_.Cut(NodeWorld::Host(node), NodeWorld::Host(other));
  }
  ++counts_["one-way cut"];
}

// Two nodes do not hear each other, or one of them not the other; everybody else hears both.
void ClusterFaults::CutPair(uint64_t node) {
  uint64_t other = 1 + (node - 1 + 1 + world_.RandomBelow(kFaultNodes - 1)) % kFaultNodes;
  VLOG_CHECK(other != node, "a pair is two nodes");
  if (world_.Chance(0.3)) {
    fabric_.Refuse(NodeWorld::Host(node), NodeWorld::Host(other));
    fabric_.Refuse(NodeWorld::Host(other), NodeWorld::Host(node));
    ++counts_["pair refused"];
    return;
  }
  fabric_.Cut(NodeWorld::Host(node), NodeWorld::Host(other));
  if (world_.Chance(0.7)) fabric_.Cut(NodeWorld::Host(other), NodeWorld::Host(node));
  ++counts_["pair cut"];
}

void ClusterFaults::TurnNetwork() {
  if (!scenario_.message_loss) return;
  fabric_.SetLoss(world_.Chance(0.3) ? 0.01 : 0, std::chrono::milliseconds(500));
  fabric_.SetDuplication(world_.Chance(0.3) ? 0.02 : 0);
  fabric_.SetStragglers(0.3, std::chrono::milliseconds(50));
}

void ClusterFaults::JumpClock() {
  bool right = world_.Chance(0.3);
  Duration error = right ? Duration(0) : RandomClockError(world_);
  nodes_.SetWallClockError(1 + world_.RandomBelow(kFaultNodes), error);
  ++counts_["clock jump"];
}

// ---- the bad disk ----

void ClusterFaults::BreakDisk() {
  node_ = bad_disk_;
  trouble_ = Trouble::kDisk;
  env::SimDiskImage& disk = nodes_.image(node_);
  switch (world_.RandomBelow(7)) {
    case 0:
      disk.SetLatency(Milliseconds(1), Milliseconds(10 + world_.RandomBelow(200)));
      ++counts_["slow disk"];
      break;
    case 1:
      disk.SetCapacity(disk.used() + world_.RandomBelow(1000));
      break;
    case 2:
      disk.FailNextSync();
      break;
    case 3:
      trouble_ = Trouble::kNone;
      if (!wiped_ && AllJoined()) WipeDisk();
      break;
    case 4:
      trouble_ = Trouble::kNone;
      if (AllHear(WellDisk())) StartCopyBeside();
      break;
    default:
      trouble_ = Trouble::kNone;
      if (!AllJoined()) break;
      if (old_disk_ == nullptr) CopyDisk();
      // Else the copy may be one of the newest life.
      if (world_.Chance(0.5)) {
        nodes_.Crash(node_);
        nodes_.Start(node_);
      }
      trouble_ = Trouble::kOldDiskSoon;
  }
}

bool ClusterFaults::AllJoined() {
  for (uint64_t number = 1; number <= kFaultNodes; ++number) {
    server::Node* node = nodes_.node(number);
    if (node == nullptr || !node->joined()) return false;
  }
  return true;
}

// Whoever is silent for long may lose its place to a copy that has all that it had.
bool ClusterFaults::AllHear(uint64_t node) {
  if (!AllJoined() || world_.now() < calm_from_) return false;
  for (uint64_t number = 1; number <= kFaultNodes; ++number) {
    if (number == node) continue;
    rpc::NodeHealth health = nodes_.node(number)->peers().health().Of(NodeId(node));
    if (world_.now() - health.last_heard > Milliseconds(600)) return false;
  }
  return true;
}

void ClusterFaults::CopyDisk() {
  server::Node* node = nodes_.node(bad_disk_);
  if (node == nullptr) return;
  old_disk_ = nodes_.image(bad_disk_).Copy();
  copied_in_ = node->identity().incarnation;
  groups_copied_ = node->journal().stats().groups;
  forgets_from_ = 0;
}

// What is promised is that whoever knows a later state of a disk refuses an older one.
bool ClusterFaults::AllKnowThatItIsOld() {
  if (!AllJoined()) return false;
  server::Node* node = nodes_.node(node_);
  const server::NodeIdentity& self = node->identity();
  bool same_life = self.incarnation == copied_in_;
  // A copy may hold one group more than the journal had told of.
  if (same_life && node->journal().stats().groups < groups_copied_ + 2) return false;
  if (forgets_from_ == 0) forgets_from_ = server::ReachOf(node->journal().durable_end());
  for (uint64_t number = 1; number <= kFaultNodes; ++number) {
    if (number == node_) continue;
    const rpc::PeerDisks::Known& known = nodes_.node(number)->peers().health().disks().known();
    auto life = known.find(self.replica());
    if (life == known.end() || life->second.incarnation != self.incarnation) return false;
    if (same_life && life->second.reached <= forgets_from_) return false;
  }
  return true;
}

// The node comes back with the same number on another disk, which counts for nothing that was made
// with the old one. Once a run: after two there might be no copy left.
void ClusterFaults::WipeDisk() {
  wiped_ = true;
  ++counts_["wiped disk"];
  CountDisk(nodes_.image(node_));
  nodes_.Crash(node_);
  nodes_.Format(node_);
  nodes_.Start(node_);
  old_disk_ = nullptr;
}

void ClusterFaults::PutOldDiskIn() {
  bool same_life = nodes_.node(node_)->identity().incarnation == copied_in_;
  ++counts_[same_life ? "disk put back within a life" : "disk put back by lives"];
  nodes_.Crash(node_);
  real_disk_ = nodes_.SwapDisk(node_, nullptr);
  starts_left_ = 1 + static_cast<int>(world_.RandomBelow(3));
  trouble_ = Trouble::kOldDisk;
  // One of the two who know better may have to remember it.
  if (world_.Chance(0.5)) {
    uint64_t other = 1 + node_ % kFaultNodes;
    nodes_.Crash(other);
    nodes_.Start(other);
  }
  StartOldDisk();
}

// As a service manager does it, on the disk as it is by now; or all is put back once more.
void ClusterFaults::StartOldDisk() {
  --starts_left_;
  if (!nodes_.HasDisk(node_) || world_.Chance(0.5)) nodes_.SwapDisk(node_, old_disk_->Copy());
  nodes_.Start(node_);
  until_ = world_.now() + kNoticed;
}

void ClusterFaults::OnOldDiskEnd(const Status& refused) {
  if (!absl::IsDataLoss(refused)) {
    violation_ = Annotate(refused, "a node on an old copy of its disk ends with another error");
    return;
  }
  ++counts_["old disk refused"];
  nodes_.Crash(node_);
  if (starts_left_ > 0) return StartOldDisk();
  TakeOldDiskOut();
}

void ClusterFaults::TakeOldDiskOut() {
  nodes_.Crash(node_);
  nodes_.SwapDisk(node_, std::move(real_disk_));
  nodes_.Start(node_);
  old_disk_ = nullptr;
  trouble_ = Trouble::kNone;
}

void ClusterFaults::StartCopyBeside() {
  node_ = WellDisk();
  nodes_.AddCopy(kBeside, node_, nodes_.image(node_).Copy());
  nodes_.Start(kBeside);
  trouble_ = Trouble::kCopyBeside;
  until_ = world_.now() + 2 * kNoticed;
}

void ClusterFaults::WatchCopyBeside() {
  server::Node* copy = nodes_.node(kBeside);
  Status ended = nodes_.Failure(kBeside);
  if (copy != nullptr && copy->joined()) {
    violation_ = absl::InternalError("a copy of a disk serves beside the original");
  } else if (absl::IsAlreadyExists(ended)) {
    ++counts_["copy beside the original"];
    nodes_.Crash(kBeside);
    trouble_ = Trouble::kNone;
  } else if (!ended.ok()) {
    violation_ = Annotate(ended, "a copy beside the original ends with another error");
  } else if (world_.now() >= until_) {
    violation_ = absl::InternalError("a copy beside the original does not end");
  }
}

void ClusterFaults::CountDisk(const env::SimDiskImage& disk) {
  for (const auto& [fault, count] : disk.fault_counts()) {
    if (fault != "crash" && count > 0) counts_[fault] += count;
  }
}

}  // namespace vlog::testing

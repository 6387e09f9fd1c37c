// The faults of disks.
#include "sim/runner/faults.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace vlog::testing {

using scenario::Disk;

constexpr scenario::Span kSlowDisk{std::chrono::milliseconds(5), std::chrono::milliseconds(50)};

Status Faults::Break(const Disk& disk, Lasts lasts) {
  uint64_t node = disk.node.value();
  if (!members_.contains(node) || !nodes_.HasDisk(node)) return NotNow("the node has no disk");
  if (disk.state == Disk::State::kOld && !old_disks_.contains(node))
    return NotNow("there is no earlier state of this disk to restore");
  bool restarts = disk.state == Disk::State::kWiped || disk.state == Disk::State::kOld;
  if (restarts && real_disks_.contains(node))
    return NotNow("the node already runs on a stale disk");
  if (copies_.busy()) return NotNow("another stale or cloned disk is being tested");
  if (disk.state == Disk::State::kHangs && !hung_.insert(node).second)
    return NotNow("the disk is already hung");
  if (disk.state == Disk::State::kLies && lies_.contains(node) &&
      lies_.at(node).disk == nodes_.FormattedDisk(node))
    return NotNow("the disk lies already");
  bad_disks_.insert(node);
  env::SimDiskImage& image = nodes_.image(node);
  std::function<void()> undo;
  switch (disk.state) {
    case Disk::State::kSlow:
      image.SetLatency(disk.by.value_or(kSlowDisk).least, disk.by.value_or(kSlowDisk).most);
      world_.TellFault("slow disk");
      undo = [this, node] { nodes_.RetuneDisk(node); };
      break;
    case Disk::State::kFull:
      image.SetCapacity(image.used() + random_.Below(1000));
      undo = [this, node] { nodes_.image(node).SetCapacity(UINT64_MAX); };
      break;
    case Disk::State::kHangs:
      image.SetHung(true);
      world_.TellFault("hung disk");
      undo = [this, node] {
        hung_.erase(node);
        nodes_.image(node).SetHung(false);
      };
      break;
    case Disk::State::kLies:
      lies_[node] = {nodes_.FormattedDisk(node), image.Copy()};
      undo = [this, node, id = lies_[node].disk] {
        if (lies_.contains(node) && lies_.at(node).disk == id) lies_.erase(node);
      };
      break;
    case Disk::State::kStale:
    case Disk::State::kCloned:
      return copies_.Begin(node, disk.state == Disk::State::kCloned)
                 ? absl::OkStatus()
                 : NotNow("this disk fault needs three serving nodes");
    case Disk::State::kFails:
      image.FailNextSync();
      failed_starts_.erase(node);  // its data is intact, so that is no reason to replace it
      return absl::OkStatus();
    case Disk::State::kRots:
    case Disk::State::kMisdirects:
      Damage(node, disk.state);
      return absl::OkStatus();
    case Disk::State::kTruncated:
      nodes_.Crash(node);
      Damage(node, disk.state);
      nodes_.Start(node);
      return absl::OkStatus();
    case Disk::State::kWiped:
      Wipe(node);
      return absl::OkStatus();
    case Disk::State::kOld:
      PutOldDiskIn(node);
      return absl::OkStatus();
  }
  std::string words = disk.state == Disk::State::kSlow ? "slow disk" : "full disk";
  if (disk.state == Disk::State::kHangs) words = "hung disk";
  if (disk.state == Disk::State::kLies) words = "lying disk";
  UndoAt(EndOf(world_.now(), lasts), [undo, over = Tell(Trouble::Kind::kDisk, node, words)] {
    over();
    undo();
  });
  return absl::OkStatus();
}

void Faults::LoseCache(uint64_t node) {
  const auto lie = lies_.find(node);
  // Another disk may have taken its place.
  if (lie == lies_.end() || lie->second.disk != nodes_.FormattedDisk(node) ||
      real_disks_.contains(node) || copies_.Replaces(node))
    return;
  before_damage_(node);
  nodes_.SwapDisk(node, lie->second.platter->Copy());
  nodes_.image(node).BelongTo(NodeWorld::Host(node));
  nodes_.RetuneDisk(node);
  nodes_.image(node).SetHung(hung_.contains(node));
  lost_caches_.push_back(node);
  rolled_back_.insert(node);
}

std::string Faults::DescribeLies() const {
  const std::set<uint64_t> nodes(lost_caches_.begin(), lost_caches_.end());
  if (nodes.empty()) return "";
  return absl::StrCat(nodes.size() == 1 ? "; the disk of node " : "; the disks of nodes ",
                      absl::StrJoin(nodes, ", "),
                      " had acknowledged fsyncs early, and lost those writes in a crash");
}

// One file of the journal, anywhere.
void Faults::Damage(uint64_t node, Disk::State how) {
  env::SimDiskImage& image = nodes_.image(node);
  std::vector<std::string> files;
  for (const std::string& name : image.names()) {
    if (name.ends_with(".seg") && !image.contents(name).empty()) files.push_back(name);
  }
  if (files.empty()) return;
  before_damage_(node);
  const std::string& name = files[random_.Below(files.size())];
  uint64_t size = image.contents(name).size();
  uint64_t at = random_.Below(size);
  if (how == Disk::State::kRots) image.FlipBit(name, at);
  if (how == Disk::State::kMisdirects) image.Misdirect(name, random_.Below(size), at);
  if (how == Disk::State::kTruncated) image.Truncate(name, random_.Chance(0.5) ? at : 0);
}

void Faults::Wipe(uint64_t node) {
  nodes_.Crash(node);
  nodes_.Format(node);
  nodes_.Start(node);
  world_.TellFault("wiped disk");
}

void Faults::PutOldDiskIn(uint64_t node) {
  nodes_.Crash(node);
  before_damage_(node);
  real_disks_[node] = nodes_.SwapDisk(node, old_disks_.at(node)->Copy());
  // Their ends would reach only the copy.
  real_disks_[node]->SetHung(false);
  real_disks_[node]->SetCapacity(UINT64_MAX);
  nodes_.Start(node);
  world_.TellFault("old disk");
}

}  // namespace vlog::testing

// Makes happen to the nodes of an experiment what its events say, and undoes it again.
#ifndef VLOG_SIM_RUNNER_FAULTS_H_
#define VLOG_SIM_RUNNER_FAULTS_H_

#include <algorithm>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/runner/disk_copies.h"
#include "sim/scenario/event.h"
#include "sim/world/node_world.h"

namespace vlog::testing {

// What is wrong with whom, for drawings. `node` 0: nobody alone.
struct Trouble {
  enum class Kind { kDown, kPaused, kCut, kDisk, kOther };
  Kind kind = Kind::kOther;
  uint64_t node = 0;
  std::string words;
  Instant from;
  Instant to = Instant::Max();
};

// The words of a node that has stopped by itself.
inline constexpr const char* kShutDown = "shut down";

// Thread rule: the world's; nothing here runs inside a step of it.
class Faults {
 public:
  // `leader`: who leads the log's last segment now; 0: nobody.
  Faults(NodeWorld& nodes, const std::set<uint64_t>& members, std::function<uint64_t()> leader,
         NodeId weak_disk);

  // Keeps what `disk N old` puts back.
  void CopyDisks(const std::vector<scenario::TimedEvent>& events);

  // Each begins now and lasts for so long; none: until Heal(). kFailedPrecondition: it cannot
  // happen now, as a node that is away already cannot be killed.
  using Lasts = std::optional<Duration>;
  Status Kill(const scenario::Process& who, bool power, Lasts lasts);
  Status Pause(const scenario::Process& who, Lasts lasts);
  void Freeze(env::LifeId life, Lasts lasts);
  Status Restart(const scenario::Restart& restart);
  Status Cut(const scenario::Cut& cut, Lasts lasts);
  // Between a client's host and `others`.
  void CutClient(const std::string& host, const std::vector<std::string>& others,
                 const scenario::Cut& cut, Lasts lasts);
  Status Lose(double share, Lasts lasts, NodeId node = NodeId());
  void DropConnects(uint64_t node, Instant until);
  Status Break(const scenario::Disk& disk, Lasts lasts);
  // A new rate lasts until Heal().
  Status ChangeClock(const scenario::Process& who, const scenario::Clock& clock);
  // A copy of a disk is being tried, which other faults would interrupt.
  bool tries_a_copy() const { return copies_.busy(); }
  void Slow(const std::string& host, const std::vector<NodeId>& to, Duration by, Lasts lasts);

  // The node is being removed, so it may stop by itself.
  void Excuse(uint64_t node) { leaving_.insert(node); }
  // kFailedPrecondition: nobody leads the log.
  StatusOr<uint64_t> NumberOf(const scenario::Process& who) const;
  // Undone at that time, or by Heal(), whichever comes first.
  void UndoAt(Instant when, std::function<void()> undo);
  // For what lasts until Heal() and excuses no stall, as the rate of a clock.
  void UndoAtHealing(std::function<void()> undo) { at_healing_.push_back(std::move(undo)); }
  void Heal();

  // After each step: undoes what is due, and lets a node that cannot go on end and start again, as
  // a service manager does.
  void Turn();
  // Whether anything has yet to be undone, or a disk was harmed.
  bool any() const { return !undos_.empty() || !bad_disks_.empty(); }
  // `tell` is called before a node's disk may lose synced data while it keeps its ID.
  void BeforeDamage(std::function<void(uint64_t node)> tell) { before_damage_ = std::move(tell); }
  // Whether a stale copy is in the place of the node's disk.
  bool RunsOnACopy(uint64_t node) const { return copies_.Replaces(node); }
  bool HasClone(uint64_t node) const { return copies_.Clones(node); }
  [[nodiscard]] bool HasLyingDisk() const { return !lies_.empty(); }
  // The nodes whose disks have lost power while they lied, once for each time.
  [[nodiscard]] const std::vector<uint64_t>& lost_caches() const { return lost_caches_; }
  // Names them, for the end of a failure's message; "" if there are none.
  [[nodiscard]] std::string DescribeLies() const;
  // When a fault last began or ended.
  Instant changed_at() const { return changed_at_; }
  // Whether a client is cut off from any node.
  bool IsCutOff(const std::string& host) const {
    return std::ranges::any_of(client_cuts_, [&host](const auto& each) {
      return each.second > 0 && (each.first.first == host || each.first.second == host);
    });
  }
  // Whether the process is paused.
  bool IsFrozen(env::LifeId life) const { return pauses_.contains(life) && pauses_.at(life) > 0; }
  // Whether some group of nodes is up, has sound disks and links without loss among itself, and has
  // a majority of the members and `least` of the `replicas`.
  bool HasSoundQuorum(const std::vector<NodeId>& replicas, size_t least) const;

  // A node gave up that had no reason to. OK so far.
  const Status& violation() const { return violation_; }
  const std::vector<Trouble>& troubles() const { return troubles_; }

 private:
  struct Undo {
    Instant when;
    std::function<void()> run;
  };

  StatusOr<uint64_t> Find(const scenario::Process& who) const;
  static Instant EndOf(Instant now, Lasts lasts);
  void Start(uint64_t node);
  // Returns a function that ends the trouble.
  std::function<void()> Tell(Trouble::Kind kind, uint64_t node, std::string words);
  // What troubles come to together.
  void NoteWhoIsAway();
  void WatchNodes();
  void OnFailure(uint64_t node, const Status& why);
  void Damage(uint64_t node, scenario::Disk::State how);
  void Wipe(uint64_t node);
  void PutOldDiskIn(uint64_t node);
  // After a power loss, a disk that lies holds what it held when it began to.
  void LoseCache(uint64_t node);
  void SetLoss();
  // Returns a function that undoes it.
  std::function<void()> Block(const std::string& from, const std::string& to, bool refuses);
  static Status NotNow(const std::string& why) { return absl::FailedPreconditionError(why); }

  NodeWorld& nodes_;
  env::SimWorld& world_;
  const std::set<uint64_t>& members_;
  const std::function<uint64_t()> leader_;
  env::RandomStream& random_;
  const env::LifeId life_;  // of the timers that let time stand still where something is due
  const uint64_t weak_disk_;
  DiskCopies copies_;
  std::list<Undo> undos_;
  std::vector<std::function<void()>> at_healing_;
  std::map<std::tuple<std::string, std::string, bool>, int> blocks_;
  std::set<uint64_t> hung_;
  std::map<std::pair<uint64_t, uint64_t>, int> cuts_;  // how many cuts hold each direction
  std::map<env::LifeId, int> pauses_;                  // how many hold each process
  std::map<uint64_t, uint64_t> kills_;                 // by node
  std::map<std::pair<std::string, std::string>, int> client_cuts_;
  std::multiset<double> losses_;
  std::set<uint64_t> lossy_;  // nodes
  std::set<uint64_t> firewalled_;
  std::map<uint64_t, Duration> clocks_;
  std::set<uint64_t> bad_disks_;  // nodes that may give up
  std::function<void(uint64_t)> before_damage_ = [](uint64_t) {};
  std::set<uint64_t> leaving_;
  std::map<uint64_t, int> failed_starts_;
  std::map<uint64_t, std::unique_ptr<env::SimDiskImage>> old_disks_;
  std::map<uint64_t, std::unique_ptr<env::SimDiskImage>> real_disks_;  // while an old one is in
  struct Lie {
    DiskId disk;
    std::unique_ptr<env::SimDiskImage> platter;
  };
  std::map<uint64_t, Lie> lies_;
  std::vector<uint64_t> lost_caches_;
  std::set<uint64_t> rolled_back_;  // of those, the nodes whose disks have not been replaced for it
  std::vector<Trouble> troubles_;
  uint64_t turns_ = 0;
  Instant changed_at_;
  Status violation_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_FAULTS_H_

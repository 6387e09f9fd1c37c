// Compares the replicas of a log with each other, and with what its loglet types promise. It looks
// at the nodes from outside, sends nothing and takes no simulated time.
//
// A replica is excused if its disk was replaced, removed or damaged by a fault. Records are seen
// through HostableKind::Salvage(), so those of a type without it are not checked.
#ifndef VLOG_SIM_RUNNER_REPLICA_ORACLE_H_
#define VLOG_SIM_RUNNER_REPLICA_ORACLE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "env/inspector.h"
#include "sim/runner/leader.h"
#include "sim/runner/lost_votes.h"
#include "sim/world/durable_journal.h"
#include "sim/world/node_world.h"

namespace vlog::testing {

class Faults;

// Thread rule: the world's. All that is given outlives it.
class ReplicaOracle {
 public:
  ReplicaOracle(NodeWorld& nodes, const std::set<uint64_t>& members, const RoleFinder& roles,
                const Faults& faults, server::Hostables kinds);

  // Call it before the fault.
  void NoteDamage(uint64_t node);
  [[nodiscard]] const LostVotes& lost_votes() const { return lost_votes_; }

  enum class Evidence : uint8_t {
    kJournals,         // of the running nodes; any other node is taken to hold the record
    kJournalsOrDisks,  // and the disks of the others, if the journals are too few
    kDisks,
  };
  // Says so if fewer replicas than its type promises would keep the record in a power failure now.
  // "" otherwise, and for a record that is trimmed.
  std::string FindUndurable(const env::Acknowledgement& record, Evidence evidence);
  // The same for the first of these records that a disk which lied has left with too few copies.
  // Such a disk is no excuse here.
  std::string FindLostToLies(const std::vector<env::Acknowledgement>& records);
  [[nodiscard]] bool HasLyingDisk() const;
  // The same if a write quorum could forget the term. It reads no disk.
  std::string FindUndurable(const env::Election& election) const;
  // The same if a write quorum could be without the seal. `answered`: the log servers that have
  // reported it as durable.
  std::string FindUndurable(const env::SealedLoglet& sealed,
                            const std::set<Replica>& answered) const;
  [[nodiscard]] bool IsExcused(const Replica& replica) const {
    return IsExcused(loglets::NodeLife{replica.node, Incarnation(), replica.disk});
  }
  [[nodiscard]] bool HasClone(NodeId node) const;

  // The running nodes that have stored this offset of a loglet.
  [[nodiscard]] std::vector<NodeId> HoldersOf(const LogletId& id, Offset offset) const;

  // How many undecided batches those checks have gone through since the last call.
  uint64_t TakeEffort() { return std::exchange(effort_, 0); }

  // By part and node, how far the replicas of an open segment have got. It leaves out those that
  // need not catch up, and is empty if the segment is about to end.
  struct Position {
    Offset committed;  // as far as it knows
    Offset reached;    // that, or the end of what it has stored
  };
  using Positions = std::map<size_t, std::map<NodeId, Position>>;
  Positions PositionsOf(const std::string& log, const virtuallog::Segment& segment) const;

  // Names two replicas that have different committed records at one offset; "" if there are none.
  // Disks that are too large to copy are left out.
  std::string FindDisagreement(const std::map<std::string, virtuallog::Chain>& chains) const;

 private:
  struct Holders {
    std::set<NodeId> nodes;
    size_t excused = 0;
    [[nodiscard]] size_t count() const { return nodes.size() + excused; }
  };
  [[nodiscard]] loglets::Needs NeedsOf(const std::string& kind, const std::string& params) const;
  [[nodiscard]] server::Node* Running(uint64_t node) const;
  [[nodiscard]] bool IsExcused(const loglets::NodeLife& replica) const;
  // Null if the disk is missing, too large or unreadable.
  [[nodiscard]] std::shared_ptr<DurableJournal> ReadDisk(uint64_t node) const;
  Holders FindHolders(const env::Acknowledgement& record, const loglets::Needs& group,
                      size_t wanted, Evidence evidence);
  // As the metastore's voters have it. None if the disk of one that is down cannot be read.
  [[nodiscard]] std::optional<virtuallog::Chain> NewestChain(const std::string& log) const;
  using Disks = std::map<uint64_t, std::shared_ptr<DurableJournal>>;
  std::string FindDisagreement(const Disks& disks, const LogletId& id, Offset end) const;

  NodeWorld& nodes_;
  const std::set<uint64_t>& members_;
  const RoleFinder& roles_;
  const Faults& faults_;
  const server::Hostables kinds_;
  std::set<std::string> visible_kinds_;  // whose Salvage() has shown something
  LostVotes lost_votes_;
  std::optional<Disks> after_lies_;  // during FindLostToLies(): those of the nodes that are down
  uint64_t effort_ = 0;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_REPLICA_ORACLE_H_

// Three stopped nodes with one log, the damage that one disk can take, and what must hold after it.
#ifndef VLOG_TESTS_SCENARIO_DAMAGE_WORLD_H_
#define VLOG_TESTS_SCENARIO_DAMAGE_WORLD_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "scenario/operator_world.h"

namespace vlog::testing {

enum class Harm { kFlippedBit, kZeros, kLostWrite, kBadSector, kRemovedFile };

struct DiskDamage {
  Harm harm;
  std::string file;
  uint64_t offset = 0;  // of a 4 KiB block
};
std::string ToString(const DiskDamage& damage);

class DamageWorld {
 public:
  // Writes a trimmed sealed segment and an open one over several journal files. Then all nodes lose
  // power, or stop in good order. The seed also chooses the victim.
  DamageWorld(uint64_t seed, const std::string& kind, bool power_loss);

  // Every damage that would change the victim's disk.
  std::vector<DiskDamage> ListDamage();
  void Inflict(const DiskDamage& damage);

  // The three things that an operator may do next. Each returns how it ended, for a tally.
  std::string Restart();
  std::string Shrink();
  std::string Recover();
  std::string node_log() const { return nodes_.log(); }

 private:
  struct Saved {
    Status status;
    bool complete = false;  // as the recovery says
    uint64_t records = 0;   // that the backup holds, each at its own LSN
    Lsn tail;
    std::string told;
  };

  void Append(Person& writer, virtuallog::Appender& appender, size_t bytes);
  void NoteBlocks();
  std::string Harmed(const DiskDamage& damage);
  uint64_t OffsetToHit(const DiskDamage& damage);
  // Returns the number of records below `tail`, and fails on a wrong one.
  uint64_t ReadBack(Person& reader, virtuallog::SharedLog& log, Lsn tail);
  void CheckLog(uint64_t node);
  bool StartAll();
  client::ClusterView Look(Person& person);
  void ReplaceVictim();
  Saved RecoverFrom(const std::set<uint64_t>& disks);
  uint64_t untrimmed() const;
  uint64_t other(uint64_t which) const { return (victim_ - 1 + which) % 3 + 1; }

  const uint64_t seed_;
  const uint64_t victim_;
  const bool power_loss_;
  NodeWorld nodes_;
  std::vector<std::string> records_;
  // By file and offset: what a block of the victim held before its last change, and after it.
  std::map<std::pair<std::string, uint64_t>, std::pair<std::string, std::string>> blocks_;
  bool bad_sector_ = false;
  bool looks_torn_ = false;  // the damage has hit the last write before a power loss
};

}  // namespace vlog::testing

#endif  // VLOG_TESTS_SCENARIO_DAMAGE_WORLD_H_

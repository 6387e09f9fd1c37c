// The replication oracle. It reads the simulated disks themselves, so it does not depend on the
// reconciler or on what nodes report. It knows the built-in loglet types.
#ifndef VLOG_SIM_WORLD_STORED_REPLICAS_H_
#define VLOG_SIM_WORLD_STORED_REPLICAS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/cluster_view.h"
#include "sim/world/node_world.h"
#include "storage/journal_view.h"

namespace vlog::testing {

// Thread rule: the world's, outside of a step.
class StoredReplicas {
 public:
  // What would survive a power failure of these nodes now. Steps the world while it reads.
  StoredReplicas(NodeWorld& world, const std::set<uint64_t>& nodes);

  // Names the first untrimmed record below `tail` that fewer than `wanted` disks hold; "" if none.
  [[nodiscard]] std::string FindUnderReplicated(const client::LogView& log, Lsn tail,
                                                size_t wanted) const;
  // Names a sealed part that a disk of `sources` proves complete, and that is complete on fewer
  // than `wanted` disks; "" if none.
  [[nodiscard]] std::string FindUnrepaired(const client::LogView& log,
                                           const std::vector<NodeId>& sources, size_t wanted) const;
  // Names a replica that the chain of `log`, the only log, does not assign to its node; "" if none.
  [[nodiscard]] std::string FindUnassigned(const client::LogView& log) const {
    return FindUnassigned(std::vector(1, log));
  }
  [[nodiscard]] std::string FindUnassigned(const std::vector<client::LogView>& logs) const;
  // Names a segment whose replicas have different trim points; "" if none.
  [[nodiscard]] std::string FindMissedTrim(const client::LogView& log) const;

 private:
  struct DiskCopy {
    std::unique_ptr<env::SimDiskImage> image;
    std::unique_ptr<env::SimEnv> env;
    std::unique_ptr<storage::JournalView> journal;  // null: it cannot be read
  };

  // Of one of the segment's Needs::groups().
  static std::vector<loglets::Remains> PartsOf(const DiskCopy& disk, const std::string& log,
                                               const client::SegmentView& segment, size_t group);
  [[nodiscard]] std::string FindUnderReplicated(const std::string& log,
                                                const client::SegmentView& segment, size_t group,
                                                Lsn tail, size_t wanted) const;

  // The nodes that hold all untrimmed records of a sealed part, and whether each can prove that.
  [[nodiscard]] std::map<NodeId, bool> FindComplete(const std::string& log,
                                                    const client::SegmentView& segment,
                                                    size_t group) const;

  std::map<uint64_t, DiskCopy> disks_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORLD_STORED_REPLICAS_H_

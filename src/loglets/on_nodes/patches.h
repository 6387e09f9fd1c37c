// The records that replace missing or corrupt ones in a replica of a sealed loglet, of any type.
//
// A journal stream only grows at its end, so these batches go into further streams, the patches.
// The main stream is never rewritten, because it may hold the last copy of another range.
#ifndef VLOG_LOGLETS_ON_NODES_PATCHES_H_
#define VLOG_LOGLETS_ON_NODES_PATCHES_H_

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "loglets/on_nodes/patch_state_core.h"
#include "storage/journal.h"

namespace vlog::loglets::on_nodes {

inline storage::ReadFrom SourceOf(bool uncached) {
  return uncached ? storage::ReadFrom::kMedium : storage::ReadFrom::kCache;
}

// Holes are filled in rising order, so one patch is enough unless corruption adds lower ones later.
inline constexpr size_t kMostPatches = 8;

// None if the stream is no patch.
std::optional<LogletId> LogletOfPatch(const storage::Stream& stream);
// Appends the patches of a loglet.
void AddPatchRemains(const storage::StreamTable& streams, const LogletId& id,
                     std::vector<Remains>* all);

// The patches of all loglets of one host. Thread rule: the journal's. Both arguments outlive it.
class Patches {
 public:
  Patches(async::Scheduler& scheduler, storage::Journal& journal)
      : scheduler_(scheduler), journal_(journal) {}

  // The keys of a loglet's patch streams.
  std::vector<std::string> KeysOf(const LogletId& id) const;
  // The first offset above `from` that a patch holds; kMaxOffset if there is none.
  Offset NextAfter(const LogletId& id, Offset from) const;
  // Consecutive batches from the one with the record at `from`. Empty if no patch can read that.
  Task<StatusOr<std::vector<StoredBatch>>> Read(LogletId id, Offset from, Offset to,
                                                size_t max_bytes, bool uncached);
  // Durably stores those of the consecutive `batches` that have a record in `missing`.
  // kUnavailable: another call for the loglet is running. kResourceExhausted: the disk is full, or
  // the loglet has too many patches.
  Task<Status> Store(LogletId id, storage::RangeSet missing, std::vector<StoredBatch> batches);
  // Releases what lies below `to`. If that fails, the next trim does it.
  void Trim(const LogletId& id, Offset to);

 private:
  // A patch that ends at or below `first`, which is created if there is none.
  Task<StatusOr<storage::StreamId>> PatchFor(LogletId id, Offset first);
  Task<Status> Append(LogletId id, std::vector<StoredBatch> batches);

  async::Scheduler& scheduler_;
  storage::Journal& journal_;
  std::set<LogletId> storing_;
};

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_PATCHES_H_

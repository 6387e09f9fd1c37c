// The files of a journal's segments: made ready in the background, recycled, removed.
#ifndef VLOG_STORAGE_SEGMENT_FILES_H_
#define VLOG_STORAGE_SEGMENT_FILES_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <set>
#include "env/env.h"

namespace vlog::storage {

struct PackName {
  uint64_t first = 0;
  uint64_t last = 0;
  uint64_t generation = 0;  // above that of every file that it supersedes; 0: a plain segment
  friend bool operator==(const PackName&, const PackName&) = default;
};

// A segment is DIR/<number>.seg, and once it is closed DIR/<number>.idx beside it; numbers are 16
// hex digits, so that the listing is in order. Checkpoints lie in DIR/checkpoint-1.idx and
// DIR/checkpoint-2.idx. Spare files wait to become later segments: their blocks are
// written already, which makes syncs cheap.
//
// Compaction replaces the segments from FIRST to LAST with DIR/<FIRST>-<LAST>-<generation>.pack and
// an index of the same stem. All calls refer to a pack by the number FIRST.
//
// Thread rule: the Env's executor; calls do not overlap, except Open().
class SegmentFiles {
 public:
  SegmentFiles(env::Env& env, std::string directory, uint64_t segment_bytes)
      : env_(env), directory_(std::move(directory)), segment_bytes_(segment_bytes) {}
  Instant Now() const { return env_.scheduler().Now(); }

  // The segments that exist, in order; also finds the spare and removes unfinished files and
  // those that a pack supersedes.
  Task<StatusOr<std::vector<uint64_t>>> List(bool read_only);
  Task<StatusOr<std::shared_ptr<env::File>>> Open(uint64_t segment, env::OpenMode mode);

  // Makes the file of a new segment, with a first stretch of written blocks, and makes its name
  // durable. kResourceExhausted: not made. kInternal: there is one, which nobody may write over.
  Task<Status> Make(uint64_t segment);
  // Writes zeros to [from, to) and syncs.
  Task<Status> WriteZeros(std::shared_ptr<env::File> file, uint64_t from, uint64_t to);
  // The segment is not needed any more: becomes a spare if there are fewer than `spares`, or goes.
  Task<Status> Discard(uint64_t segment, size_t spares);
  static constexpr size_t kMostSpares = 4;
  size_t spares() const { return spares_.size(); }
  // REQUIRES: there is one.
  Task<Status> DropSpare();

  const std::map<uint64_t, PackName>& packs() const { return packs_; }
  bool IsPack(uint64_t segment) const { return packs_.contains(segment); }
  // The last segment number that this file stands for.
  uint64_t LastOf(uint64_t segment) const { return NameOf(segment).last; }
  PackName NextPack(const std::vector<uint64_t>& inputs) const;
  // The life of a pack: created under a temporary name, then dropped or published with its index.
  Task<StatusOr<std::shared_ptr<env::File>>> CreatePack(PackName pack);
  Task<void> DropPack(PackName pack);
  Task<Status> PublishPack(PackName pack, std::string index);
  // Resolves pack.first to the published pack from now on. Returns the names of its inputs' files.
  std::vector<std::string> AdoptPack(const PackName& pack, const std::vector<uint64_t>& inputs);
  // Makes the pack's name durable first. The files are never recycled: readers may have them open.
  Task<Status> RemoveSuperseded(std::vector<std::string> names);

  // The blocks that a new segment has from the start, which are all the room on a full disk.
  uint64_t first_stretch() const {
    return std::clamp<uint64_t>(segment_bytes_ / 64, 256 << 10, 1 << 20);
  }
  // Adds up to 1 MiB to DIR/reserve. True: it has half the size of a segment.
  Task<StatusOr<bool>> GrowReserve();
  Task<Status> DropReserve() { return RemoveIfThere("reserve"); }

  static constexpr size_t kCheckpoints = 2;

  // These are replaced as a whole, durably. Reading: kNotFound if there is none.
  Task<Status> WriteIndex(uint64_t segment, std::string contents);
  Task<StatusOr<Bytes>> ReadIndex(uint64_t segment);
  Task<Status> WriteCheckpoint(size_t number, std::string contents);
  // The same where the disk has no room for the old one beside the new one: the old one goes first,
  // and after an error there may be none. REQUIRES: the other checkpoint is there.
  Task<Status> WriteCheckpointInstead(size_t number, std::string contents);
  Task<StatusOr<Bytes>> ReadCheckpoint(size_t number);
  std::string IndexNameOf(uint64_t segment) const;
  std::string DataNameOf(uint64_t segment) const;
  static std::string CheckpointName(size_t number);  // 0 is the first

  const std::string& directory() const { return directory_; }
  uint64_t segment_bytes() const { return segment_bytes_; }

 private:
  PackName NameOf(uint64_t segment) const;
  std::string Name(uint64_t segment) const;
  Task<Status> RemoveIfThere(std::string file);
  Task<StatusOr<Bytes>> ReadWhole(std::string name);
  Task<Status> CheckFree(std::string name);
  Task<Status> GiveFile(std::string name);
  static std::string SpareFile(size_t number);

  env::Env& env_;
  std::string directory_;
  uint64_t segment_bytes_;
  std::map<uint64_t, PackName> packs_;  // by first segment
  std::set<size_t> spares_;             // by number
  uint64_t named_ = 0;  // the last segment that was given its file, durably or not yet
};

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_SEGMENT_FILES_H_

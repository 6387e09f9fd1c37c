// Compaction of a journal: finds files that are mostly garbage and replaces them with packs.
#ifndef VLOG_STORAGE_COMPACTOR_H_
#define VLOG_STORAGE_COMPACTOR_H_

#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "storage/compaction_core.h"
#include "storage/pack_writer.h"

namespace vlog::storage {

// Works in short steps, between which the journal does its other housekeeping. It also keeps a
// reserve file of half a segment, which it deletes to make room for a pack on a full disk.
//
// Thread rule: the Env's executor; steps do not overlap. All arguments outlive it.
class Compactor {
 public:
  Compactor(async::Scheduler& scheduler, JournalContents& contents, JournalReader& reader)
      : scheduler_(scheduler), contents_(contents), reader_(reader) {}

  // A trim or a checkpoint may have made files worth compacting.
  void Wake() { woken_ = true; }
  // When Step() should be called next; Instant::Max(): not before Wake().
  Instant due() const;
  // Considers only files below the segment `below`. Returns the files that a pack has replaced.
  // After an error the current pack is abandoned, and it tries again later.
  Task<std::vector<uint64_t>> Step(uint64_t below, bool disk_full);
  // Deletes an unfinished pack.
  Task<void> Abandon();

  // The result of the last step.
  const Status& status() const { return status_; }
  // The file is being copied, and must not be discarded.
  bool Reads(uint64_t segment) const;
  // The reserve is in use, so the journal must not grow.
  bool reserve_in_use() const { return reserve_in_use_; }
  // Deletes the reserve file to make room. Later steps write it again.
  Task<Status> UseReserve();
  // Adds a piece to the reserve file, unless it is complete or a copy needs the space.
  Task<Status> TopUpReserve();

 private:
  struct Usage {
    FileUse use;
    bool corrupt = false;
    // `use` holds while each of these streams exists and is not trimmed beyond the position.
    std::vector<std::pair<StreamId, uint64_t>> holds_until;
  };

  bool IsCurrent(const Usage& usage) const;
  Task<Status> Survey(uint64_t below, bool disk_full);
  Task<Status> Measure(uint64_t segment);
  Task<Status> Copy(std::vector<uint64_t>* replaced);
  bool ReserveDue() const;
  Task<Status> GrowReserve();

  async::Scheduler& scheduler_;
  JournalContents& contents_;
  JournalReader& reader_;
  std::map<uint64_t, Usage> usage_;  // by segment
  bool woken_ = true;
  uint64_t survey_from_ = 0;  // 0: no survey is in progress
  std::unique_ptr<PackWriter> pack_;
  Instant paused_until_;
  Status status_;
  bool lacked_room_ = false;  // for the last pack
  bool reserve_complete_ = false;
  bool reserve_in_use_ = false;
};

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_COMPACTOR_H_

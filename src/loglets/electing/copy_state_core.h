// What a node durably holds of a sealed loglet that it was no replica of: batches that were copied
// from those who have them. A pure state machine over its journal entries, the same while the
// journal runs and when it is recovered.
//
//   begin()         trim()                 tail()                      end()
//      |== batch ==|== batch =| ... |== batch ==|   still to be copied   |
//         given up      held, without a hole
//
// The chain says that the loglet is sealed at end(), so a copy never votes and is never asked who
// leads: it is whole() or it is not. Batches come in order; whatever does not follow what is held
// counts for nothing, so a copy may be filled by several at once, and goes on where it stands after
// a crash, a full disk or damage.
#ifndef VLOG_LOGLETS_ELECTING_COPY_STATE_CORE_H_
#define VLOG_LOGLETS_ELECTING_COPY_STATE_CORE_H_

#include <optional>
#include <string>
#include <utility>

#include "base/batch.h"
#include "loglets/electing/log_map.h"
#include "loglets/loglet.h"
#include "loglets/remains.h"
#include "storage/stream_table.h"

namespace vlog::loglets::electing {

enum CopyEntryType : uint16_t {
  kCopyBeginEntry = 1,  // where the copy begins and ends
  kCopyBatchEntry = 2,
  kCopyTrimEntry = 3,
};

// Positions are those of the stream; offsets lie in it wherever they were written. Thread rule:
// none, plain data.
class CopyState final : public storage::StreamState {
 public:
  // The entries; the shell sets their stream. `begin`: a batch begins there, and all below is
  // trimmed.
  static storage::Entry BeginEntry(Offset begin, Offset end);
  static storage::Entry BatchEntry(uint64_t position, const StoredBatch& stored);
  static storage::Entry TrimEntry(Offset to);
  // A batch entry that was read back. kDataLoss.
  static StatusOr<StoredBatch> ToBatch(const storage::Entry& entry);

  Status Check(const storage::Entry& entry) const override;
  void Apply(const storage::Entry& entry) override;
  // What was lost is copied again.
  void Damaged(uint64_t lost) override { end_position_ += lost; }
  void SkipTo(uint64_t end) override { end_position_ = std::max(end_position_, end); }
  uint64_t trim() const override;
  uint64_t end() const override { return end_position_; }
  std::string Encode() const override;
  Status Decode(std::string_view data) override;
  std::pair<uint64_t, uint64_t> NextStored(uint64_t from) const override;

  // It was told where it begins and ends.
  bool begun() const { return end_.has_value(); }
  bool whole() const { return begun() && tail_ == *end_; }
  Offset trim_point() const { return trim_; }
  Offset tail() const { return tail_; }
  // Where the records from `from` on lie. REQUIRES: trim_point() <= from < to <= tail().
  std::pair<uint64_t, uint64_t> Find(Offset from, Offset to) const;

  // CHECKs what is said above.
  void CheckInvariants() const;

 private:
  LogMap map_;
  uint64_t batches_ = 0;  // numbers them for the map
  uint64_t end_position_ = 0;
  std::optional<Offset> end_;
  Offset trim_;
  Offset tail_;
};

// Without the ID of the stream. `copy` outlives the result.
Remains RemainsOfCopy(const CopyState* copy);

}  // namespace vlog::loglets::electing

#endif  // VLOG_LOGLETS_ELECTING_COPY_STATE_CORE_H_

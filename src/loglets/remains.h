// What a journal holds of one loglet, for repairs and for offline recovery.
#ifndef VLOG_LOGLETS_REMAINS_H_
#define VLOG_LOGLETS_REMAINS_H_

#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "loglets/loglet.h"
#include "storage/stream_table.h"

namespace vlog::loglets {

// One journal stream. The functions refer to the stream's state, which must outlive them.
struct Remains {
  // Records lie at the stream positions [from, to). If that is empty, the record asked for is not
  // here, and `next` is the next one that may be.
  struct Place {
    uint64_t from = 0;
    uint64_t to = 0;
    Offset next = kMaxOffset;
  };

  storage::StreamId stream;
  Offset trim;
  Offset committed;  // as far as this replica knew
  Offset tail;       // of what it stored, committed or not
  // Replicas may differ above `committed`; the one with the highest rank would win an election.
  // None: all replicas have the same record at an offset.
  std::optional<std::pair<uint64_t, uint64_t>> rank;
  // REQUIRES: trim <= from < to <= tail.
  std::function<Place(Offset from, Offset to)> find;
  // None: the entry is no batch that counts.
  std::function<std::optional<StoredBatch>(const storage::Entry&)> to_batch;
  // Instead of `to_batch`, where an entry may hold several: those at this place.
  std::function<std::vector<StoredBatch>(const storage::Entry&, const Place&)> to_batches = {};
  // Of a type whose replicas may differ above `committed`: the first record of each batch that it
  // has stored there. That includes those behind a gap, whose offsets it does not know.
  std::optional<std::vector<RecordId>> undecided = {};
  // Of a type with elections: the highest term, or round of a ballot, that it has stored.
  std::optional<uint64_t> term = {};
  // Of such a type: whether it has stored the entry that seals the loglet, decided or not.
  std::optional<bool> has_seal = {};
};

// Offsets of the records that some streams of one loglet hold together.
struct Holdings {
  storage::RangeSet intact;   // as far as is known
  storage::RangeSet corrupt;  // neither repaired nor trimmed
};

// Reads nothing from the disk.
Holdings HoldingsOf(const storage::StreamTable& streams, const std::vector<Remains>& all);

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_REMAINS_H_

// The state of a journal as of some point in it, and the index of a closed segment, as files hold
// them. Pure.
//
//   checkpoint-1.idx, checkpoint-2.idx   the newest two, written in turn: either may rot
//   <segment>.idx                the index of a closed segment
//
// Format 1 kept a whole checkpoint in each index file and had no others; it is still read.
#ifndef VLOG_STORAGE_CHECKPOINT_H_
#define VLOG_STORAGE_CHECKPOINT_H_

#include <string>

#include "storage/segment_index.h"
#include "storage/stream_table.h"

namespace vlog::storage {

// Everything below `at` is durable and counted in.
struct Checkpoint {
  uint32_t format = 2;
  JournalPosition at;
  uint64_t ordinal = 0;
  StreamId next_stream{1};
  std::string streams;    // as EncodeStreams() or format 1 wrote them
  SegmentIndex index{0};  // of the segment of `at`, as far as it was written
};

std::string EncodeStreams(const StreamTable& streams);
// Puts the checkpoint's streams into the empty table. `first_segment` is the lowest that exists.
// kDataLoss; kInvalidArgument for a stream of an unknown kind.
Status RestoreStreams(const Checkpoint& checkpoint, uint64_t first_segment, StreamTable* streams);

std::string EncodeCheckpoint(JournalId journal, const Checkpoint& checkpoint);
// kDataLoss if the bytes are not an intact checkpoint of this journal, of either format.
StatusOr<Checkpoint> DecodeCheckpoint(JournalId journal, std::string_view data);

std::string EncodeIndexFile(JournalId journal, const SegmentIndex& index);
// kDataLoss as above. kNotFound: intact, but of format 1 and written before the segment was closed.
StatusOr<SegmentIndex> DecodeIndexFile(JournalId journal, std::string_view data,
                                       StreamId only = StreamId());

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_CHECKPOINT_H_

// Copies the live entries of adjacent journal files, in order, into one new file: a pack.
#ifndef VLOG_STORAGE_PACK_WRITER_H_
#define VLOG_STORAGE_PACK_WRITER_H_

#include <map>
#include <memory>
#include <vector>

#include "storage/journal_contents.h"
#include "storage/journal_reader.h"

namespace vlog::storage {

// A pack has the frames of a segment, but only entries that cover positions. Recovery therefore
// never replays one. Payload checksums are copied, so corruption stays visible.
//
// Thread rule: the Env's executor. Contents and reader outlive it, and the inputs stay in place.
class PackWriter {
 public:
  // REQUIRES: `inputs` are adjacent in contents.segments, and below both checkpoints.
  PackWriter(JournalContents& contents, JournalReader& reader, std::vector<uint64_t> inputs);

  // Does a bounded amount of I/O. True: the pack is complete and fsynced under its temporary name.
  // kDataLoss: a frame header of current_input() is corrupt.
  Task<StatusOr<bool>> Step();

  const PackName& name() const { return name_; }
  const SegmentIndex& index() const { return index_; }
  const std::vector<uint64_t>& inputs() const { return inputs_; }
  uint64_t current_input() const { return inputs_[std::min(done_, inputs_.size() - 1)]; }

 private:
  Task<Status> OpenInput();
  Task<Status> CopyChunk();
  // Returns the bytes of whole frames at the start of `data`, which lies at offset_.
  uint64_t TakeFrames(const Bytes& data);
  Task<Status> Flush();

  JournalContents& contents_;
  JournalReader& reader_;
  const std::vector<uint64_t> inputs_;
  const PackName name_;
  size_t done_ = 0;  // inputs

  std::shared_ptr<env::File> input_;
  std::shared_ptr<SegmentIndex> input_index_;
  uint64_t offset_ = 0;
  std::map<StreamId, uint64_t> wanted_;  // the next position to copy, of streams that have more

  std::shared_ptr<env::File> output_;
  GroupHeader header_;
  std::vector<Entry> pending_;
  uint64_t pending_bytes_ = 0;
  uint64_t written_ = 0;
  SegmentIndex index_;
};

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_PACK_WRITER_H_

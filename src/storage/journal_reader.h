// Reads one stream's entries from the segments of a journal.
#ifndef VLOG_STORAGE_JOURNAL_READER_H_
#define VLOG_STORAGE_JOURNAL_READER_H_

#include <list>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "storage/journal_contents.h"

namespace vlog::storage {

struct JournalRead {
  std::vector<Entry> entries;  // consecutive, in order; payloads point into shared buffers
  // If `entries` is empty: positions [from, lost_end) cannot be read for ever.
  uint64_t lost_end = 0;
};

enum class ReadFrom { kCache, kMedium };

// Reads a part of a file with zeros in the place of bad sectors, and then sets `bad_sector` to the
// error. kDataLoss: there are too many of them.
Task<StatusOr<Bytes>> ReadAroundBadSectors(std::shared_ptr<env::File> file, uint64_t offset,
                                           size_t length, ReadFrom source, Status* bad_sector);

// Thread rule: the Env's executor. Reads may overlap. Memory is bounded: a few indexes and files
// are kept open, whatever the size of the journal.
class JournalReader {
 public:
  explicit JournalReader(JournalContents& contents) : contents_(contents) {}

  // Entries of `stream` that cover [from, ...), at least one, up to about `max_bytes` of payload
  // and none that begins at `to` or above. REQUIRES: from < to <= the stream's end(). kOutOfRange:
  // `from` is below the stream's trim point. kUnavailable: the disk did not answer.
  // kDataLoss: an I/O error. What cannot be read is added to Stream::corrupt.
  Task<StatusOr<JournalRead>> Read(StreamId stream, uint64_t from, uint64_t to, size_t max_bytes,
                                   ReadFrom source = ReadFrom::kCache);

  // The index of a closed segment; rebuilt by a scan if its file is damaged.
  Task<StatusOr<std::shared_ptr<SegmentIndex>>> IndexOf(uint64_t segment) {
    return LoadIndex(segment, StreamId());
  }
  // The same with byte counts; an index without them is rebuilt.
  Task<StatusOr<std::shared_ptr<SegmentIndex>>> SizedIndexOf(uint64_t segment);
  // Where the last group of a closed segment ends, as the next segment's first group says; none if
  // that is not there or damaged.
  Task<StatusOr<std::optional<uint64_t>>> EndOfSegment(uint64_t segment);
  // A closed segment's index that is at hand.
  void Remember(std::shared_ptr<SegmentIndex> index);
  void Forget(uint64_t segment);
  // A pack has replaced these files. Reads that are in progress start again.
  void FilesChanged(const std::vector<uint64_t>& segments);
  // Indexes that had to be made again since the last call, some of them if they are many: whoever
  // writes this journal writes them.
  std::vector<std::shared_ptr<SegmentIndex>> TakeRebuilt() { return std::exchange(rebuilt_, {}); }

 private:
  struct Hint {
    uint64_t next;
    JournalPosition at;
  };
  struct Scan;
  Task<Status> ReadOnce(Scan* scan);
  // Unless `only` is 0, the index may lack the other streams.
  Task<StatusOr<std::shared_ptr<SegmentIndex>>> LoadIndex(uint64_t segment, StreamId only);
  // A view may lag so far that the segment it takes for the active one has been compacted.
  bool IsActive(uint64_t segment) const {
    return segment == contents_.active->segment() && !contents_.files.IsPack(segment);
  }
  Task<StatusOr<JournalPosition>> Locate(StreamId stream, uint64_t from);
  Task<StatusOr<std::shared_ptr<env::File>>> FileOf(uint64_t segment);
  // Scans one segment forward; true when the read is complete.
  Task<StatusOr<bool>> ScanSegment(Scan* scan, JournalPosition at);
  // Scans the bytes at `at`; returns how many it is done with. 0: the first frame is cut off.
  uint64_t ScanChunk(Scan* scan, JournalPosition at, const Bytes& data, bool more_behind);
  // `known`, if not null, is an earlier index, which tells where each stream ends.
  Task<StatusOr<std::shared_ptr<SegmentIndex>>> Rebuild(uint64_t segment,
                                                        std::shared_ptr<SegmentIndex> known);

  JournalContents& contents_;
  uint64_t changes_ = 0;  // calls of FilesChanged(); what was loaded across one is not cached
  std::list<std::shared_ptr<SegmentIndex>> indexes_;  // most recently used first
  std::list<std::pair<uint64_t, std::shared_ptr<env::File>>> open_files_;
  std::map<StreamId, Hint> hints_;
  std::vector<std::shared_ptr<SegmentIndex>> rebuilt_;
};

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_JOURNAL_READER_H_

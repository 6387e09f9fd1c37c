// One pass over a journal, which verifies every checksum and finds the entries that are missing.
//
// It reads the files in order and tracks how far each stream has come. Positions that it did not
// see are only suspects, because files are recycled and compacted meanwhile. JournalReader decides
// about those, and records them in Stream::corrupt.
#ifndef VLOG_STORAGE_SCRUB_PASS_H_
#define VLOG_STORAGE_SCRUB_PASS_H_

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "storage/journal_contents.h"
#include "storage/journal_reader.h"

namespace vlog::storage {

// Covers what is durable when it is constructed. It holds one chunk or frame, one index and two
// positions per stream. Thread rule: the Env's executor. Contents and reader outlive it.
class ScrubPass {
 public:
  // Of the files below `from_segment` it reads only the indexes, which shows missing files.
  ScrubPass(JournalContents& contents, JournalReader& reader, uint64_t from_segment);

  // Does a bounded amount of I/O. It may be called again after an error. kInternal: the file
  // that is being written is gone. REQUIRES: !done().
  Task<Status> Step();
  // Gives up the file or the range on which Step() keeps failing.
  void Skip();

  bool done() const { return finished_ && suspects_.empty(); }
  // The `from_segment` with which another pass would continue this one.
  uint64_t resume_at() const { return resume_at_; }
  uint64_t bytes() const { return bytes_; }  // that it has read
  size_t files_done() const { return files_done_; }
  size_t files() const { return files_; }
  // The unreadable bytes and files found since the last call, whether or not they are needed.
  std::vector<Damage> TakeDamage() { return std::exchange(damage_, {}); }

 private:
  struct Span {
    uint64_t from;
    uint64_t to;
  };
  struct OpenFile {
    std::shared_ptr<env::File> handle;
    std::string name;
    uint64_t last = 0;         // the last segment that it stands for
    JournalPosition at;        // of the next read
    uint64_t valid_end = 0;    // of the last intact frame
    uint64_t limit = 0;        // no frame ends above this
    bool exact_limit = false;  // and one ends there
    uint64_t want = 0;         // bytes of the next read
  };

  std::optional<uint64_t> NextFile() const;
  Task<Status> BeginFile(uint64_t segment);
  Task<Status> CheckIndex(uint64_t segment);
  Task<Status> TrustIndex(uint64_t segment);
  Task<Status> OpenData(uint64_t segment);
  Task<Status> ReadChunk();
  void TakeFrames(const Bytes& data);
  void NoteDamageUpTo(uint64_t offset);
  void EndFile(uint64_t last);
  void NoteSeen(StreamId stream, Span span);
  Task<Status> ReadSuspect();
  Task<Status> Finish();

  JournalContents& contents_;
  JournalReader& reader_;
  const JournalPosition end_;
  uint64_t resume_at_;
  uint64_t next_segment_ = 0;
  std::optional<OpenFile> file_;
  std::map<StreamId, Span> unseen_;
  std::deque<std::pair<StreamId, Span>> suspects_;
  std::vector<Damage> damage_;
  uint64_t bytes_ = 0;
  size_t files_done_ = 0;
  size_t files_ = 0;
  bool finished_ = false;
};

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_SCRUB_PASS_H_

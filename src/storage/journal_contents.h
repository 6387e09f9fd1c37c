// What a journal holds, as the writer and a reader beside it see it.
#ifndef VLOG_STORAGE_JOURNAL_CONTENTS_H_
#define VLOG_STORAGE_JOURNAL_CONTENTS_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/checkpoint.h"
#include "storage/recovery_core.h"
#include "storage/segment_files.h"
#include "storage/segment_index.h"
#include "storage/stream_table.h"

namespace vlog::storage {

// The journal's own small state.
struct JournalMeta {
  JournalId id;
  uint64_t boot = 0;  // grows with every life that writes
  // Set while no life writes: where the last one stopped in good order.
  std::optional<JournalPosition> clean_end;
};
std::string MetaFileName(const std::string& directory);
std::string EncodeMeta(const JournalMeta& meta);
// kDataLoss; kInvalidArgument for another format version.
StatusOr<JournalMeta> DecodeMeta(const std::string& data);

// Is told of positions of a stream that were not known to be corrupt.
using CorruptionListener = std::function<void(const Stream&, uint64_t from, uint64_t to)>;

// The bound on Stream::corrupt.
inline constexpr size_t kMostCorruptRanges = 64;

struct JournalContents {
  JournalContents(env::Env& env, std::string directory, uint64_t segment_bytes,
                  StateFactory factory)
      : files(env, std::move(directory), segment_bytes), streams(std::move(factory)) {}

  // Starts the index of a segment that follows.
  void BeginSegment(uint64_t segment) { active = std::make_shared<SegmentIndex>(segment); }

  // Takes a durable entry whose frame starts at `offset` of the active segment.
  Status Apply(const Entry& entry, uint64_t offset) {
    if (entry.count > 0) {
      active->Add(entry.stream, entry.first, entry.first + entry.count, offset,
                  EntryFrameBytes(entry));
    }
    Status applied = streams.Apply(entry);
    Stream* stream = entry.count > 0 ? streams.Find(entry.stream) : nullptr;
    if (stream != nullptr) stream->places.Add(active->segment(), entry.first);
    if (stream != nullptr) stream->Count(entry.count, EntryFrameBytes(entry));
    return applied;
  }
  void NoteCorrupt(StreamId owner, uint64_t from, uint64_t to) {
    Stream* stream = streams.Find(owner);
    if (stream == nullptr || stream->corrupt.NextOutside(from) >= to) return;
    stream->corrupt.Add(from, to);
    stream->corrupt.Coarsen(kMostCorruptRanges);
    if (on_corruption) on_corruption(*stream, from, to);
  }

  JournalId id;
  SegmentFiles files;
  StreamTable streams;
  std::vector<uint64_t> segments;  // that exist, rising; the active one and a prepared one too
  std::shared_ptr<SegmentIndex> active;  // of the segment that is written now
  JournalPosition durable_end;           // everything below is durable and applied
  uint64_t ordinal = 0;                  // records below durable_end, of all streams
  std::vector<Damage> damage;            // found when the journal was opened
  CorruptionListener on_corruption;
};

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_JOURNAL_CONTENTS_H_

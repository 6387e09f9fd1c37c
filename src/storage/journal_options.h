// The sizes and intervals of a journal.
#ifndef VLOG_STORAGE_JOURNAL_OPTIONS_H_
#define VLOG_STORAGE_JOURNAL_OPTIONS_H_

#include <cstdint>

#include "base/status.h"
#include "base/time.h"

namespace vlog::storage {

class StreamTable;

struct JournalOptions {
  uint64_t segment_bytes = uint64_t{64} << 20;
  // The most that one group commit takes; a larger entry goes alone. See GroupLimit.
  uint64_t max_group_bytes = 8 << 20;
  // Checkpoints are at least so many bytes of the journal apart, and several times their own size:
  // they cost a part of what was written since. This bounds how much is read when the journal is
  // opened after a crash.
  uint64_t checkpoint_bytes = 8 << 20;
  // When idle for this long, an empty group makes the last "synced up to" durable, which shows the
  // last entries to readers in other processes.
  Duration idle_mark = std::chrono::milliseconds(10);
  // After a trim, Close() continues compaction for at most this long, so that short-lived processes
  // free space too.
  Duration compact_at_close = std::chrono::seconds(5);
  // With more than this in the queue, writers that could run ahead of the disk wait for it.
  uint64_t backlog_bytes = uint64_t{32} << 20;
  // May refuse the recovered streams, before anything is written.
  Status (*check_streams)(const StreamTable&) = nullptr;
  // When no entry has arrived for this long, a checkpoint vouches for the last ones from another
  // file. The idle mark cannot, because it shares their block and is lost with it.
  Duration idle_checkpoint = std::chrono::seconds(2);
};

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_JOURNAL_OPTIONS_H_

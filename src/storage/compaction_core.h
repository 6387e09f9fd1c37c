// Chooses the journal files that compaction rewrites next. Pure.
#ifndef VLOG_STORAGE_COMPACTION_CORE_H_
#define VLOG_STORAGE_COMPACTION_CORE_H_

#include <cstdint>
#include <vector>

namespace vlog::storage {

struct FileUse {
  uint64_t segment = 0;
  uint64_t size = 0;
  uint64_t live = 0;  // bytes of the frames that are still needed
};

// Returns adjacent files to rewrite as one pack, or none. `files` are adjacent and in order.
//
// A file is sparse if at most half of it is live. Nothing is chosen while the sparse files together
// waste at most `tolerated` bytes, so a log that is trimmed from its head is never copied. A run
// grows only up to `most_live` bytes. It absorbs dense neighbors that are no larger than itself,
// which keeps the number of packs low and copies each byte a logarithmic number of times.
std::vector<uint64_t> ChooseRun(const std::vector<FileUse>& files, uint64_t tolerated,
                                uint64_t most_live);

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_COMPACTION_CORE_H_

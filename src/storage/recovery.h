// Opens what a journal left on its disk.
#ifndef VLOG_STORAGE_RECOVERY_H_
#define VLOG_STORAGE_RECOVERY_H_

#include <array>
#include <optional>

#include "base/payload.h"
#include "storage/journal_contents.h"

namespace vlog::storage {

// How far each checkpoint file reaches; {0, 0}: there is none, or it is damaged.
using CheckpointReach = std::array<JournalPosition, SegmentFiles::kCheckpoints>;

struct Recovered {
  RecoveryPlan plan;
  // Closed segments whose index may not have been written before the crash.
  std::vector<std::shared_ptr<SegmentIndex>> unwritten;
  JournalPosition checkpoint;     // where it began to read
  uint64_t checkpoint_bytes = 0;  // the size of the checkpoint
  CheckpointReach reach;
};

// Fills `contents` from the newest checkpoint and what follows it. `clean_end`: where a clean stop
// left the journal, so that nothing behind the checkpoint is read. `durable_only`: for a reader
// beside a live writer. REQUIRES: contents->id and contents->segments are set.
// kDataLoss: a file that is needed is missing or damaged; the message names it.
Task<StatusOr<Recovered>> Recover(JournalContents* contents,
                                  std::optional<JournalPosition> clean_end, bool durable_only);

// kDataLoss with advice for a directory. The payload has the fault alone, for nodes.
inline constexpr const char* kJournalFaultUrl = "vlog/journal-fault";
inline Status NeedsRestore(const std::string& fault) {
  return WithPayload(absl::DataLossError(fault + "; restore it from a backup"), kJournalFaultUrl,
                     fault);
}

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_RECOVERY_H_

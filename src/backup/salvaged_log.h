// A log read from the journals of stopped nodes.
#ifndef VLOG_BACKUP_SALVAGED_LOG_H_
#define VLOG_BACKUP_SALVAGED_LOG_H_

#include <memory>
#include <vector>

#include "backup/log_copy.h"
#include "loglets/copies.h"
#include "loglets/remains.h"
#include "storage/journal_view.h"

namespace vlog::backup {

// What one stream of one disk holds of a segment.
struct SalvagedPart {
  storage::JournalView* journal = nullptr;
  loglets::Remains remains;
  uint32_t stripe = 0;  // not 0: it holds bodies that the other parts point to
};

// The batches of entries that were read at `place`, up to the first entry that is no sound batch.
std::vector<loglets::StoredBatch> ToBatches(const loglets::Remains& remains,
                                            const std::vector<storage::Entry>& entries,
                                            const loglets::Remains::Place& place);

// What the journal holds of the loglet `id` and of its parts.
std::vector<SalvagedPart> Salvage(storage::JournalView* journal, const LogletId& id,
                                  const loglets::Needs& needs);

// `parts` has one entry for each segment of `chain`. Committed records are merged from all parts.
// The last segment also keeps the undecided suffix of the replica that would win an election.
std::unique_ptr<LogSource> ReadSalvagedLog(const virtuallog::Chain& chain,
                                           std::vector<std::vector<SalvagedPart>> parts,
                                           size_t replicas, size_t write_quorum);

}  // namespace vlog::backup

#endif  // VLOG_BACKUP_SALVAGED_LOG_H_

// A log that is read from surviving disks and from its archive.
#ifndef VLOG_BACKUP_JOINED_LOG_H_
#define VLOG_BACKUP_JOINED_LOG_H_

#include <memory>

#include "keep/log_source.h"

namespace vlog::backup {

struct ArchivedPart {
  keep::LogSource* source = nullptr;  // outlives the joined log
  Lsn floor;                          // the newest trim point in the table
  Lsn known_end;                      // of the table, by the chain on the disks
};

// Each fills the other's gaps, and archived records replace unconfirmed ones. What a copy of the
// cluster has added to the table is left out.
Task<StatusOr<std::unique_ptr<keep::LogSource>>> JoinArchive(std::unique_ptr<keep::LogSource> disks,
                                                             ArchivedPart archive);

}  // namespace vlog::backup

#endif  // VLOG_BACKUP_JOINED_LOG_H_

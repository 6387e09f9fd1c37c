// Makes a backup from the disks that are left of a cluster that has lost its majority.
#ifndef VLOG_BACKUP_RECOVER_H_
#define VLOG_BACKUP_RECOVER_H_

#include <functional>
#include <string>
#include <vector>

#include "backup/backup.h"
#include "keep/archiver.h"

namespace vlog::backup {

struct Archives {
  keep::Archiver* archiver = nullptr;  // null: evicted records are missing
  std::vector<std::string> stores;
};

// Only reads `disks`, the data directories of stopped nodes. All run on the caller's executor.
// `warn` is told of damaged disks, and of logs that the disks know by name only. False: the backup
// is written, but something is missing. kInvalidArgument: the disks are not of one cluster.
// kDataLoss: none can be opened. Other errors are those of ReadIdentity() and WriteBackup().
// The stores are only read.
Task<StatusOr<bool>> Recover(env::Env* target, std::vector<env::Env*> disks, LogProgress tell,
                             std::function<void(const std::string&)> warn, Archives archives = {});

}  // namespace vlog::backup

#endif  // VLOG_BACKUP_RECOVER_H_

// Writes backups. A backup is an embedded data directory with a manifest, so 'vlog --dir' reads and
// verifies it.
#ifndef VLOG_BACKUP_BACKUP_H_
#define VLOG_BACKUP_BACKUP_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "backup/log_copy.h"
#include "client/cluster.h"
#include "embedded/directory.h"

namespace vlog::backup {

// Is told of each log when it has been copied.
using LogProgress = std::function<void(const SavedLog&)>;

struct BackupSource {
  ClusterId cluster;
  metastore::AccessTable access;
  std::vector<std::string> logs;
  // kNotFound from this or from the log: it was deleted meanwhile, and is left out.
  std::function<Task<StatusOr<std::unique_ptr<LogSource>>>(std::string name)> open;
  // Awaited after each open(), once its result is destroyed. May be null.
  std::function<Task<void>(std::string name)> close;
  // The logs as they are now. If it is null or fails, the failure of one log ends the backup.
  std::function<Task<StatusOr<std::vector<std::string>>>()> list;
  bool cursors_may_lead = false;  // see Manifest
  bool opens_many = false;        // several logs may be open at a time
};

// All functions write to the root of `target`, which runs on the caller's executor.
// kInvalidArgument: it is not empty. After any other error it has a manifest only if
// the logs that the error names were left out, and all others copied.
Task<Status> WriteBackup(env::Env* target, BackupSource source, LogProgress tell);

// Holds every record that was acknowledged before the call and is not trimmed. Each log has its own
// tail. kPermissionDenied: as CheckMayBackUp().
// Unless `only` is empty, just that log is copied; kNotFound if it does not exist.
Task<Status> BackUpCluster(env::Env* target, client::Cluster* cluster, std::string only,
                           LogProgress tell);
Task<Status> BackUpDirectory(env::Env* target, embedded::Directory* directory, std::string only,
                             LogProgress tell);

// kPermissionDenied for a client without the permission `operate`.
Task<Status> CheckMayBackUp(client::Cluster* cluster);
bool IsCursor(const std::string& log);
// The order of a backup. A cursor that was ahead of its restored log would skip the next records.
void PutCursorsFirst(std::vector<std::string>* logs);

// "log orders: confirmed [0, 90), missing [90, 95), unconfirmed [95, 100)"
std::string DescribeRanges(const SavedLog& log);

}  // namespace vlog::backup

#endif  // VLOG_BACKUP_BACKUP_H_

// Formats the first node of a new cluster from a backup.
#ifndef VLOG_BACKUP_RESTORE_H_
#define VLOG_BACKUP_RESTORE_H_

#include <memory>
#include <string>
#include <vector>

#include "backup/backup.h"
#include "server/node_identity.h"

namespace vlog::backup {

// Each log gets one replica on this node, and the node is the only voter. The identity is written
// last, so a node cannot start from a restore that failed. `backup` and `target` run on the
// caller's executor. kDataLoss: the backup is corrupt or was changed. Other errors are those of
// ReadManifest() and FormatDataDirectory(). `steps`, unless it is null, gets what the operator has
// to do next, in order.
Task<StatusOr<server::NodeIdentity>> Restore(env::Env* target, std::shared_ptr<env::Env> backup,
                                             server::FormatRequest request, uint64_t segment_bytes,
                                             LogProgress tell,
                                             std::vector<std::string>* steps = nullptr);

// The states of all streams that a node's journal may have.
storage::StateFactory NodeStreamStates();

}  // namespace vlog::backup

#endif  // VLOG_BACKUP_RESTORE_H_

// What 'vlog restore' does with the permissions and revocations that archive tables hold.
#ifndef VLOG_TOOLS_VLOG_RESTORE_PERMISSIONS_H_
#define VLOG_TOOLS_VLOG_RESTORE_PERMISSIONS_H_

#include <vector>

#include "archive.h"
#include "client/cluster.h"
#include "store_tables.h"

namespace vlog::cli {

// Adds the revocations of `tables`, and with --all installs their newest ACL. kInvalidArgument:
// nothing was changed, because the operator has to choose an ACL.
Task<Status> RestorePermissions(client::Cluster* cluster, virtuallog::KeepService* service,
                                RestoreArguments arguments, std::vector<StoredTable> tables);

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_RESTORE_PERMISSIONS_H_

// What 'vlog access revoke' records for a certificate file or a serial number.
#ifndef VLOG_TOOLS_VLOG_REVOCATION_H_
#define VLOG_TOOLS_VLOG_REVOCATION_H_

#include "commands.h"
#include "metastore/paxos/access_table.h"

namespace vlog::cli {

struct Revocation {
  metastore::Revoked entry;
  Status holds;  // not OK: why the holder can still connect afterwards
};

// kInvalidArgument: the entry would have no effect, or would lock out the caller or the cluster.
// REQUIRES: the shell's cluster is open.
Task<StatusOr<Revocation>> PlanRevocation(Shell& shell, AccessArguments arguments);

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_REVOCATION_H_

// The file that completes a backup. It is written last, so a directory without one is no backup.
#ifndef VLOG_BACKUP_MANIFEST_H_
#define VLOG_BACKUP_MANIFEST_H_

#include <string>
#include <vector>

#include "env/env.h"
#include "loglets/placement.h"
#include "metastore/paxos/access_table.h"
#include "virtuallog/chain_keeping.h"

namespace vlog::backup {

struct LsnRange {
  Lsn begin;
  Lsn end;

  friend bool operator==(const LsnRange&, const LsnRange&) = default;
};

// One log of a backup.
struct SavedLog {
  std::string name;
  loglets::Policy policy;  // in its cluster, with the loglet type of its last segment
  LsnRange records;        // from the trim point to the tail
  uint32_t checksum = 0;   // of the records, their LSNs and their ids
  // These three are reported when the log is copied, and are not stored in the manifest.
  std::vector<LsnRange> missing;
  Lsn confirmed;  // records from here on were stored, but are not known to have been committed
  // Why records above `records.end` may be missing; "" if nothing suggests it.
  std::string cut_short = {};
  virtuallog::Retention retention = {};  // in its cluster
  size_t write_quorum = 0;               // the same; 0: not recorded
};

struct Manifest {
  ClusterId cluster;  // 0: the source was an embedded directory
  WallTime taken;
  metastore::AccessTable access;
  std::vector<SavedLog> logs;
  // Records may be missing that a handler had written before its consumer's cursor was copied.
  bool cursors_may_lead = false;
};

Task<Status> WriteManifest(env::Env& env, Manifest manifest);
// kInvalidArgument: there is none, or it has a newer format. kDataLoss: it is corrupt.
Task<StatusOr<Manifest>> ReadManifest(env::Env& env);

}  // namespace vlog::backup

#endif  // VLOG_BACKUP_MANIFEST_H_

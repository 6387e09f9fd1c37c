// The data directory of a stopped node, read in full and verified.
#ifndef VLOG_BACKUP_STOPPED_NODE_H_
#define VLOG_BACKUP_STOPPED_NODE_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "server/node_identity.h"
#include "storage/journal_view.h"

namespace vlog::backup {

struct StoppedNode {
  std::string name;               // of the directory
  server::NodeIdentity identity;  // empty if that file is corrupt
  std::string lost_file;          // see server::FindLostFile()
  std::unique_ptr<storage::JournalView> journal;
  std::vector<storage::Damage> damage;
  // The loglets of which it holds records, and how many of those are corrupt and not repaired.
  std::map<LogletId, uint64_t> corrupt_records;

  // Whether recovery has skipped entries, so that any stream may lack its newest state.
  bool lost_entries() const {
    return !journal->damage().empty() || journal->streams().lost_bound().has_value();
  }
  // What is wrong with it, for people; "" if nothing is.
  std::string DescribeDamage() const;
};

// Only reads. kNotFound: the directory has no identity. kDataLoss: it is too damaged to be opened.
// `disk` outlives the result.
Task<StatusOr<StoppedNode>> ReadStoppedNode(env::Env* disk);

// Whether a node runs on this directory. Does not write to it, as taking its lock would.
bool IsInUse(const std::string& directory);

}  // namespace vlog::backup

#endif  // VLOG_BACKUP_STOPPED_NODE_H_

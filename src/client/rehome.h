// What 'vlog rehome' does: moves sealed segments whose copies are not where they should be.
#ifndef VLOG_CLIENT_REHOME_H_
#define VLOG_CLIENT_REHOME_H_

#include <optional>
#include <string>
#include <vector>

#include "client/cluster_view.h"
#include "client/operations.h"

namespace vlog::client {

struct RehomeOptions {
  std::string only;                     // this log and no other; "": all
  std::optional<SegmentIndex> segment;  // of that log, whatever its state; none: those that need it
  bool dry_run = false;                 // says what would be done
  NodeId node = {};                     // only segments with a copy on this node; 0: all
  bool allow_fewer_copies = false;      // than three, or than the log's policy
  ByteProgress progress = {};
  SharedGate gate = {};
};

// A sealed segment that should be moved.
struct Misplaced {
  std::string log;
  SegmentIndex index;
  Lsn base;
  Lsn end;
  std::string why;              // for people
  loglets::Policy policy = {};  // of the log
  bool corrupt = false;         // a replica is
  uint64_t bytes = 0;           // an estimate
};
// Those in which the reconciler finds a problem. Pure.
std::vector<Misplaced> FindMisplaced(const ClusterView& view, const RehomeOptions& options);

struct RehomeResult {
  size_t moved = 0;   // segments; with dry_run, those that would be
  size_t stayed = 0;  // that should be moved, and could not be
};

// Several segments at a time; each is told when it is done. The cluster outlives the task. What
// was done before an interruption stays, and is not done again. Errors are those of looking at the
// cluster; kInvalidArgument: there is no such log or sealed segment.
Task<StatusOr<RehomeResult>> Rehome(Cluster& cluster, RehomeOptions options, Progress tell);

}  // namespace vlog::client

#endif  // VLOG_CLIENT_REHOME_H_

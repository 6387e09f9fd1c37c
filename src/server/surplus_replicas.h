// Deletes the replicas on this node that their log's chain does not name: those that were moved
// away, those of an interrupted move, and loglets that were prepared but never chosen.
//
// A deletion races with a move back to this node, so it has four steps (KindHost::Vacate and
// virtuallog::ReleaseReplica): stop serving, read the named replicas in full, abort
// the moves in flight, and replace the replica with a marker.
#ifndef VLOG_SERVER_SURPLUS_REPLICAS_H_
#define VLOG_SERVER_SURPLUS_REPLICAS_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "async/task.h"
#include "env/env.h"
#include "loglets/factory.h"
#include "loglets/host.h"
#include "metastore/metastore.h"
#include "server/log.h"
#include "virtuallog/chain.h"

namespace vlog::server {

class MoveTable;

struct HostedReplica {
  loglets::KindHost* host = nullptr;
  loglets::HostedLoglet loglet;
};
using HostedLogs = std::map<std::string, std::vector<HostedReplica>>;

// Thread rule: the Env's executor. Env, metastore and factory outlive it.
class SurplusReplicas {
 public:
  struct Options {
    Replica self;
    // An incomplete replica stays this long after it last grew, so that a move can resume.
    Duration keep_incomplete{};
    MoveTable* moves = nullptr;  // outlives it
  };

  SurplusReplicas(env::Env& env, metastore::Metastore& metastore, loglets::LogletFactory& factory,
                  Options options, Logger log);

  // Compares what the node holds of one log with its chain.
  void Note(const std::vector<HostedReplica>& hosted, const virtuallog::Chain& chain);
  // Deletes some of those that are due, given what the node holds now. That reads whole segments,
  // so Note() may be called meanwhile. REQUIRES: has_work().
  Task<void> DeleteSome(HostedLogs logs, const bool* stopping);
  [[nodiscard]] bool has_work() const { return !surplus_.empty() && !deleting_; }

 private:
  struct Surplus {
    Offset end;      // of the segment
    Offset tail;     // of the replica, when it was last seen
    Instant due;     // unless it grows before
    Duration pause;  // after the next attempt that fails
  };

  // Where the replica would be complete, or none if the chain needs it.
  [[nodiscard]] std::optional<Offset> EndIfSurplus(const loglets::HostedLoglet& loglet,
                                                   const virtuallog::Chain& chain) const;
  [[nodiscard]] Instant DueAt(const Surplus& surplus) const;
  std::multimap<Instant, const HostedReplica*> FindDue(const HostedLogs& logs);
  // kAlreadyExists: a move needs the replica.
  Task<Status> Delete(const HostedReplica* replica, const bool* stopping);
  Task<Status> Release(loglets::HostedLoglet replica, std::function<bool()> give_up);

  env::Env& env_;
  metastore::Metastore& metastore_;
  loglets::LogletFactory& factory_;
  const Options options_;
  Logger log_;
  std::map<LogletId, Surplus> surplus_;
  bool deleting_ = false;
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_SURPLUS_REPLICAS_H_

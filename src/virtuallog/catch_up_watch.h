// Tells when the open replicas of a node that has just started have caught up, so that another node
// can stop without stalling a writer.
#ifndef VLOG_VIRTUALLOG_CATCH_UP_WATCH_H_
#define VLOG_VIRTUALLOG_CATCH_UP_WATCH_H_

#include <map>
#include <string>
#include <vector>

#include "virtuallog/monitor_core.h"
#include "virtuallog/shared_log.h"

namespace vlog::virtuallog {

// Thread rule: the Env's executor. Env and factory outlive it.
class CatchUpWatch {
 public:
  CatchUpWatch(env::Env& env, loglets::LogletFactory& factory, NodeId self, LivenessOf liveness);

  // Takes the logs that exist at the start. Later calls do nothing.
  void Begin(const std::vector<std::string>& logs);
  // Returns once the log is not waited for.
  Task<void> Follow(SharedLog* log);
  void Skip(const std::string& log) { behind_.erase(log); }
  void Stop();

  // For people. Once it is "", it stays so.
  [[nodiscard]] std::string WaitsFor() const;

 private:
  struct Lag {
    std::map<size_t, Offset> goals;  // by part: the highest tail when all replicas first answered
    bool fixed = false;
    uint64_t records = 0;  // that this node's replicas lack of them
    Instant until;         // how long to wait without a sign of a leader
  };

  // Whether the replica is behind, or may be.
  Task<bool> Look(loglets::LogletKind* kind, LogletId id, std::string params, Lag* lag);

  env::Env& env_;
  loglets::LogletFactory& factory_;
  const NodeId self_;
  const LivenessOf liveness_;
  bool begun_ = false;
  Instant advanced_at_;                     // any replica
  std::map<std::string, uint64_t> behind_;  // by so many records, as far as known
  async::Event stop_;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_CATCH_UP_WATCH_H_

// Adds up the progress of a command's moves. It asks the nodes, which know it whether this process
// or another one copies the records.
#ifndef VLOG_CLIENT_MOVE_METER_H_
#define VLOG_CLIENT_MOVE_METER_H_

#include <map>
#include <memory>

#include "client/operations.h"

namespace vlog::client {

// Thread rule: the cluster's executor. Held by one shared pointer; the cluster outlives it.
class MoveMeter : public std::enable_shared_from_this<MoveMeter> {
 public:
  MoveMeter(Cluster& cluster, uint64_t total, ByteProgress tell)
      : cluster_(cluster), total_(total), tell_(std::move(tell)) {}

  // Tells the progress now, and from time to time until the meter is destroyed.
  void Tick();
  void Begin(const LogletId& segment, uint64_t bytes) { running_[segment].bytes = bytes; }
  // A move that has failed leaves the total.
  void End(const LogletId& segment, bool succeeded);

 private:
  struct Running {
    uint64_t bytes = 0;
    double share = 0;
  };

  Cluster& cluster_;
  uint64_t total_;
  uint64_t finished_ = 0;
  const ByteProgress tell_;
  std::map<LogletId, Running> running_;
};

}  // namespace vlog::client

#endif  // VLOG_CLIENT_MOVE_METER_H_

// What a node knows of the moves that read or write its replicas, from the reports of their movers.
// It paces them to one rate, protects their targets from deletion, lets only the oldest mover of a
// segment work, and remembers how far a verification has come. None of it is stored, and the
// chain's compare-and-set does not depend on it.
#ifndef VLOG_SERVER_MOVE_TABLE_H_
#define VLOG_SERVER_MOVE_TABLE_H_

#include <map>
#include <set>
#include <utility>

#include "loglets/move_session.h"
#include "rpc/dispatcher.h"
#include "rpc/name_use.h"
#include "rpc/peers.h"

namespace vlog::server {

// Thread rule: the scheduler's executor. Its arguments outlive it.
class MoveTable {
 public:
  // `keep`: how long an interrupted move can be continued.
  MoveTable(async::Scheduler& scheduler, rpc::Dispatcher& dispatcher, const rpc::Peers& peers,
            Duration keep);
  MoveTable(const MoveTable&) = delete;
  MoveTable& operator=(const MoveTable&) = delete;
  ~MoveTable();

  // 0: unlimited.
  void SetRate(uint64_t bytes_a_second) { bucket_.SetRate(bytes_a_second); }
  [[nodiscard]] uint64_t bytes() const { return bytes_; }

  // The keys of the moves that may need this replica. Only a move from the parameters that the
  // chain has now can still succeed.
  [[nodiscard]] std::set<uint64_t> Holders(const LogletId& id) const;
  // The chain names the replica, so the moves that have ended do not need it.
  void Release(const LogletId& id);

 private:
  using Key = std::pair<LogletId, uint64_t>;
  struct Move {
    Instant heard;
    bool holds = false;
    double done = 0;
    uint64_t mover = 0;
    Instant mover_heard;
    uint64_t check = 0;
    Offset verified;
    Instant verified_at;
  };

  loglets::MoveAdvice Advise(const loglets::MoveReport& report);
  [[nodiscard]] double ProgressOf(const LogletId& id) const;
  void Prune();
  // Whether a mover that was last heard then is at work, and whether its work can be continued.
  [[nodiscard]] bool IsActive(Instant heard) const;
  [[nodiscard]] bool IsKept(Instant heard) const;

  async::Scheduler& scheduler_;
  rpc::Dispatcher& dispatcher_;
  const rpc::Peers& peers_;
  const Duration keep_;
  rpc::RateBucket bucket_;
  std::map<Key, Move> moves_;
  Instant pruned_at_;
  uint64_t bytes_ = 0;
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_MOVE_TABLE_H_

// The mover's side of one copy or verification of a sealed segment, for all loglet types. It
// reports to the nodes that take part; see server::MoveTable for what they do with that.
#ifndef VLOG_LOGLETS_MOVE_SESSION_H_
#define VLOG_LOGLETS_MOVE_SESSION_H_

#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "async/event.h"
#include "loglets/copies.h"
#include "loglets/log_services.h"

namespace vlog::loglets {

// The number of segments that one process moves at a time.
inline constexpr size_t kMovesAtOnce = 8;
// Small segments cost round trips rather than bytes, and share their requests. Together they are no
// larger than what the other moves have in flight.
inline constexpr size_t kSmallMovesAtOnce = 128;
inline constexpr uint64_t kSmallMoveBytes = 64 << 10;
inline constexpr Duration kMoveHeartbeat = std::chrono::seconds(1);

struct MoveReport {
  LogletId id;
  uint64_t key = 0;    // of a move: StableHash() of the parameters that it replaces
  uint64_t mover = 0;  // lower for an older mover; 0: it makes no other mover wait
  uint64_t bytes = 0;  // read from the node or written to it since the last report
  double done = 0;     // the share of the segment's move that is complete
  uint64_t check = 0;  // identifies a verification
  Offset verified;     // not 0: it has read the node's replica up to here
};

struct MoveAdvice {
  Duration pause{0};  // until the reported bytes are within the node's rate
  uint64_t rate = 0;
  bool yield = false;  // an older mover is at work
  double done = 0;
  Offset verified;  // by an earlier run of the same verification
};

// How much of [from, to) lies below `at`.
double ShareOf(Offset from, Offset at, Offset to);
template <typename Placed>
uint64_t BodyBytesOf(const std::vector<Placed>& batches) {
  uint64_t bytes = 0;
  for (const Placed& each : batches) bytes += each.batch.body.size();
  return bytes;
}

// Thread rule: the scheduler's executor. Held by shared pointer.
class MoveSession : public std::enable_shared_from_this<MoveSession> {
 public:
  struct Options {
    MoveReport subject = {};  // its id, key and mover
    ReportMove report = {};   // null: nothing paces the work
    std::function<bool()> give_up = {};
    // A writer waits for it. Its first few MiB are not delayed, and it is not retried here.
    bool urgent = false;
    size_t part = 0;
    size_t parts = 1;
  };

  MoveSession(async::Scheduler& scheduler, Options options);
  // The request's session, or one that reports to nobody.
  static std::shared_ptr<MoveSession> Of(async::Scheduler& scheduler, const RehomeRequest& request);

  // The node keeps its replica from now on, and until a while after End().
  void Hold(NodeId node);
  // Nothing in the options is called after this.
  void End();

  // kCancelled: the work was given up. kAborted: it yields to another mover.
  [[nodiscard]] Status Check() const;
  [[nodiscard]] bool may_retry() const { return !options_.urgent && Check().ok(); }
  [[nodiscard]] bool urgent() const { return options_.urgent; }
  [[nodiscard]] bool yielded() const { return yielded_; }
  // Waits until the other mover has ended.
  Task<Status> AwaitTurn();

  void Count(NodeId node, uint64_t bytes) { nodes_[node].unreported += bytes; }
  // Each reports the counted bytes and waits for the rates of their nodes. `share`: of the copy, or
  // of the verification. Errors as Check().
  Task<Status> PaceCopy(double share);
  Task<Status> PaceCheck(NodeId node, Offset verified, double share);
  // Returns how far an interrupted run of this verification has read the node's replica.
  Task<Offset> ResumeCheck(NodeId node, uint64_t check);

 private:
  struct Node {
    uint64_t unreported = 0;
    size_t awaited = 0;    // replies
    bool beating = false;  // a heartbeat is on its way
    bool checked = false;
    Instant ready_at;
    MoveAdvice advice;  // the last one
  };

  void Send(NodeId node, bool awaited, Offset verified = Offset());
  void Take(NodeId node, uint64_t bytes, const StatusOr<MoveAdvice>& advice);
  void Beat();
  void SetDone(double share);
  Task<Status> AwaitNode(NodeId node);
  [[nodiscard]] Status CheckWanted() const;

  async::Scheduler& scheduler_;
  Options options_;
  const Instant began_;
  std::map<NodeId, Node> nodes_;
  uint64_t bytes_ = 0;
  bool beats_ = false;
  bool yielded_ = false;
  async::Event advised_;
};

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_MOVE_SESSION_H_

// Runs operation cores over rpc: sends what they say, waits as long as they say, and no longer.
#ifndef VLOG_METASTORE_PAXOS_REGISTER_CLIENT_H_
#define VLOG_METASTORE_PAXOS_REGISTER_CLIENT_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "async/event.h"
#include "base/round_trip.h"
#include "env/env.h"
#include "metastore/paxos/operation_core.h"
#include "metastore/paxos/register_wire.h"
#include "rpc/peers.h"

namespace vlog::metastore {

struct RegisterTiming {
  // Without an answer for so long, what was asked is asked again; doubles up to `longest_retry`.
  Duration retry = std::chrono::milliseconds(100);
  Duration longest_retry = std::chrono::seconds(1);
  // After a collision: a random time up to this, doubled with each attempt, up to `longest_retry`.
  Duration pause = std::chrono::milliseconds(10);
  // One call; a peer that is silent for so long is asked again on the next retry.
  Duration call_timeout = std::chrono::seconds(2);
  // What slow disks and full links add to the two rounds of a rival. A proposer that was outbid
  // waits for that long at least, and for up to kMostTurns times as long, or none would finish.
  Duration turn{0};
  static constexpr int kMostTurns = 8;

  RegisterTiming Stretched(RoundTrip trip) const {
    RegisterTiming out = *this;
    out.retry = trip.Needed().Write(retry);
    out.longest_retry = trip.Nested(longest_retry);
    out.pause = trip.Needed().Write(pause);
    out.turn = 2 * trip.Needed().load();
    out.call_timeout = trip.Nested(call_timeout);
    return out;
  }
};

class RunningOperation;

// What all operations of one client share. Kept by each running operation, so that a late answer
// finds it; after `closed` nobody touches Env and peers any more.
struct RegisterContext {
  RegisterContext(env::Env& env, rpc::Peers& peers, NodeId node, RegisterTiming timing,
                  bool for_clients = false)
      : env(env),
        peers(peers),
        local_timing(timing),
        for_clients(for_clients),
        ballots(node, Incarnation(env.RandomId())) {}

  RegisterTiming timing() const { return local_timing.Stretched(peers.round_trip()); }
  // A deadline may have been set before the load showed, and competing writers take turns.
  Instant Extended(Instant deadline) const {
    if (closed || deadline == Instant::Max()) return deadline;
    return deadline + std::min<Duration>(48 * peers.round_trip().load(), std::chrono::minutes(5));
  }

  env::Env& env;
  rpc::Peers& peers;
  const RegisterTiming local_timing;
  const bool for_clients;
  ClusterId cluster;  // 0 until it is known
  // A life of its own for each context: no ballot is used twice, whatever a restart forgets.
  consensus::BallotMaker ballots;
  // By register, the operation that may begin ballots while the voters are slow.
  std::map<std::string, std::weak_ptr<RunningOperation>> proposers;
  bool closed = false;
};

// One operation on its way.
//
// Thread rule: the Env's executor.
class RunningOperation : public std::enable_shared_from_this<RunningOperation> {
 public:
  RunningOperation(std::shared_ptr<RegisterContext> context, OperationCore core)
      : context_(std::move(context)),
        core_(std::move(core)),
        moved_(context_->env.scheduler()),
        ended_(context_->env.scheduler()) {}

  // Drives it to its end, or until `deadline`, Stop() or the stop of the node. One driver.
  static Task<void> Drive(std::shared_ptr<RunningOperation> self, Instant deadline);
  // Waits until it has a result or nobody drives it any more, or until `deadline`.
  static Task<void> Await(std::shared_ptr<RunningOperation> self, Instant deadline);
  // A newer decided version was learnt elsewhere.
  void Learn(const Chosen& chosen);
  // Proposes nothing more; what was proposed may still win.
  void Stop();

  OperationCore& core() { return core_; }
  bool ended() const { return core_.result().has_value() || stopped_ || context_->closed; }
  // The result, else what an unfinished operation amounts to: kUnknown if it was proposed, else
  // kUnavailable.
  StatusOr<Version> Outcome() const;

 private:
  void Pump();
  void Send(RegisterOutgoing outgoing);
  void SendCall(Replica to, const VoteCall& vote, rpc::CallDone done);
  Bytes DeltaOf(const Bytes& value);
  void Answered(Replica from, StatusOr<rpc::Reply> reply);
  Duration NextWait();
  // False while the next step would preempt another operation of this client.
  bool TakeTurn();

  std::shared_ptr<RegisterContext> context_;
  OperationCore core_;
  async::Event moved_;  // an answer came
  async::Event ended_;
  bool pausing_ = false;
  bool stopped_ = false;
  int quiet_rounds_ = 0;
  Status last_error_;
  std::pair<Bytes, Bytes> delta_;  // the value that was last sent as a delta, and that delta
};

// Asks these nodes, on these disks (0: on any), who they are and what they know. Returns once
// `enough` have answered, all have answered or refused, or after `wait`. `brief`: see
// EncodeInfoCall().
Task<std::vector<NodeInfo>> AskNodes(std::shared_ptr<RegisterContext> context,
                                     std::vector<Replica> nodes, size_t enough, Duration wait,
                                     bool brief = true);

// What one watch on a register has heard so far.
struct News {
  News(async::Scheduler& scheduler, std::string log) : log(std::move(log)), heard(scheduler) {}
  // Nobody waits for it any more.
  void End() {
    ended = true;
    heard.NotifyAll();
  }
  const std::string log;
  async::Event heard;
  WatchResult best;  // the first newer version, or that something is stalled, or nothing new
  bool takes_deltas = false;
  size_t waiting = 0;
  bool ended = false;
};

// The version that a watch has told of. REQUIRES: if it has deltas, `known` is where they begin.
StatusOr<Chosen> ChosenOf(const WatchResult& result, const Chosen* known);

// Asks all `acceptors` at once to tell of a version above `known`, for at most `wait` or until
// News::End(). They answer as soon as they learn of one. Of nobody: only waits.
Task<void> AwaitNews(std::shared_ptr<RegisterContext> context, std::shared_ptr<News> news,
                     std::vector<Replica> acceptors, Version known, Duration wait);

}  // namespace vlog::metastore

#endif  // VLOG_METASTORE_PAXOS_REGISTER_CLIENT_H_

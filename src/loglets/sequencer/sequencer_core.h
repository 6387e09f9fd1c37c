// The sequencer of one loglet: gives each batch its offset, sends it to all log servers, and
// acknowledges in order what W of them hold (protocols 6.2; Delos 4.1).
//
//   kRunning ----------- seal through the sequencer -----------> kHandingOver
//      |                                                             |  all that was assigned is
//      | a sealed server, or no commit for a bound                   |  committed and S servers are
//      v                                                             v  sealed behind it
//   kDraining -- all sent is committed, or hopeless, or a bound --> kStopped
//
// Rules, in release builds too:
// - Offsets are assigned only while kRunning; what was assigned never moves. (What was sent to no
//   server is taken back when draining begins: nobody can know of it.)
// - Committed = the W-th largest durable tail that unsealed servers told; acknowledged in order.
// - A tail is handed over only if everything ever assigned is committed and no server has proved
//   more (race 30).
// - "Sealed, not stored" is said only of a batch that was sent to no server (race 45).
//
// Pure. Effects come out of TakeOutput() and are carried out in the order send, deliver; nothing is
// persisted here, a sequencer lives once (see SequencerLives). The shell keeps one connection to
// each log server, calls Connected() for each new one, passes requests on in order, and passes no
// answer on that belongs to an older connection.
#ifndef VLOG_LOGLETS_SEQUENCER_SEQUENCER_CORE_H_
#define VLOG_LOGLETS_SEQUENCER_SEQUENCER_CORE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <map>
#include "base/backoff.h"
#include "base/protocol_limits.h"
#include "base/round_trip.h"
#include "base/status.h"
#include "base/time.h"
#include "loglets/sequencer/batch_log_core.h"
#include "loglets/sequencer/server_flow_core.h"
#include "loglets/writers_table.h"

namespace vlog::loglets::sequencer {

struct SequencerOptions {
  FlowOptions flow;
  size_t max_waiting_batches = 65'536;  // assigned and not committed; beyond: kResourceExhausted
  size_t max_waiting_bytes = 64 << 20;  // the same, of bodies
  size_t max_kept_bytes = on_nodes::kKeptBytes;  // committed, kept for slow servers
  size_t max_writers = 1'000'000;  // beyond: asks for a successor and takes no new writer
  // Without a commit while batches wait, for an in-sync set or a protocol.
  Duration commit_bound = std::chrono::milliseconds(500);
  Duration lag_bound = std::chrono::milliseconds(250);    // the same, if an in-sync set may shrink
  Duration drain_bound = std::chrono::milliseconds(200);  // of draining and handing over

  SequencerOptions With(const ProtocolLimits& limits) const;
};

using HandOverToken = uint64_t;  // of one seal through the sequencer, chosen by the shell

class SequencerCore {
 public:
  enum class State { kRunning, kHandingOver, kDraining, kStopped };

  // REQUIRES: params are valid and name this process; this is its first core for the loglet.
  SequencerCore(Params params, SequencerOptions options);

  // `measured`: of the network alone; 0 if it is not known.
  void SetRoundTrip(RoundTrip trip, Duration measured = Duration(0)) {
    trip_ = trip;
    for (ServerFlowCore& flow : flows_) flow.SetDistance(DistanceOf(trip), measured);
  }
  void AlignNotices(bool aligned) {
    for (ServerFlowCore& flow : flows_) flow.AlignNotices(aligned);
  }
  // Grows when the servers answer and commit nothing in time. It outlives the core.
  void ShareCommitBound(GrowingBound* bound) { bound_ = bound; }

  struct Store {
    size_t server;
    RequestId id;
    StoreRequest request;
    bool with_records = !request.batches.empty();  // also once they were moved out
  };
  struct Seal {  // on the same connection, behind all that was sent there
    size_t server;
    SealRequest request;
  };
  struct Appended {
    AppendToken token;
    StatusOr<Offset> result;
  };
  struct HandedOver {
    HandOverToken token;
    StatusOr<HandOver> result;
  };
  struct Output {
    std::vector<Store> stores;  // those of one server before its seal
    std::vector<Seal> seals;
    std::vector<Appended> appended;  // those of one writer in the order of its appends
    std::vector<HandedOver> handed_over;
    std::vector<StoreRequest> routed;  // for the protocol, instead of stores with batches
    std::vector<std::string> stalls;   // what the protocol has not delivered, for people
  };
  Output TakeOutput() { return std::exchange(output_, {}); }

  // --- From appenders; answered through the output, as Loglet::Append says ---
  //   kFailedPrecondition  sealed, and this batch was sent to no server
  //   kUnknown             sealed, and it was sent; or too old for the writers' table
  //   kInvalidArgument     out of order
  //   kAlreadyExists       another batch is committed at the expected offset
  //   kResourceExhausted   too much waits; kUnavailable: too many writers, a successor is needed
  void Append(Batch batch, AppendToken token, Instant now) {
    Take(std::move(batch), token, now);
    Settle(now);
  }
  // The same, but it is sent with the next event, so that batches can share a request. REQUIRES:
  // Tick() follows at once after the last of them.
  void Take(Batch batch, AppendToken token, Instant now);

  // --- A seal that goes through the sequencer ---
  //   OK: the servers are sealed, tail and proposal are final, nothing needs repair.
  //   kUnavailable: seal the servers themselves; appends may have become unknown.
  void HandOverTo(std::string proposal, HandOverToken token, Instant now);

  // --- The connections ---
  void Connected(size_t server, Instant now);
  void Welcomed(size_t server, Instant now) { flows_[server].Welcomed(now); }
  void Disconnected(size_t server, Instant now);
  void OnStoreReply(size_t server, RequestId id, const ServerWord& word, Instant now);
  // A reader has begun to wait at that server. REQUIRES: Tick() follows.
  void Prompted(size_t server) { flows_[server].Prompted(); }
  void OnSealReply(size_t server, const ServerWord& word, Instant now);
  // What a server answered to a store of the protocol, on any connection.
  void OnRoutedWord(size_t server, const ServerWord& word, Instant now);

  // Gives back the memory of all batches: they are sent to nobody any more. What it says of them,
  // to retries and to hand-overs, stays right. REQUIRES: kStopped.
  void Release();

  void Tick(Instant now);
  // Whether batches wait that a successor might commit. An in-sync set has its own rule for space.
  bool stalls() const {
    return state_ == State::kRunning && log_.waiting() &&
           (params_.min_in_sync == 0 || !lacks_room());
  }
  // Stops without a drain, whose bound a hung disk would stretch. REQUIRES: stalls().
  void GiveUp(Instant now) {
    GiveUpWaiting(now);
    drain_until_ = now;
    Settle(now);
  }
  // When Tick() has something to do next.
  Instant next_tick() const;

  State state() const { return state_; }
  const Params& params() const { return params_; }
  // A hint for appenders and readers, never mixed into a tail check.
  Offset committed() const { return log_.committed(); }
  Offset assigned() const { return log_.next(); }
  // Bodies in memory.
  size_t bytes() const { return log_.waiting_bytes() + log_.kept_bytes(); }
  size_t cached_bytes() const { return log_.kept_memory(); }
  void DropCache() { log_.DropKept(0); }
  // It stopped for good: the loglet must be sealed by its servers, and why.
  bool seal_wanted() const { return seal_wanted_; }
  const std::string& stop_reason() const { return stop_reason_; }
  // The table of writers is full: the log should move on to a loglet with an empty one.
  bool successor_wanted() const { return successor_wanted_; }
  // The members of an in-sync set that held back a commit until it gave up.
  const std::vector<NodeId>& laggards() const { return laggards_; }
  const ServerFlowCore& flow(size_t server) const { return flows_[server]; }

  void CheckInvariants() const;

 private:
  Status Room(const Batch& batch);
  void Contest(Offset expected, AppendToken token);
  void Repeat(Offset offset, AppendToken token);
  void OnWord(size_t server, const ServerWord& word, Instant now);
  void Answer(AppendToken token, StatusOr<Offset> result);
  // What every event ends with: judges, sends.
  void Settle(Instant now);
  void Commit(Instant now);
  void Pump(Instant now);
  void PumpSeals();
  void BeginDrain(const std::string& why, Instant now);
  void CutUnsent();
  void SettleDrain(Instant now);
  void Stop();
  void AnswerLate();
  void SettleHandOver(Instant now);
  // Enough servers may still acknowledge what is not committed.
  bool hopeful() const;
  size_t sealed_count() const;
  // Nothing can be committed, and it could be if no disk were full. No reason to end: room comes
  // back when somebody makes it, and a successor would lie on the same disks.
  bool lacks_room() const;
  Instant commit_deadline() const;
  void GiveUpWaiting(Instant now);
  // With a protocol; in sequencer_routes.cc.
  Duration ForAllHops(Duration local) const;
  void PumpRoutes(Instant now);
  void WatchStarvation(Instant now);
  void ExplainStall();

  const Params params_;
  const SequencerOptions options_;
  RoundTrip trip_;
  GrowingBound* bound_ = nullptr;
  State state_ = State::kRunning;
  BatchLogCore log_;
  WritersTable writers_;
  std::vector<ServerFlowCore> flows_;  // by server number
  std::vector<bool> sealed_;           // these servers said so, to a store or a seal
  std::vector<bool> seal_sent_;        // on the present connection
  Offset proven_;                      // the highest tail that any server told
  Instant waiting_since_;              // of the last commit, or of the first batch that waits
  Instant drain_until_;
  bool seal_wanted_ = false;
  bool successor_wanted_ = false;
  std::string stop_reason_;
  std::vector<NodeId> laggards_;
  // Appends that came after the end, or were taken back: answered "sealed, not stored", behind all
  // that was assigned before them.
  std::vector<AppendToken> late_;
  // Conditional appends whose offset was given to a batch that is not committed yet.
  std::multimap<Offset, AppendToken> contested_;

  std::vector<HandOverToken> hand_overs_;
  std::string proposal_;       // of the first one who asked
  std::string kept_proposal_;  // what the first server that was sealed keeps
  Instant hand_over_until_;
  bool seals_late_ = false;  // the hand-over was done before the protocol reached every server

  struct Routed {
    Offset end;
    size_t bytes;
  };
  std::vector<Routed> routed_;  // given to the protocol, and not committed
  SendWindow route_window_{options_.flow.window};
  Instant routes_at_ = Instant::Max();
  bool told_starvation_ = false;
  Output output_;
};

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_SEQUENCER_CORE_H_

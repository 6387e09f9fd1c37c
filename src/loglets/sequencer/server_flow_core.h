// The sequencer's flow to one log server: what was sent on this connection, what was acknowledged,
// what comes next. Pure; part of SequencerCore, which is the one to be used.
//
//   kDown -> kHello (one empty request; its answer says where the server stands) -> kOpen
//     ^         |  any refusal or gap: begin again with a hello         |
//     +---------+-------------------------------------------------------+--> kSealed, kLost
//
// Invariants: acked() only grows, and only by the word of an unsealed server; a known tail that is
// sent never lies above what was sent on the flow before it, so that no server skips what is on its
// way; a SendWindow bounds the unanswered requests with batches.
#ifndef VLOG_LOGLETS_SEQUENCER_SERVER_FLOW_CORE_H_
#define VLOG_LOGLETS_SEQUENCER_SERVER_FLOW_CORE_H_

#include <boost/container/flat_map.hpp>
#include <cstdint>
#include <optional>

#include "base/send_window.h"
#include "base/time.h"
#include "loglets/on_nodes/flow_limits.h"
#include "loglets/on_nodes/notice_window.h"
#include "loglets/sequencer/batch_log_core.h"
#include "loglets/sequencer/messages.h"

namespace vlog::loglets::sequencer {

struct FlowOptions {
  size_t window = 4;                             // requests with batches that are unanswered
  size_t window_bytes = on_nodes::kWindowBytes;  // of bodies in them
  size_t request_bytes =
      on_nodes::kRequestBytes;  // of bodies in one of them; a larger batch goes alone
  Duration retry = std::chrono::milliseconds(20);        // before a new hello after a refusal
  Duration full_retry = std::chrono::milliseconds(250);  // the same where the disk is full
  // When idle; then after ever longer pauses, up to the rarest. So a loglet that nobody
  // uses costs nothing, and its sequencer hears in the end that somebody has sealed it.
  Duration heartbeat = std::chrono::milliseconds(10);
  Duration rarest_heartbeat = std::chrono::minutes(10);
};

using RequestId = uint64_t;  // of one request on one flow; the answer names it

class ServerFlowCore {
 public:
  enum class State {
    kDown,   // no connection
    kHello,  // a hello is due or unanswered
    kOpen,
    kSealed,  // this server acknowledges nothing any more
    kLost,    // another disk, or it holds what it should not: not this replica any more
  };

  explicit ServerFlowCore(FlowOptions options) : options_(options), window_(options.window) {}
  void SetDistance(Duration distance, Duration network) {
    distance_ = distance;
    network_ = network;
  }
  // Puts the notices on the grid of all loglets, so that they share a wake-up and a request.
  void AlignNotices(bool aligned) { aligned_ = aligned; }

  // The server can reach this sequencer, so it gets notices only while a reader waits there.
  void TakePrompts() { takes_prompts_ = true; }
  // A reader has begun to wait at the server. Replies that deny it may still arrive.
  void Prompted() { prompted_to_ = next_; }

  // A new connection; answers that come from older ones are not passed on. A lost one.
  void Connected(Instant now);
  void Disconnected();
  // The first connection, to a server that has just welcomed the loglet. It needs no hello.
  void Welcomed(Instant now);

  struct Request {
    RequestId id;
    StoreRequest store;  // without disk and sequencer
  };
  // The next request to send now, if any: a hello, batches, a known tail that somebody waits for,
  // or a heartbeat.
  std::optional<Request> Next(BatchLogCore& log, Instant now);
  // Set when everything up to log.next() was sent: a seal may follow on this connection.
  bool caught_up(const BatchLogCore& log) const {
    return state_ == State::kOpen && next_ == log.next();
  }
  // The answer to a store request. `assigned`: the end of all that the sequencer has assigned; a
  // server that holds more without being sealed is lost.
  void OnReply(RequestId id, const ServerWord& word, Offset assigned, Instant now);
  // What the server said about itself, in any answer.
  void OnWord(const ServerWord& word, Offset assigned);

  // A protocol carries the batches and their acknowledgements, and this flow everything else. A
  // server that stays behind the commits for `lag` is told to skip them.
  void LetRoute(Duration lag) { route_lag_ = lag; }
  // If the disk takes most of the time, a second request would only wait there. The batches of many
  // writers then rather share the next one.
  bool Gathers() const;
  void OnRouted(const std::vector<PlacedBatch>& batches, size_t bytes, Instant now);
  void OnRoutedWord(const ServerWord& word, Offset assigned, Instant now);
  // As acked(), but also by the replies on this flow.
  Offset stored() const { return stored_; }
  bool was_reached() const { return routed_ > Offset(); }  // by the protocol
  // It answers and has room, but had to skip the newest records.
  bool starves() const { return lacks_newest_ && state_ == State::kOpen && !full_; }

  State state() const { return state_; }
  Offset acked() const { return acked_; }
  // It answers, and its disk had no room for the last batches.
  bool full() const { return full_; }
  bool may_acknowledge() const { return state_ != State::kSealed && state_ != State::kLost; }
  // When Next() may have something to send although nothing else happens; never if kMax.
  Instant due() const;

  void CheckInvariants() const;

 private:
  struct InFlight {
    size_t batches;
    size_t bytes;
    Instant sent = {};
  };
  void Restart(Instant at);
  std::optional<Request> NextBatches(BatchLogCore& log, Instant now);
  Request Make(Offset known, Instant now);
  Instant next_beat() const;
  void NoteCrowding(const std::vector<PlacedBatch>& batches, size_t bytes);

  FlowOptions options_;
  bool aligned_ = false;
  SendWindow window_;
  on_nodes::NoticeWindow pushes_;  // of known tails alone
  Duration distance_{0};
  Duration network_{0};
  Duration reply_time_{0};  // of the last request with batches
  bool crowded_ = false;    // that was sent last: it had the small batches of many writers
  Instant opens_at_ = Instant::Max();  // for batches that wait
  State state_ = State::kDown;
  Offset acked_;       // durable on this server
  Offset next_;        // everything below was sent on this connection or need not be sent
  Offset known_sent_;  // on this connection
  boost::container::flat_map<RequestId, InFlight> in_flight_;
  size_t with_batches_ = 0;  // of them
  size_t bytes_ = 0;
  RequestId next_id_ = 1;
  RequestId oldest_of_connection_ = 1;
  bool restart_ = false;  // once nothing is in flight: a hello, at restart_at_
  Instant restart_at_;
  Instant last_sent_;
  Instant last_news_;  // the last request that told anything new
  Offset committed_;
  on_nodes::NoticeRide ride_;
  Instant push_at_ = Instant::Max();
  bool waiters_ = false;  // at the server
  bool takes_prompts_ = false;
  bool unwatched_ = false;  // the server has promised a prompt
  Offset prompted_to_;
  bool full_ = false;
  bool lacks_newest_ = false;
  Offset stored_;
  Offset routed_;                     // acknowledged through the protocol
  std::pair<Offset, Instant> timed_;  // the end of a parcel, and when it was routed
  std::optional<Duration> route_lag_;
  Instant kept_up_at_;  // with the protocol
};

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_SERVER_FLOW_CORE_H_

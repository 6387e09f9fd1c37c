// The bounds of the Paxos kind, in one place.
#ifndef VLOG_LOGLETS_PAXOS_OPTIONS_H_
#define VLOG_LOGLETS_PAXOS_OPTIONS_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/ids.h"
#include "base/protocol_limits.h"
#include "base/round_trip.h"
#include "base/send_window.h"
#include "base/time.h"
#include "consensus/quorum.h"
#include "loglets/electing/rest_core.h"
#include "loglets/on_nodes/flow_limits.h"

namespace vlog::loglets::paxos {

struct PaxosOptions {
  // Liveness; none of these matters for safety.
  Duration heartbeat = std::chrono::milliseconds(30);
  Duration silence_min = std::chrono::milliseconds(150);  // before a ballot is begun; random
  Duration silence_max = std::chrono::milliseconds(300);
  // Between the turns of members whose leader is gone by all signs.
  Duration turn = std::chrono::milliseconds(20);
  Duration announce = std::chrono::milliseconds(2);         // idle for so long: tell what is chosen
  Duration retry = std::chrono::milliseconds(20);           // to one replica after a failed request
  Duration prepare_bound = std::chrono::milliseconds(500);  // of phase 1 without any progress
  // Does not grow with the load, because the members' timers allow only for a leader's delay.
  Duration ask_for_time = std::chrono::milliseconds(60);
  Duration reply_bound = std::chrono::milliseconds(200);  // after which it no longer asks
  Duration patience = std::chrono::milliseconds(1000);    // for the answer to a request
  Duration beat_patience = std::chrono::milliseconds(150);
  Duration forget_silent = std::chrono::seconds(3);  // once sealed: who is silent is left alone
  // A seal waits for members for no longer, and for none that was silent for so long.
  Duration seal_patience = std::chrono::milliseconds(100);
  electing::RestOptions rest;

  // Of the leader's flow to one replica.
  size_t window = 8;  // requests with entries that are unanswered
  size_t window_bytes = on_nodes::kWindowBytes;
  size_t request_bytes = on_nodes::kRequestBytes;  // of bodies in one; a larger command goes alone
  size_t request_entries = 512;
  size_t brief_bytes = 16 << 10;  // of entries in the reply to a brief Prepare

  // Of the leader's memory.
  size_t max_waiting_bytes = 64 << 20;  // proposed and not applied
  size_t max_waiting_commands = 65'536;
  size_t max_queued = 4'096;                  // appends that wait for phase 1
  size_t cache_bytes = on_nodes::kKeptBytes;  // of applied commands, for laggards
  // Beyond: seals itself, so that a successor takes over; this table fits into one message.
  size_t max_writers = 10'000;
  Duration quorum_grace{0};  // a leader waits for a quorum this much longer than silence_max
  Duration distance{0};      // see SendWindow

  PaxosOptions With(const ProtocolLimits& limits) const {
    PaxosOptions out = *this;
    out.heartbeat = limits.Heartbeat(heartbeat);
    out.ask_for_time = limits.Heartbeat(ask_for_time);
    out.silence_min = limits.Timeout(silence_min);
    out.silence_max = limits.Timeout(silence_max);
    out.prepare_bound = limits.Timeout(prepare_bound);
    out.quorum_grace += limits.Resignation(silence_max) - out.silence_max;
    out.window = limits.Window(window);
    out.window_bytes = limits.WindowBytes(window_bytes);
    out.request_bytes = limits.RequestBytes(request_bytes);
    out.brief_bytes = std::min(brief_bytes, limits.RequestBytes(brief_bytes));
    out.cache_bytes = limits.CacheBytes(cache_bytes);
    return out;
  }

  PaxosOptions Stretched(RoundTrip trip) const {
    PaxosOptions out = *this;
    out.distance = DistanceOf(trip);
    out.heartbeat = trip.Needed().Heartbeat(heartbeat);
    out.silence_min = trip.Needed().ElectionMin(silence_min);
    out.silence_max = trip.Needed().ElectionMax(silence_max);
    out.quorum_grace += std::max(trip.ElectionMax(silence_max) - out.silence_max, Duration(0));
    out.turn = trip.Needed().Exchange(turn);
    out.prepare_bound = trip.ElectionMax(prepare_bound);
    out.reply_bound = trip.Needed().Exchange(reply_bound);
    out.patience = trip.Handover(patience);
    out.beat_patience = trip.Nested(beat_patience);
    out.forget_silent = trip.Handover(forget_silent);
    out.seal_patience = trip.Nested(seal_patience);
    return out;
  }
};

// Who takes part. A member that votes is an acceptor; one that serves is proposer and learner, and
// clients may talk to it. All members learn what is chosen.
struct Group {
  struct Member {
    Replica replica;
    bool votes = true;
    bool serves = true;
  };
  std::vector<Member> members;
  uint32_t write_quorum = 0;  // of phase 2
  size_t self = 0;            // its place among the members

  // Phase 2 needs `write` of those who vote, phase 1 and confirmations `read` (Flexible Paxos).
  consensus::Quorums quorums() const {
    size_t voters = 0;
    for (const Member& member : members) voters += member.votes;
    return consensus::Quorums::OfWrite(voters, write_quorum);
  }
};

}  // namespace vlog::loglets::paxos

#endif  // VLOG_LOGLETS_PAXOS_OPTIONS_H_

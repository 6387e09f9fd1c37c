// The timeouts and limits of a Raft replica.
#ifndef VLOG_LOGLETS_RAFT_OPTIONS_H_
#define VLOG_LOGLETS_RAFT_OPTIONS_H_

#include "base/protocol_limits.h"
#include "base/round_trip.h"
#include "base/time.h"
#include "loglets/raft/follower_flow_core.h"

namespace vlog::loglets::raft {

struct RaftOptions {
  FlowOptions flow;
  // Silence after which a follower campaigns; a random value between the two each time.
  Duration election_min = std::chrono::milliseconds(150);
  Duration election_max = std::chrono::milliseconds(300);
  // Between the turns of followers whose leader is gone by all signs.
  Duration election_turn = std::chrono::milliseconds(20);
  // A leader that has not heard of a majority for this long gives up.
  Duration check_quorum = std::chrono::milliseconds(300);
  // A sealed loglet's leader forgets followers that were silent for this long, until they speak.
  Duration silent_after = std::chrono::seconds(3);
  // A seal waits for followers for no longer, and for none that was silent for so long.
  Duration seal_patience = std::chrono::milliseconds(100);
  Duration vote_patience = std::chrono::milliseconds(300);
  Duration append_patience = std::chrono::seconds(1);
  size_t cache_bytes = on_nodes::kKeptBytes;  // of a leader, for followers that are a little behind
  size_t max_undecided_bytes = 64 << 20;      // then appends are refused
  size_t max_load_bytes = on_nodes::kRequestBytes;  // read back at once for one follower
  // A leader that knows so many writers seals the loglet when another one comes: the table of its
  // successor starts empty (protocols 4.2), and this one fits into one message.
  size_t most_writers = 10'000;

  // How long a leader that cannot commit leaves the elections to others.
  Duration longest_aside() const { return election_max * 8; }

  RaftOptions With(const ProtocolLimits& limits) const {
    RaftOptions out = *this;
    out.flow.heartbeat = limits.Heartbeat(flow.heartbeat);
    out.election_min = limits.Timeout(election_min);
    out.election_max = limits.Timeout(election_max);
    out.vote_patience = limits.Timeout(vote_patience);
    out.check_quorum = limits.Resignation(check_quorum);
    out.flow.window = limits.Window(flow.window);
    out.flow.window_bytes = limits.WindowBytes(flow.window_bytes);
    out.flow.request_bytes = limits.RequestBytes(flow.request_bytes);
    out.max_load_bytes = limits.RequestBytes(max_load_bytes);
    out.cache_bytes = limits.CacheBytes(cache_bytes);
    return out;
  }

  RaftOptions Stretched(RoundTrip trip) const {
    RaftOptions out = *this;
    out.flow.distance = DistanceOf(trip);
    out.flow.heartbeat = trip.Needed().Heartbeat(flow.heartbeat);
    out.election_min = trip.Needed().ElectionMin(election_min);
    out.election_max = trip.Needed().ElectionMax(election_max);
    out.election_turn = trip.Needed().Exchange(election_turn);
    out.check_quorum = trip.ElectionMax(check_quorum);
    out.silent_after = trip.Handover(silent_after);
    out.seal_patience = trip.Nested(seal_patience);
    out.vote_patience = trip.Nested(vote_patience);
    out.append_patience = trip.Handover(append_patience);
    return out;
  }
};

}  // namespace vlog::loglets::raft

#endif  // VLOG_LOGLETS_RAFT_OPTIONS_H_

// The failure detector of a process. It has one estimate for each node, and decides what standing
// each node has and how long timeouts are. Pure. Nothing here affects safety.
//
// The model: a node measures its own disk, links and timers, and reports them in its pings. An
// observer adds only what it can see itself, which is silence and the delay of echoes. A node is at
// fault only in comparison with a majority that does better, because a fault that all nodes share
// is load, and replacing a leader adds load. StandingOf() turns the reports into one verdict.
//
// The simpler model is one timeout for each peer that follows its slowest replies. We rejected it
// because a reply says nothing about storing: a full, wiped or starting node answers fastest of
// all, and would shorten the waits for the slow quorum that does the work. Nor can the slowest
// member set all waits, because then a single bad node delays the failover that would remove it.
//
// Invariant: while one other peer is prompt, the time until a node with idle links is suspected
// depends on no third node. The node itself can extend it only after it has replaced a late leader.
#ifndef VLOG_RPC_DETECTOR_H_
#define VLOG_RPC_DETECTOR_H_

#include <map>
#include <span>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/round_trip.h"
#include "rpc/lateness.h"

namespace vlog::rpc {

enum class Verdict : uint8_t;
struct Standing;

// What a node reports about itself in its pings.
struct NodeLoad {
  // These three are 0 up to RoundTrip::kUsualLoad.
  Duration disk{0};              // that a write needs, with its time in the queue
  Duration links{0};             // that bytes wait on its way to a majority
  Duration hung{0};              // for which no write has finished, once that is seconds
  std::vector<NodeId> unusable;  // nodes that it hears, but that take no new connection from it
  Duration lag{0};        // the recurring lateness of its timers, of all its links, or of its disk
  bool writes = false;    // its disk is in use, so the lag covers it
  bool slow = false;      // it has stayed much slower than other nodes
  bool relieves = false;  // it has replaced a late leader, so its own lateness may be overload
  bool full = false;      // its disk rejects records
  // Nodes that it does not hear. Without a majority, those whose disks hang are listed too.
  std::vector<NodeId> unheard;
  bool starting = false;  // it has not joined its cluster yet, and refuses all work at once
  friend bool operator==(const NodeLoad&, const NodeLoad&) = default;
};

// The settings timeouts.suspect_min and timeouts.suspect_max.
struct SuspicionBounds {
  Duration shortest = std::chrono::milliseconds(300);
  Duration longest = std::chrono::seconds(3);
};

class Detector {
 public:
  using Nodes = std::span<const NodeId>;
  // A timeout allows for so many times a delay, because each loss in a row doubles it.
  static constexpr int kTimesDelay = 4;
  // What "much slower" means.
  static constexpr int kTimesSlower = 5;

  class Estimate {
   public:
    Instant heard;                      // Instant(): never
    bool failed = false;                // a connection to it, since then
    Duration interval{0};               // between its pings; 0: it has not said
    std::vector<Duration> round_trips;  // the last few, oldest first
    Instant sampled;                    // when the last one was added
    Duration distance{0};               // their minimum, which ignores pauses and queues
    Duration farthest{0};               // its own longest distance, as it reports
    Lateness delay;                     // of echoed pings, beyond twice the distance
    Duration backlog{0};                // for which bulk data has waited on the link, and moved
    Instant backlog_until;
    std::pair<DiskId, Incarnation> life;
    uint64_t version = 0;  // of `load` in that life; reports overtake each other
    Instant late_until;    // its delay or lag was unusual a moment ago
    // This node has replaced it, and may learn until then that it was late.
    Instant replaced_until;

    Duration BacklogAt(Instant now) const { return now < backlog_until ? backlog : Duration(0); }
    Duration lag() const { return load.lag; }
    // Timeouts follow its report at present.
    bool loaded() const { return load.disk + load.links + load.hung > Duration(0) || load.slow; }
    // The nodes that take no new connection from it.
    Nodes complaints() const { return load.unusable; }

   private:
    friend class Detector;
    NodeLoad load;
  };

  // `self` is 0 in a client. Peers that name no interval are taken to have this one.
  void SetSelf(NodeId self, Duration interval, DiskId disk = DiskId());
  void SetBounds(SuspicionBounds bounds) { bounds_ = bounds; }

  // --- Evidence. The caller bounds the number of nodes. ---
  // A handshake with another life of the node discards its reports and delays.
  void Meet(NodeId node, DiskId disk, Incarnation incarnation);
  void Heard(NodeId node, Instant now);
  void Failed(NodeId node) { nodes_[node].failed = true; }
  void SetInterval(NodeId node, Duration interval) { nodes_[node].interval = interval; }
  // Its pings are no longer timed, so their last delay would hold for ever.
  void ForgetDelay(NodeId node) { nodes_[node].delay = Lateness(); }
  // Times a request that the node answered at once.
  void Sample(NodeId node, Duration round_trip);
  // Times a ping. This covers queues, retransmissions and both event loops.
  void Echoed(NodeId node, Duration round_trip, Instant now);
  void Backlog(NodeId node, Duration waited, Instant now);
  void SetFarthest(NodeId node, Duration round_trip);
  void Reported(NodeId node, Incarnation incarnation, uint64_t version, NodeLoad load, Instant now);
  void Forget(NodeId node);
  const Estimate& Of(NodeId node) const;
  const NodeLoad& own_report() const { return Of(self_).load; }

  // --- Silence and timeouts ---
  // The formula of docs/internals/chain.md.
  Duration SilenceBound(NodeId node, Instant now) const;
  // The part of it that delays add.
  Duration Allowance(NodeId node, Instant now) const;
  // It was heard once, and not within that bound.
  bool IsSilent(NodeId node, Instant now) const;
  bool Hears(NodeId node, Instant now) const;
  // For work that needs `quorum` of `nodes`, and `leader` unless that is 0.
  RoundTrip Among(Nodes nodes, size_t quorum, NodeId leader, Instant now) const;
  // How long bulk data waits on its way to a majority of `nodes`.
  Duration LinkDelay(Nodes nodes, Instant now) const;
  // The longest distance of this process, and of any node.
  Duration longest() const { return longest_; }
  Duration farthest() const { return farthest_; }
  // No node reports a slow or full disk, a slow link or an impairment.
  bool calm() const { return calm_; }

  // --- The standing of nodes, in detector_impaired.cc. `members` includes this node. ---
  // For work among the nodes of `group`, which may be empty. A disk of 0 matches any.
  Standing StandingOf(const Replica& replica, Nodes group, Nodes members, Instant now) const;
  // Completes and adopts this node's report. It is called many times a second, with the lateness
  // of that timer and the age of the unfinished write.
  void Review(NodeLoad own, Duration timer, Duration write, Nodes members, Instant now);
  // A recent write of this node was much slower than those of a node at work.
  bool doubts_disk() const { return doubts_disk_; }
  // This node has taken that one's place in a log.
  void TookOver(NodeId from, Instant now);

 private:
  enum class Part { kDistance, kDisk, kDistanceAndDisk, kBacklog };

  Duration OfQuorum(Part part, Nodes nodes, size_t quorum, Instant now) const;
  Duration UsualSilence(const Estimate& peer) const;
  bool ReportHolds(NodeId node, Instant now) const;
  Verdict ComplaintAbout(NodeId node, Nodes members, Instant now) const;
  Verdict ImpairmentOf(NodeId node, Nodes members, Instant now) const;
  void Summarize();

  NodeId self_;
  DiskId disk_;
  Duration interval_{0};
  SuspicionBounds bounds_;
  std::map<NodeId, Estimate> nodes_;  // this node's delay is that of its timers
  Estimate none_;
  Duration longest_{0};
  Duration farthest_{0};
  bool calm_ = true;
  Instant delays_until_;  // afterwards no estimate has a delay or a backlog

  Lateness writes_;
  bool doubts_disk_ = false;
  Instant reviewed_;
  Duration slow_for_{0};  // rises while this node is much slower than others, and falls otherwise
  NodeId relieved_;       // whose place it took; 0 once the slowness is known to have followed
  Instant relief_until_;
};

}  // namespace vlog::rpc

#endif  // VLOG_RPC_DETECTOR_H_

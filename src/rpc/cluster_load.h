// A compatibility header for programs written against 0.1.5. VirtualLog uses rpc/detector.h.
#ifndef VLOG_RPC_CLUSTER_LOAD_H_
#define VLOG_RPC_CLUSTER_LOAD_H_

#include <functional>
#include <map>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "rpc/congestion.h"
#include "rpc/detector.h"

namespace vlog::rpc {

struct Congestion {
  Instant busy_until;
  Stall stall;
};

struct Bursts {
  BurstOnset of_connections;
  BurstOnset of_frames;
  Instant probe_until;
  std::function<void()> warn;  // starts the probes to each node; may be null
};

class ClusterLoad {
 public:
  struct Entry {
    NodeLoad load;
    std::pair<DiskId, Incarnation> life;
    uint64_t version = 0;  // of `load` in that life; reports overtake each other
    Duration link{0};      // the recent peak of the lag
    Instant link_until;
  };

  // Of this process, which is `node`.
  void SetOwn(NodeId node, NodeLoad load);
  // A handshake with another life of the node discards its reports.
  void Meet(NodeId node, DiskId disk, Incarnation incarnation);
  void Reported(NodeId node, Incarnation incarnation, uint64_t version, NodeLoad load);
  // Bytes that move to or from the node have waited for `lag`.
  void SampleLink(NodeId node, Duration lag, Instant now);
  // The same for a client. Only a lag that two clients share can be this node's.
  void SampleClient(uint64_t client, Duration lag, Instant now);
  Duration ClientLag(Instant now) const { return clients_.At(now); }
  void Forget(NodeId node);

  const Entry& Of(NodeId node) const;
  // What this process has measured, which it reports in its pings, and what nodes have reported.
  Congestion& measured() { return measured_; }
  Congestion& told() { return told_; }
  Bursts& bursts() { return bursts_; }
  bool busy(Instant now) const { return now < std::max(measured_.busy_until, told_.busy_until); }
  Duration stall(Instant now) const {
    return std::max(measured_.stall.At(now), told_.stall.At(now));
  }
  // Nothing is slow or impaired.
  bool calm(Instant now) const { return !reported_ && now >= links_until_; }

 private:
  void Review();

  std::map<NodeId, Entry> nodes_;
  Entry none_;
  bool reported_ = false;
  Instant links_until_;
  Congestion measured_;
  Congestion told_;
  Bursts bursts_;
  Stall clients_;
  std::pair<uint64_t, Instant> lagging_client_;
};

}  // namespace vlog::rpc

#endif  // VLOG_RPC_CLUSTER_LOAD_H_

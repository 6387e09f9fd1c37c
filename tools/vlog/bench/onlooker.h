// Notes what happens in a run beside its plan: segments, elections, and the failures of the
// benchmark's nodes.
#ifndef VLOG_TOOLS_VLOG_BENCH_ONLOOKER_H_
#define VLOG_TOOLS_VLOG_BENCH_ONLOOKER_H_

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "vlog/bench/director.h"

namespace vlog::cli::bench {

// Thread rule: the shell's loop, on the main thread. All that it is given outlives it.
class Onlooker {
 public:
  static constexpr Duration kLeaderTick = std::chrono::milliseconds(25);

  Onlooker(virtuallog::SharedLog& log, Director& director, const Meter& meter)
      : log_(log), director_(director), meter_(meter) {}

  // Call it at the start, at the end, after each change of the chain, and at short intervals.
  void Look();
  // Call it after each tick. If the last segment elects its leader, it asks the replicas who that
  // is: four times a second, and each time while none is known.
  Task<void> LookAtLeader(async::TaskGroup& calls);
  // The run ends its faults now, so later segments and elections are none of its events.
  void BeginHealing() { healing_ = true; }

  // All that it has seen, including those that the chain has dropped since.
  [[nodiscard]] const std::vector<ChainSegment>& segments() const { return segments_; }
  // Without the segments of swaps that the director has seen succeed. A definite error has a status
  // that is not OK.
  [[nodiscard]] std::vector<DoneEvent> Events() const;

 private:
  void LookAtChain();
  [[nodiscard]] trace::RunEvent::Source SourceOf(const virtuallog::Proposal& made) const;
  void MeasureStalls();
  void LookAtNodes(local_cluster::LocalCluster& nodes);
  void Note(const char* kind, NodeId node, std::string what, Status status = Status());

  virtuallog::SharedLog& log_;
  Director& director_;
  const Meter& meter_;
  const Means& means_ = director_.means();
  std::vector<ChainSegment> segments_;
  std::vector<DoneEvent> events_;
  // The events of segments that have no acknowledged record yet, with their bases.
  std::vector<std::pair<size_t, Lsn>> unmeasured_;
  NodeId leader_;              // of the last segment, as it was last observed
  Instant leader_seen_until_;  // when it has to be asked again
  Incarnation leader_life_;    // in which it leads; 0: it has been seen not to
  bool healing_ = false;
  std::map<NodeId, int> exits_;
  std::set<std::pair<NodeId, bool>> logged_;  // a node, and whether it was an error or a stall
};

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_ONLOOKER_H_

// Which disk and which life the nodes are that a loglet may live on: all are asked at once.
#ifndef VLOG_LOGLETS_ON_NODES_CENSUS_H_
#define VLOG_LOGLETS_ON_NODES_CENSUS_H_

#include <functional>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "env/env.h"
#include "loglets/on_nodes/wire.h"
#include "rpc/peers.h"

namespace vlog::loglets::on_nodes {

using Enough = std::function<bool(const Census& census)>;

struct CensusRequest {
  rpc::Method method = 0;  // of the kind; names no loglet and gets a NodeAnswer
  std::vector<NodeId> nodes;
  Duration patience{0};  // with those that are silent
  // Once those who have answered are enough, the others have this long. Null: all are waited for,
  // also those that a majority reports as silent.
  Enough enough = {};
  Duration stragglers{0};
  // Stretches `stragglers`; none: that of all nodes.
  std::optional<RoundTrip> trip;
  bool takes_isolated = false;  // otherwise a node that hears no majority counts as unreachable
};

struct CensusResult {
  Census nodes;
  std::string refusals;   // "; node 3: ..." for each that refused, for people
  std::set<NodeId> late;  // their calls were still in flight
};

// Env and peers outlive it.
Task<StatusOr<CensusResult>> TakeCensus(env::Env& env, rpc::Peers& peers, CensusRequest request);

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_CENSUS_H_

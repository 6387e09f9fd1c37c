// How many bytes of records a leader has on their way to a replica, and keeps for it. All loglet
// types share these limits, so that a comparison measures their protocols.
#ifndef VLOG_LOGLETS_ON_NODES_FLOW_LIMITS_H_
#define VLOG_LOGLETS_ON_NODES_FLOW_LIMITS_H_

#include <cstddef>

namespace vlog::loglets::on_nodes {

// In one request; a larger batch goes alone.
inline constexpr size_t kRequestBytes = size_t{1} << 20;
// In the unanswered requests to one replica.
inline constexpr size_t kWindowBytes = size_t{4} << 20;
// In memory for replicas that are a little behind. They count against the node's CacheBudget.
inline constexpr size_t kKeptBytes = 2 * kWindowBytes;

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_FLOW_LIMITS_H_

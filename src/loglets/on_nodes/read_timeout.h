// The timeout for the reads of one loglet. It is short, so that another replica is asked soon, but
// it grows while nodes that are up miss it. Otherwise a slow disk would never deliver a record.
#ifndef VLOG_LOGLETS_ON_NODES_READ_TIMEOUT_H_
#define VLOG_LOGLETS_ON_NODES_READ_TIMEOUT_H_

#include <algorithm>

#include "rpc/peers.h"

namespace vlog::loglets::on_nodes {

class ReadTimeout {
 public:
  [[nodiscard]] Duration AtLeast(Duration usual) const { return std::max(usual, raised_); }
  void Note(bool answered, rpc::Peers& peers, NodeId node, Instant began, Instant now) {
    const Duration took = now - began;
    const bool node_is_up =
        node == peers.identity().node || peers.health().Of(node).last_heard > began;
    if (answered) raised_ = std::min(raised_, 2 * took);
    if (!answered && node_is_up) raised_ = std::clamp(2 * took, raised_, kLongest);
  }

 private:
  static constexpr Duration kLongest = std::chrono::seconds(16);

  Duration raised_{0};
};

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_READ_TIMEOUT_H_

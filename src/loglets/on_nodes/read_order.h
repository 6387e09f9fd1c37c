// The order in which a client asks the replicas of a loglet for records.
#ifndef VLOG_LOGLETS_ON_NODES_READ_ORDER_H_
#define VLOG_LOGLETS_ON_NODES_READ_ORDER_H_

#include <algorithm>
#include <cstddef>
#include <vector>

#include "rpc/peers.h"

namespace vlog::loglets::on_nodes {

// The numbers below `count` in turn from `first`. Those whose node this process does not hear come
// last, because a frozen node costs a whole timeout, whether or not its connection still stands.
template <typename NodeOf>
std::vector<size_t> ReadOrder(const rpc::Peers& peers, size_t count, size_t first, NodeOf node_of) {
  std::vector<size_t> order(count);
  for (size_t i = 0; i < count; ++i) order[i] = (first + i) % count;
  std::ranges::stable_partition(order, [&](size_t each) { return peers.Hears(node_of(each)); });
  return order;
}

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_READ_ORDER_H_

// The requests of one loglet that have no answer yet, by a number that only grows. Pure.
#ifndef VLOG_LOGLETS_ON_NODES_OPEN_REQUESTS_H_
#define VLOG_LOGLETS_ON_NODES_OPEN_REQUESTS_H_

#include <boost/container/devector.hpp>
#include <boost/container/flat_map.hpp>
#include <cstdint>
#include <functional>
#include <utility>

namespace vlog::loglets::on_nodes {

// They lie in one array, and are nearly always answered in order, so a request needs no allocation.
// Adding or taking one invalidates the references to all others.
template <typename Request>
using OpenRequests =
    boost::container::flat_map<uint64_t, Request, std::less<>,
                               boost::container::devector<std::pair<uint64_t, Request>>>;

// Removes a request. A loglet that has become idle keeps room only for a few.
template <typename Request>
Request TakeRequest(OpenRequests<Request>* open, typename OpenRequests<Request>::iterator it) {
  constexpr size_t kKept = 4;
  Request request = std::move(it->second);
  open->erase(it);
  if (open->empty() && open->capacity() > kKept) *open = OpenRequests<Request>();
  return request;
}

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_OPEN_REQUESTS_H_

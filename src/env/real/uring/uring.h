// A WriteRing on io_uring. A library of its own, so that the embedded log needs no liburing.
#ifndef VLOG_ENV_REAL_URING_URING_H_
#define VLOG_ENV_REAL_URING_URING_H_

#include <boost/asio/any_io_executor.hpp>
#include <functional>
#include <memory>

#include "base/status.h"
#include "env/real/write_ring.h"

namespace vlog::env {

// kUnavailable: the kernel or a sandbox refuses io_uring, or this build has no liburing.
// `failed` is called if a submission fails, after which the ring takes no more writes.
StatusOr<std::unique_ptr<WriteRing>> NewUring(const boost::asio::any_io_executor& executor,
                                              std::function<void(const Status&)> failed = nullptr);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_URING_URING_H_

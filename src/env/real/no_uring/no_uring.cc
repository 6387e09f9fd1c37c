// For builds without liburing.
#include "env/real/uring/uring.h"

namespace vlog::env {

StatusOr<std::unique_ptr<WriteRing>> NewUring(const boost::asio::any_io_executor& /*executor*/,
                                              std::function<void(const Status&)> /*failed*/) {
  return absl::UnavailableError("this program was built without liburing");
}

}  // namespace vlog::env

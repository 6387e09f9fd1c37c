// Writes that the kernel carries out while the calling thread goes on.
#ifndef VLOG_ENV_REAL_WRITE_RING_H_
#define VLOG_ENV_REAL_WRITE_RING_H_

#include <cstdint>
#include <string_view>

#include "absl/functional/any_invocable.h"

namespace vlog::env {

// Thread rule: the executor that it was made for. The destructor waits for the writes in flight,
// and does not report them.
class WriteRing {
 public:
  // Gets the number of bytes written, or a negative errno.
  using Done = absl::AnyInvocable<void(int64_t)>;

  virtual ~WriteRing() = default;
  // `done` runs later, as a handler of the executor; it keeps `fd` and `data` alive. False: nothing
  // was started, and `done` never runs.
  virtual bool Write(int fd, std::string_view data, uint64_t offset, Done done) = 0;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_WRITE_RING_H_

// A client's end of one connection to a server of somebody else, as bytes: what arrives goes in,
// what is to be sent comes out. Pure.
#ifndef VLOG_TOOLS_VLOG_BENCH_BESIDE_DIALOG_H_
#define VLOG_TOOLS_VLOG_BENCH_BESIDE_DIALOG_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace vlog::cli::bench::beside {

// What became of a record: OK once the server says that it is stored.
struct Answer {
  uint64_t record;  // by the order of Write(), from 0
  Status status;
};

class Dialog {
 public:
  virtual ~Dialog() = default;

  // A record to be stored.
  virtual void Write(std::string_view record) = 0;
  // If Peer::watches(): one more watch of all records. `seen` first gets an empty one, once the
  // server has confirmed the watch.
  using Seen = std::function<void(std::string_view record)>;
  virtual void Watch(const Seen& /*seen*/) {}
  // Takes whole messages off the front of `bytes` and returns how many bytes they had. What is left
  // is the beginning of a message, and is given again when more has come. Adds to `answers`, in any
  // order. An error is final: nothing more is to be expected of this connection.
  virtual StatusOr<size_t> Receive(std::string_view bytes, std::vector<Answer>* answers) = 0;
  // What is to be sent now, if anything: to be asked after each call of the others, and at first.
  virtual std::string TakeOutput() = 0;
};

// Few records are kept, so that no server's memory grows: each key is written again and again.
std::string KeyOf(uint64_t record);

}  // namespace vlog::cli::bench::beside

#endif  // VLOG_TOOLS_VLOG_BENCH_BESIDE_DIALOG_H_

// Carries the bytes of a TCP connection whose two ends are in this process, from thread to thread.
//
// The connection is made, authenticated and ended over TCP as any other, so each end has the same
// identity and permissions. Once both ends have found the pipe, each goes on writing there.
#ifndef VLOG_ENV_REAL_MEMORY_PIPE_H_
#define VLOG_ENV_REAL_MEMORY_PIPE_H_

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "base/bytes.h"
#include "env/real/receive_buffer.h"

namespace vlog::env {

// Where the ends meet. The networks that share one may be on different threads.
class MemoryPipes {
 private:
  friend class PipeEnd;
  struct Pipe;
  using Key = std::pair<std::string, std::string>;  // an end's own address, and its peer's

  std::mutex mutex_;
  std::map<Key, std::shared_ptr<Pipe>> waiting_;
};

// Thread rule: that of its connection.
class PipeEnd {
 public:
  // `wake` is called on the other end's thread when there is more to read, or room to write.
  PipeEnd(std::shared_ptr<MemoryPipes> pipes, std::string local, std::string remote,
          std::function<void()> wake);
  PipeEnd(const PipeEnd&) = delete;
  PipeEnd& operator=(const PipeEnd&) = delete;
  ~PipeEnd();

  bool joined() const;
  // Takes from the front of `queue` what has room, or `all` of it, and returns its bytes. They
  // follow the `sent` bytes that went over TCP.
  size_t Write(std::deque<Bytes>* queue, uint64_t sent, bool all);
  // Adds to `buffer` until it has `wanted` bytes or more, and returns how many it added: none
  // before all bytes from TCP are `received`.
  size_t Read(ReceiveBuffer* buffer, size_t wanted, uint64_t received);
  // No more wake-ups. What has arrived can still be read.
  void Detach();

 private:
  const std::shared_ptr<MemoryPipes> pipes_;
  const MemoryPipes::Key key_;
  std::shared_ptr<MemoryPipes::Pipe> pipe_;
  size_t side_ = 0;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_MEMORY_PIPE_H_

#include "env/real/line_writer.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <string>
#include <thread>
#include <utility>
#include "env/real/quiet_thread.h"

namespace vlog::env {
namespace {

// False: an error; a part of the line may be out.
bool WriteWhole(int descriptor, std::string_view line) {
  while (!line.empty()) {
    ssize_t written = ::write(descriptor, line.data(), line.size());
    if (written >= 0) {
      line.remove_prefix(static_cast<size_t>(written));
    } else if (errno == EAGAIN) {  // somebody who shares it made it non-blocking
      pollfd writable{descriptor, POLLOUT, 0};
      ::poll(&writable, 1, -1);
    } else if (errno != EINTR) {
      return false;
    }
  }
  return true;
}

}  // namespace

struct LineWriter::Queue {
  explicit Queue(int number, size_t most) : descriptor(number), max_bytes(most) {}
  ~Queue() {
    if (descriptor >= 0) ::close(descriptor);
  }

  void Run() {
    std::unique_lock lock(mutex);
    for (;;) {
      changed.wait(lock, [this] { return closing || !lines.empty(); });
      if (lines.empty()) return;
      // It stays in the queue, and counts, until it is written.
      const std::string& line = lines.front();
      lock.unlock();
      bool written = take ? take(line) : WriteWhole(descriptor, line);
      lock.lock();
      if (!written) ++lost;
      bytes -= line.size();
      lines.pop_front();
      if (lines.empty()) changed.notify_all();
    }
  }

  const int descriptor;
  const size_t max_bytes;
  std::function<bool(std::string_view)> take;
  std::mutex mutex;
  std::condition_variable changed;
  std::deque<std::string> lines;
  size_t bytes = 0;  // of `lines`
  uint64_t lost = 0;
  bool closing = false;
};

LineWriter::LineWriter(int descriptor, size_t max_waiting_bytes)
    : queue_(std::make_shared<Queue>(::fcntl(descriptor, F_DUPFD_CLOEXEC, STDERR_FILENO + 1),
                                     max_waiting_bytes)) {
  // SIGPIPE is blocked there, so a broken pipe is an error of write().
  StartQuietThread("vlog-log", [queue = queue_] { queue->Run(); }).detach();
}

LineWriter::LineWriter(std::function<bool(std::string_view)> take) : LineWriter(-1) {
  std::lock_guard lock(queue_->mutex);
  queue_->take = std::move(take);
}

LineWriter::~LineWriter() {
  Drain(kLinger);
  std::lock_guard lock(queue_->mutex);
  queue_->closing = true;
  queue_->changed.notify_all();
}

void LineWriter::Write(std::string_view line) {
  std::lock_guard lock(queue_->mutex);
  if (queue_->bytes + line.size() > queue_->max_bytes) {
    ++queue_->lost;
    return;
  }
  queue_->bytes += line.size();
  queue_->lines.emplace_back(line);
  queue_->changed.notify_all();
}

uint64_t LineWriter::TakeLost() {
  std::lock_guard lock(queue_->mutex);
  bool room = queue_->bytes <= queue_->max_bytes / 2;
  return room ? std::exchange(queue_->lost, 0) : 0;
}

void LineWriter::Drain(Duration at_most) {
  std::unique_lock lock(queue_->mutex);
  queue_->changed.wait_for(lock, at_most, [this] { return queue_->lines.empty(); });
}

}  // namespace vlog::env

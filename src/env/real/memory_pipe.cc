#include "env/real/memory_pipe.h"

#include <array>
#include <atomic>

namespace vlog::env {
namespace {

constexpr size_t kPipeBytes = size_t{1} << 20;  // in each direction, and one piece more

}  // namespace

struct MemoryPipes::Pipe {
  struct Inbox {
    std::deque<Bytes> pieces;
    size_t bytes = 0;
    uint64_t after = 0;  // bytes over TCP
    std::function<void()> wake;
  };

  std::atomic<bool> joined = false;
  std::mutex mutex;   // of the pieces
  std::mutex waking;  // apart, so that a thread that is woken does not wait for its waker
  std::array<Inbox, 2> inboxes;

  void Wake(size_t side) {
    std::lock_guard lock(waking);
    if (inboxes.at(side).wake) inboxes.at(side).wake();
  }
};

PipeEnd::PipeEnd(std::shared_ptr<MemoryPipes> pipes, std::string local, std::string remote,
                 std::function<void()> wake)
    : pipes_(std::move(pipes)), key_(std::move(local), std::move(remote)) {
  std::lock_guard lock(pipes_->mutex_);
  if (auto other = pipes_->waiting_.extract({key_.second, key_.first})) {
    pipe_ = std::move(other.mapped());
    side_ = 1;
  } else {
    pipes_->waiting_[key_] = pipe_ = std::make_shared<MemoryPipes::Pipe>();
  }
  pipe_->inboxes.at(side_).wake = std::move(wake);
  pipe_->joined = side_ == 1;
}

PipeEnd::~PipeEnd() { Detach(); }

void PipeEnd::Detach() {
  std::scoped_lock lock(pipes_->mutex_, pipe_->waking);
  pipe_->inboxes.at(side_).wake = nullptr;
  if (auto own = pipes_->waiting_.find(key_); own != pipes_->waiting_.end() && own->second == pipe_)
    pipes_->waiting_.erase(own);
}

bool PipeEnd::joined() const { return pipe_->joined; }

size_t PipeEnd::Write(std::deque<Bytes>* queue, uint64_t sent, bool all) {
  std::unique_lock lock(pipe_->mutex);
  auto& inbox = pipe_->inboxes.at(1 - side_);
  const size_t before = inbox.bytes;
  inbox.after = sent;
  for (; !queue->empty() && (all || inbox.bytes < kPipeBytes); queue->pop_front())
    inbox.bytes += inbox.pieces.emplace_back(std::move(queue->front())).size();
  const size_t written = inbox.bytes - before;
  lock.unlock();
  if (before == 0 && written > 0) pipe_->Wake(1 - side_);
  return written;
}

size_t PipeEnd::Read(ReceiveBuffer* buffer, size_t wanted, uint64_t received) {
  std::unique_lock lock(pipe_->mutex);
  auto& inbox = pipe_->inboxes.at(side_);
  const size_t before = inbox.bytes;
  if (before == 0 || received < inbox.after) return 0;
  buffer->MakeRoom(wanted);
  while (!inbox.pieces.empty() && buffer->room_size() > 0) {
    Bytes& piece = inbox.pieces.front();
    const size_t copied = piece.view().copy(buffer->room(), buffer->room_size());
    buffer->Received(copied);
    inbox.bytes -= copied;
    if (copied == piece.size()) {
      inbox.pieces.pop_front();
    } else {
      piece = piece.Slice(copied, piece.size() - copied);
    }
  }
  const size_t left = inbox.bytes;
  lock.unlock();
  if (before >= kPipeBytes && left < kPipeBytes) pipe_->Wake(1 - side_);
  return before - left;
}

}  // namespace vlog::env

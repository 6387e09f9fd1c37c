#include "env/real/completion.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cstdint>

namespace vlog::env {

CompletionQueue::CompletionQueue() : fd_(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) {}

CompletionQueue::~CompletionQueue() {
  if (fd_ >= 0) ::close(fd_);
}

void CompletionQueue::Push(uint64_t tag) {
  std::lock_guard lock(mutex_);
  if (tags_.empty()) ::eventfd_write(fd_, 1);
  tags_.push_back(tag);
}

size_t CompletionQueue::Take(std::span<uint64_t> tags) {
  std::lock_guard lock(mutex_);
  size_t count = 0;
  for (; count < tags.size() && !tags_.empty(); tags_.pop_front()) tags[count++] = tags_.front();
  eventfd_t signals = 0;
  if (tags_.empty()) ::eventfd_read(fd_, &signals);
  return count;
}

void Completion::Complete() {
  std::lock_guard lock(mutex_);
  complete_ = true;
  changed_.notify_all();
  Signal();
}

bool Completion::Wait(Duration wait) {
  std::unique_lock lock(mutex_);
  auto complete = [this] { return complete_; };
  if (wait == Duration::max()) changed_.wait(lock, complete);
  return complete_ || (wait > Duration(0) && changed_.wait_for(lock, wait, complete));
}

void Completion::Notify(int fd) {
  std::lock_guard lock(mutex_);
  fd_ = fd;
  if (complete_) Signal();
}

void Completion::Notify(const std::shared_ptr<CompletionQueue>& queue, uint64_t tag) {
  std::lock_guard lock(mutex_);
  if (complete_) return queue->Push(tag);
  std::erase_if(queues_, [&](const auto& each) {
    return each.first.expired() || each.first.lock() == queue;
  });
  queues_.emplace_back(queue, tag);
}

void Completion::Signal() {
  for (const auto& [weak, tag] : queues_) {
    if (std::shared_ptr<CompletionQueue> queue = weak.lock()) queue->Push(tag);
  }
  queues_.clear();
  uint64_t one = 1;
  // A full pipe wakes its reader all the same.
  if (fd_ >= 0) [[maybe_unused]]
    ssize_t written = ::write(fd_, &one, sizeof one);
}

}  // namespace vlog::env

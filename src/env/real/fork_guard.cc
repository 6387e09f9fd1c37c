#include "env/real/fork_guard.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>

namespace vlog::env {
namespace {

using Inode = std::pair<dev_t, ino_t>;

std::optional<Inode> InodeOf(int fd) {
  struct stat facts {};
  if (::fstat(fd, &facts) != 0) return std::nullopt;
  return Inode(facts.st_dev, facts.st_ino);
}

// Asio closes sockets without notice, so an entry counts only while its number still has that
// inode.
struct HiddenDescriptors {
  std::mutex mutex;
  std::map<int, Inode> inodes;
  uint64_t forks = 0;
};

HiddenDescriptors& Hidden();

void BeforeFork() {
  Hidden().mutex.lock();
  ++Hidden().forks;
}

void AfterFork() { Hidden().mutex.unlock(); }

// The numbers stay taken, because the child's copies of their owners may still close them.
void InForkedChild() {
  const int null = ::open("/dev/null", O_RDWR | O_CLOEXEC);
  for (const auto& [fd, inode] : Hidden().inodes) {
    if (InodeOf(fd) == inode && ::dup3(null, fd, O_CLOEXEC) < 0) ::close(fd);
  }
  if (null >= 0) ::close(null);
  AfterFork();
}

HiddenDescriptors& Hidden() {
  static auto* hidden = [] {
    ::pthread_atfork(BeforeFork, AfterFork, InForkedChild);
    return new HiddenDescriptors();
  }();
  return *hidden;
}

uint64_t CountForks() {
  std::lock_guard lock(Hidden().mutex);
  return Hidden().forks;
}

}  // namespace

void HideFromChildren(int fd) {
  std::optional<Inode> inode = InodeOf(fd);
  std::lock_guard lock(Hidden().mutex);
  if (inode) Hidden().inodes[fd] = *inode;
}

void StopHiding(int fd) {
  std::lock_guard lock(Hidden().mutex);
  Hidden().inodes.erase(fd);
}

int OpenHiddenFromChildren(const std::function<int()>& open) {
  for (;;) {
    const uint64_t forks = CountForks();
    const int fd = open();
    if (fd < 0) return fd;
    HideFromChildren(fd);
    if (CountForks() == forks) return fd;
    StopHiding(fd);
    ::close(fd);
  }
}

}  // namespace vlog::env

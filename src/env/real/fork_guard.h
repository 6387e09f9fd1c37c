// Keeps the library's locks and sockets out of forked children, which would otherwise hold a
// directory or a port after their parent has closed it or died.
#ifndef VLOG_ENV_REAL_FORK_GUARD_H_
#define VLOG_ENV_REAL_FORK_GUARD_H_

#include <pthread.h>

#include <atomic>
#include <functional>

namespace vlog::env {

// In every later child, `fd` refers to /dev/null instead.  From any thread.
void HideFromChildren(int fd);
// The same for the result of `open`, which is repeated if another thread forks meanwhile.
int OpenHiddenFromChildren(const std::function<int()>& open);

// Before a file is closed, because file systems reuse inodes. Sockets need no such call.
void StopHiding(int fd);

// Whether this process, or an ancestor, was forked while a library was in use. Only the forks after
// the first call count. The parent calls `kInUse`, because a lock may stay held in the child. The
// child also calls `kHasBegun`, which takes no lock, for a use that has begun after that answer.
template <bool (*kInUse)(), bool (*kHasBegun)()>
bool WasForkedWhile() {
  static std::atomic<bool> inherited = false;
  static std::atomic<bool> at_fork = false;
  [[maybe_unused]] static const int kWatching = ::pthread_atfork(
      [] { at_fork = inherited || kInUse(); }, nullptr, [] { inherited = at_fork || kHasBegun(); });
  return inherited;
}

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_FORK_GUARD_H_

// Keeps the library's locks and sockets out of forked children, which would otherwise hold a
// directory or a port after their parent has closed it or died.
#ifndef VLOG_ENV_REAL_FORK_GUARD_H_
#define VLOG_ENV_REAL_FORK_GUARD_H_

#include <functional>

namespace vlog::env {

// In every later child, `fd` refers to /dev/null instead.  From any thread.
void HideFromChildren(int fd);
// The same for the result of `open`, which is repeated if another thread forks meanwhile.
int OpenHiddenFromChildren(const std::function<int()>& open);

// Before a file is closed, because file systems reuse inodes. Sockets need no such call.
void StopHiding(int fd);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_FORK_GUARD_H_

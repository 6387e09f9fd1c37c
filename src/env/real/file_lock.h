// Looks at the lock of Disk::Lock() without creating or writing its file.
#ifndef VLOG_ENV_REAL_FILE_LOCK_H_
#define VLOG_ENV_REAL_FILE_LOCK_H_

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>
#include <cerrno>
#include <string>

namespace vlog::env {

inline bool IsLocked(const std::string& path) {
  int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return false;
  bool held = ::flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  ::close(fd);
  return held;
}

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_FILE_LOCK_H_

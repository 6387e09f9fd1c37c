// Looks at the lock of Disk::Lock() without creating or writing its file.
#ifndef VLOG_ENV_REAL_FILE_LOCK_H_
#define VLOG_ENV_REAL_FILE_LOCK_H_

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>
#include <cerrno>
#include <string>

namespace vlog::env {

// The holder of a lock also marks the directory, because the file can be removed. A directory takes
// only shared record locks, so each holder sets one and looks for another. Unlike flock(), they do
// not conflict with the flock command or with systemd-tmpfiles.
inline void MarkDirectory(int fd, int type) {
  struct flock mark {};
  mark.l_type = static_cast<decltype(mark.l_type)>(type);
  ::fcntl(fd, F_OFD_SETLK, &mark);
}

inline bool IsMarkedByOther(int fd) {
  struct flock mark {};
  mark.l_type = F_WRLCK;
  return ::fcntl(fd, F_OFD_GETLK, &mark) == 0 && mark.l_type != F_UNLCK;
}

inline bool IsDirectoryLocked(const std::string& path) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return false;
  const bool held = IsMarkedByOther(fd);
  ::close(fd);
  return held;
}

inline bool IsLocked(const std::string& path) {
  int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return false;
  bool held = ::flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
  ::close(fd);
  return held;
}

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_FILE_LOCK_H_

// What the real disk asks of the operating system. These calls block: they belong on a DiskThread.
#ifndef VLOG_ENV_REAL_POSIX_FILES_H_
#define VLOG_ENV_REAL_POSIX_FILES_H_

#include <unistd.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <utility>
#include "env/disk.h"

namespace vlog::env {

// An open file; closed by the destructor. -1: none.
class Descriptor {
 public:
  explicit Descriptor(int fd) : fd_(fd) {}
  Descriptor(const Descriptor&) = delete;
  Descriptor& operator=(const Descriptor&) = delete;
  ~Descriptor() {
    if (fd_ >= 0) ::close(fd_);
  }
  int get() const { return fd_; }

 private:
  int fd_;
};

// The status of an errno, with the codes that env/disk.h promises. `what` names call and file.
Status ErrnoStatus(int error, const std::string& what);

// `root` is the folder of the Disk: what is made in it belongs to the folder's owner.
StatusOr<int> OpenFile(const std::string& root, const std::string& path, OpenMode mode);
// Device and inode.
using FileId = std::pair<uint64_t, uint64_t>;
struct FileFacts {
  FileId id;
  uint64_t size = 0;
  uint64_t links = 0;
};
StatusOr<FileFacts> FactsOf(int fd, const std::string& name);
Status WriteAll(int fd, uint64_t offset, const BytesList& data, const std::string& name);
Status SyncFd(int fd, const std::string& name);
// Up to `length` bytes; fewer only at the end of the file.
StatusOr<Bytes> ReadAll(int fd, uint64_t offset, size_t length, const std::string& name);
// The same without blocking: all `length` bytes, or none if any of them is not in the page cache,
// or lies beyond the end of the file.
std::optional<Bytes> ReadCached(int fd, uint64_t offset, size_t length);

// False: it was there. A new one is durable once the folder around it is synced.
StatusOr<bool> MakeFolder(const std::string& root, const std::string& path);
std::string FolderOf(const std::string& path);
// `path` from the current directory; unchanged if that directory no longer exists.
std::string AbsolutePath(const std::string& path);

// As SyncDirectory(), List(), FreeBytes() and Lock() of a Disk.
Status SyncFolder(const std::string& path);
StatusOr<std::vector<std::string>> ListFolder(const std::string& path);
StatusOr<uint64_t> FreeBytes(const std::string& path);
StatusOr<std::unique_ptr<DiskLock>> LockFile(const std::string& root, const std::string& path);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_POSIX_FILES_H_

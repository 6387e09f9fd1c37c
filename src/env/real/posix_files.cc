#include "env/real/posix_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <sys/vfs.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "env/real/descriptor_reserve.h"
#include "env/real/file_lock.h"
#include "env/real/fork_guard.h"

namespace vlog::env {

Status ErrnoStatus(int error, const std::string& what) {
  std::string message = what + ": " + std::strerror(error);
  switch (error) {
    case ENOENT:
      return absl::NotFoundError(message);
    case EEXIST:
      return absl::AlreadyExistsError(message);
    case ENOSPC:
    case EDQUOT:
    case EFBIG:
      return absl::ResourceExhaustedError(message);
    case EIO:
    case EUCLEAN:  // ext4 and XFS report corrupt metadata with these two
    case EBADMSG:
      return absl::DataLossError(message);
    case EMFILE:
    case ENFILE:
      return LacksDescriptor(absl::UnavailableError(message));
    default:
      return absl::UnavailableError(message);
  }
}

StatusOr<FileFacts> FactsOf(int fd, const std::string& name) {
  struct stat info {};
  if (::fstat(fd, &info) != 0) return ErrnoStatus(errno, "stat " + name);
  return FileFacts{{info.st_dev, info.st_ino}, static_cast<uint64_t>(info.st_size), info.st_nlink};
}

Status WriteAll(int fd, uint64_t offset, const BytesList& data, const std::string& name) {
  std::vector<iovec> parts;
  parts.reserve(data.size());
  for (const Bytes& bytes : data) {
    if (!bytes.empty()) parts.push_back({const_cast<char*>(bytes.data()), bytes.size()});
  }
  size_t next = 0;
  while (next < parts.size()) {
    int count = static_cast<int>(std::min<size_t>(parts.size() - next, IOV_MAX));
    ssize_t written = ::pwritev(fd, &parts[next], count, static_cast<off_t>(offset));
    if (written < 0) {
      if (errno == EINTR) continue;
      return ErrnoStatus(errno, "write " + name);
    }
    offset += static_cast<uint64_t>(written);
    auto left = static_cast<size_t>(written);
    while (next < parts.size() && left >= parts[next].iov_len) left -= parts[next++].iov_len;
    if (left > 0) {
      parts[next].iov_base = static_cast<char*>(parts[next].iov_base) + left;
      parts[next].iov_len -= left;
    }
  }
  return absl::OkStatus();
}

Status SyncFd(int fd, const std::string& name) {
  if (::fdatasync(fd) == 0) return absl::OkStatus();
  return absl::InternalError(absl::StrCat("sync ", name, ": ", std::strerror(errno)));
}

namespace {

// Page-aligned: copies to other alignments are many times slower on some processors.
std::shared_ptr<void> NewBuffer(size_t length) {
  constexpr size_t kPage = 4096;
  size_t capacity = (length + kPage - 1) / kPage * kPage;
  return std::shared_ptr<void>(std::aligned_alloc(kPage, std::max(capacity, kPage)), std::free);
}

// What is copied over where it changes would need new blocks for every write in place, also on a
// full disk. Only an empty file takes the flag; without it all works as long as there is room.
void WriteInPlace(int fd) {
  struct statfs system {};
  int flags = 0;
  if (::fstatfs(fd, &system) != 0 || system.f_type != BTRFS_SUPER_MAGIC) return;
  if (::ioctl(fd, FS_IOC_GETFLAGS, &flags) != 0) return;
  flags |= FS_NOCOW_FL;
  if (::ioctl(fd, FS_IOC_SETFLAGS, &flags) != 0) return;
}

// What root makes inside somebody's folder belongs to that somebody, who would be locked out of it
// otherwise. Without that right, or on a file system without owners, it stays as it is.
void GiveToOwnerOf(const std::string& root, int fd) {
  struct stat owner {};
  struct stat made {};
  if (::geteuid() != 0 || ::stat(root.c_str(), &owner) != 0 || ::fstat(fd, &made) != 0) return;
  if (made.st_uid != 0 || owner.st_uid == 0) return;
  if (::fchown(fd, owner.st_uid, owner.st_gid) != 0) return;
}

}  // namespace

std::optional<Bytes> ReadCached(int fd, uint64_t offset, size_t length) {
  std::shared_ptr<void> buffer = NewBuffer(length);
  iovec part{buffer.get(), length};
  ssize_t got = ::preadv2(fd, &part, 1, static_cast<off_t>(offset), RWF_NOWAIT);
  // Less than all of it proves nothing: Linux 5.9 and 5.10 say "end of file" for "not cached".
  if (got < 0 || static_cast<size_t>(got) < length) return std::nullopt;
  return Bytes(buffer, std::string_view(static_cast<char*>(buffer.get()), length));
}

StatusOr<Bytes> ReadAll(int fd, uint64_t offset, size_t length, const std::string& name) {
  std::shared_ptr<void> buffer = NewBuffer(length);
  auto* out = static_cast<char*>(buffer.get());
  size_t have = 0;
  while (have < length) {
    ssize_t got = ::pread(fd, out + have, length - have, static_cast<off_t>(offset + have));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return ErrnoStatus(errno, "read " + name);
    if (got == 0) break;
    have += static_cast<size_t>(got);
  }
  return Bytes(buffer, std::string_view(out, have));
}

StatusOr<int> OpenFile(const std::string& root, const std::string& path, OpenMode mode) {
  int flags = O_CLOEXEC | (mode == OpenMode::kRead ? O_RDONLY : O_RDWR);
  if (mode == OpenMode::kCreate) flags |= O_CREAT | O_EXCL;
  int fd = ::open(path.c_str(), flags, 0600);
  if (fd < 0) return ErrnoStatus(errno, "open " + path);
  if (mode == OpenMode::kCreate) {
    GiveToOwnerOf(root, fd);
    WriteInPlace(fd);
  }
  return fd;
}

Status SyncFolder(const std::string& path) {
  Descriptor fd(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (fd.get() < 0) return ErrnoStatus(errno, "open " + path);
  if (::fsync(fd.get()) == 0) return absl::OkStatus();
  return absl::InternalError(absl::StrCat("sync ", path, ": ", std::strerror(errno)));
}

std::string AbsolutePath(const std::string& path) {
  std::error_code error;
  std::filesystem::path absolute = std::filesystem::absolute(path, error);
  return error ? path : absolute.string();
}

std::string FolderOf(const std::string& path) {
  std::filesystem::path parent = std::filesystem::path(path).parent_path();
  return parent.empty() ? "." : parent.string();
}

StatusOr<bool> MakeFolder(const std::string& root, const std::string& path) {
  if (::mkdir(path.c_str(), 0700) == 0) {
    Descriptor fd(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
    if (fd.get() >= 0) GiveToOwnerOf(root, fd.get());
    return true;
  }
  if (errno != EEXIST) return ErrnoStatus(errno, "make directory " + path);
  struct stat info {};
  if (::stat(path.c_str(), &info) == 0 && S_ISDIR(info.st_mode)) return false;
  return absl::InvalidArgumentError(path + " exists and is not a directory");
}

StatusOr<std::vector<std::string>> ListFolder(const std::string& path) {
  DIR* dir = ::opendir(path.c_str());
  if (dir == nullptr) return ErrnoStatus(errno, "list " + path);
  std::vector<std::string> names;
  errno = 0;
  while (dirent* entry = ::readdir(dir)) {
    std::string name = entry->d_name;
    if (name != "." && name != "..") names.push_back(std::move(name));
    errno = 0;
  }
  // A list that was cut short is none: what it lacks would be taken for missing, and made again.
  int error = errno;
  ::closedir(dir);
  if (error != 0) return ErrnoStatus(error, "list " + path);
  std::sort(names.begin(), names.end());
  return names;
}

StatusOr<uint64_t> FreeBytes(const std::string& path) {
  struct statvfs system {};
  if (::statvfs(path.c_str(), &system) != 0)
    return ErrnoStatus(errno, "get the free space of " + path);
  return uint64_t{system.f_bavail} * system.f_frsize;
}

namespace {

class FileLock final : public DiskLock {
 public:
  explicit FileLock(int fd) : fd_(fd), owner_(::getpid()) {}
  // A child that was forked has the same lock, not one of its own: it neither keeps what the owner
  // gives up nor gives up what the owner keeps.
  ~FileLock() override {
    if (directory_ != nullptr) {
      if (::getpid() == owner_) MarkDirectory(directory_->get(), F_UNLCK);
      StopHiding(directory_->get());
    }
    if (::getpid() == owner_) ::flock(fd_.get(), LOCK_UN);
    StopHiding(fd_.get());
  }

  // False: another writer is there, whose lock file was removed. A directory that cannot be
  // opened or locked is protected by the file alone.
  bool ClaimDirectory(const std::string& root) {
    const int fd = OpenHiddenFromChildren(
        [&] { return ::open(root.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC); });
    if (fd < 0) return true;
    directory_ = std::make_unique<Descriptor>(fd);
    MarkDirectory(fd, F_RDLCK);
    return !IsMarkedByOther(fd);
  }

 private:
  Descriptor fd_;
  std::unique_ptr<Descriptor> directory_;
  const pid_t owner_;
};

}  // namespace

StatusOr<std::unique_ptr<DiskLock>> LockFile(const std::string& root, const std::string& path) {
  int fd = OpenHiddenFromChildren(
      [&] { return ::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600); });
  if (fd < 0) return ErrnoStatus(errno, "open " + path);
  auto lock = std::make_unique<FileLock>(fd);
  GiveToOwnerOf(root, fd);
  if (::flock(fd, LOCK_EX | LOCK_NB) != 0) {
    char pid[32] = {};
    ssize_t length = ::pread(fd, pid, sizeof pid - 1, 0);
    std::string holder = length > 0 ? "process " + std::string(pid) : "another process";
    while (!holder.empty() && holder.back() == '\n') holder.pop_back();
    return absl::AlreadyExistsError(path + " is locked by " + holder);
  }
  if (!lock->ClaimDirectory(root)) {
    return absl::AlreadyExistsError(root +
                                    " is locked by another process, whose lock file was removed");
  }
  std::string pid = std::to_string(::getpid()) + "\n";
  if (::ftruncate(fd, 0) != 0 || ::pwrite(fd, pid.data(), pid.size(), 0) < 0) {
    // The lock itself holds; only the name of its holder is missing from a later message.
    return std::unique_ptr<DiskLock>(std::move(lock));
  }
  return std::unique_ptr<DiskLock>(std::move(lock));
}

}  // namespace vlog::env

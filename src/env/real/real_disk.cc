#include "env/real/real_disk.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <boost/asio/post.hpp>
#include <boost/asio/prefer.hpp>
#include <cerrno>
#include <cstdio>
#include <optional>

#include "env/real/posix_files.h"

namespace vlog::env {
namespace {

std::optional<FileId> IdOfPath(const std::string& path) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) return std::nullopt;
  return FileId{info.st_dev, info.st_ino};
}

}  // namespace

RealDisk::RealDisk(async::Scheduler& scheduler, std::shared_ptr<RunQueue> queue, std::string root)
    : name_(std::move(root)), paths_(scheduler, std::move(queue)) {
  while (name_.size() > 1 && name_.back() == '/') name_.pop_back();
  root_ = AbsolutePath(name_);
}

RealDisk::~RealDisk() = default;

std::string RealDisk::Path(const std::string& name) const {
  return name.empty() ? root_ : root_ + "/" + name;
}

Status RealDisk::CheckSameRoot() const {
  const std::optional<FileId> now = locked_root_ ? IdOfPath(root_) : std::nullopt;
  if (!now || now == locked_root_) return absl::OkStatus();
  return absl::InternalError(
      name_ + " was renamed or removed while it was open, and is now another directory");
}

Task<StatusOr<std::shared_ptr<File>>> RealDisk::Open(std::string name, OpenMode mode) {
  bool may_have_orphans = locks_ && !paths_.opened_direct;
  auto call = [this, path = Path(name), mode,
               may_have_orphans]() -> StatusOr<std::shared_ptr<File>> {
    if (Status same = CheckSameRoot(); !same.ok()) return same;
    StatusOr<int> fd = descriptors_.Run([&] { return OpenFile(root_, path, mode); });
    VLOG_RETURN_IF_ERROR(fd);
    Status settled = may_have_orphans ? DirectTail::AwaitOrphans(*fd, path) : absl::OkStatus();
    StatusOr<FileFacts> facts = settled.ok() ? FactsOf(*fd, path) : settled;
    if (facts.ok()) return NewRealFile(paths_, *fd, path, *facts);
    ::close(*fd);
    return facts.status();
  };
  return paths_.RunOn<StatusOr<std::shared_ptr<File>>>(paths_.writer, std::move(call));
}

Task<Status> RealDisk::MakeDirectory(std::string name) {
  auto call = [this, path = Path(name)]() -> Status {
    if (Status same = CheckSameRoot(); !same.ok()) return same;
    StatusOr<bool> made = descriptors_.Run([&] { return MakeFolder(root_, path); });
    if (!made.ok() || !*made) return made.status();
    return descriptors_.Run([&] { return SyncFolder(FolderOf(path)); });
  };
  return paths_.RunOn<Status>(paths_.writer, std::move(call));
}

Task<StatusOr<std::vector<std::string>>> RealDisk::List(std::string directory) {
  auto call = [this, path = Path(directory)] {
    return descriptors_.Run([&] { return ListFolder(path); });
  };
  return paths_.RunOn<StatusOr<std::vector<std::string>>>(paths_.reader, std::move(call));
}

Task<Status> RealDisk::Rename(std::string from, std::string to) {
  auto call = [this, from = Path(from), to = Path(to)]() -> Status {
    if (Status same = CheckSameRoot(); !same.ok()) return same;
    if (::rename(from.c_str(), to.c_str()) == 0) return absl::OkStatus();
    return ErrnoStatus(errno, "rename " + from + " to " + to);
  };
  return paths_.RunOn<Status>(paths_.writer, std::move(call));
}

Task<Status> RealDisk::Remove(std::string name) {
  auto call = [this, path = Path(name)]() -> Status {
    if (Status same = CheckSameRoot(); !same.ok()) return same;
    if (::unlink(path.c_str()) == 0) return absl::OkStatus();
    return ErrnoStatus(errno, "remove " + path);
  };
  return paths_.RunOn<Status>(paths_.writer, std::move(call));
}

Task<Status> RealDisk::SyncDirectory(std::string name) {
  auto call = [this, path = Path(name)] {
    return descriptors_.Run([&] { return SyncFolder(path); });
  };
  return paths_.RunOn<Status>(paths_.writer, std::move(call));
}

Task<StatusOr<uint64_t>> RealDisk::FreeBytes() {
  auto call = [root = root_] { return env::FreeBytes(root); };
  return paths_.RunOn<StatusOr<uint64_t>>(paths_.reader, std::move(call));
}

Task<StatusOr<std::unique_ptr<DiskLock>>> RealDisk::Lock(std::string name) {
  locks_ = true;
  auto call = [this, path = Path(name)] {
    auto lock = descriptors_.Run([&] { return LockFile(root_, path); });
    if (lock.ok()) locked_root_ = IdOfPath(root_);
    return lock;
  };
  return paths_.RunOn<StatusOr<std::unique_ptr<DiskLock>>>(paths_.writer, std::move(call));
}

}  // namespace vlog::env

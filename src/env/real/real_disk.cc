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

// Runs `call` on `thread` and completes on the scheduler's executor, whose loop is kept alive.
template <typename T, typename Call>
Task<T> RunOn(DiskThread& thread, async::Scheduler& scheduler, Call call) {
  auto start = [&thread, &scheduler,
                call = std::move(call)](async::Completer<T> completer) mutable {
    auto executor =
        boost::asio::prefer(scheduler.executor(), boost::asio::execution::outstanding_work.tracked);
    // The completer belongs to the executor's thread; the disk thread only carries it there.
    auto carried = std::make_unique<async::Completer<T>>(std::move(completer));
    thread.Submit([executor, carried = std::move(carried), call = std::move(call)]() mutable {
      T result = call();
      boost::asio::post(executor,
                        [carried = std::move(carried), result = std::move(result)]() mutable {
                          (*carried)(std::move(result));
                        });
    });
  };
  return async::Completer<T>::Await(scheduler, std::move(start));
}

class RealFile final : public File {
 public:
  RealFile(async::Scheduler& scheduler, DiskThread& writer, DiskThread& reader, int fd,
           std::string name)
      : scheduler_(scheduler),
        writer_(writer),
        reader_(reader),
        fd_(std::make_shared<Descriptor>(fd)),
        name_(std::move(name)) {}

  Task<Status> Write(uint64_t offset, BytesList data, Durability durability) override {
    auto call = [fd = fd_, name = name_, offset, data = std::move(data), durability] {
      Status written = WriteAll(fd->get(), offset, data, name);
      if (!written.ok() || durability == Durability::kBuffered) return written;
      return SyncFd(fd->get(), name);
    };
    return RunOn<Status>(writer_, scheduler_, std::move(call));
  }

  Task<StatusOr<Bytes>> Read(uint64_t offset, size_t length) override {
    std::optional<Bytes> cached = ReadCached(fd_->get(), offset, length);
    if (cached) co_return *std::move(cached);
    auto call = [fd = fd_, name = name_, offset, length] {
      return ReadAll(fd->get(), offset, length, name);
    };
    auto pending = RunOn<StatusOr<Bytes>>(reader_, scheduler_, std::move(call));
    co_return co_await std::move(pending);
  }

  Task<Status> Sync() override {
    auto call = [fd = fd_, name = name_] {
      Status synced = SyncFd(fd->get(), name);
      // After a failed sync, of this process or another, the page cache goes on showing what the
      // disk does not have. All pages are clean now: without them the disk itself is read.
      if (synced.ok()) ::posix_fadvise(fd->get(), 0, 0, POSIX_FADV_DONTNEED);
      return synced;
    };
    return RunOn<Status>(writer_, scheduler_, std::move(call));
  }

  Task<StatusOr<uint64_t>> Size() override {
    auto call = [fd = fd_, name = name_]() -> StatusOr<uint64_t> {
      struct stat info {};
      if (::fstat(fd->get(), &info) != 0) return ErrnoStatus(errno, "stat " + name);
      return static_cast<uint64_t>(info.st_size);
    };
    return RunOn<StatusOr<uint64_t>>(reader_, scheduler_, std::move(call));
  }

 private:
  async::Scheduler& scheduler_;
  DiskThread& writer_;
  DiskThread& reader_;
  std::shared_ptr<Descriptor> fd_;
  std::string name_;
};

}  // namespace

RealDisk::RealDisk(async::Scheduler& scheduler, std::string root)
    : scheduler_(scheduler), name_(std::move(root)), writer_("vlog-disk"), reader_("vlog-read") {
  while (name_.size() > 1 && name_.back() == '/') name_.pop_back();
  root_ = AbsolutePath(name_);
}

RealDisk::~RealDisk() = default;

std::string RealDisk::Path(const std::string& name) const {
  return name.empty() ? root_ : root_ + "/" + name;
}

Task<StatusOr<std::shared_ptr<File>>> RealDisk::Open(std::string name, OpenMode mode) {
  auto call = [this, path = Path(name), mode]() -> StatusOr<std::shared_ptr<File>> {
    StatusOr<int> fd = descriptors_.Run([&] { return OpenFile(root_, path, mode); });
    VLOG_RETURN_IF_ERROR(fd);
    return std::make_shared<RealFile>(scheduler_, writer_, reader_, *fd, path);
  };
  return RunOn<StatusOr<std::shared_ptr<File>>>(writer_, scheduler_, std::move(call));
}

Task<Status> RealDisk::MakeDirectory(std::string name) {
  auto call = [this, path = Path(name)]() -> Status {
    StatusOr<bool> made = descriptors_.Run([&] { return MakeFolder(root_, path); });
    if (!made.ok() || !*made) return made.status();
    return descriptors_.Run([&] { return SyncFolder(FolderOf(path)); });
  };
  return RunOn<Status>(writer_, scheduler_, std::move(call));
}

Task<StatusOr<std::vector<std::string>>> RealDisk::List(std::string directory) {
  auto call = [this, path = Path(directory)] {
    return descriptors_.Run([&] { return ListFolder(path); });
  };
  return RunOn<StatusOr<std::vector<std::string>>>(reader_, scheduler_, std::move(call));
}

Task<Status> RealDisk::Rename(std::string from, std::string to) {
  auto call = [from = Path(from), to = Path(to)]() -> Status {
    if (::rename(from.c_str(), to.c_str()) == 0) return absl::OkStatus();
    return ErrnoStatus(errno, "rename " + from + " to " + to);
  };
  return RunOn<Status>(writer_, scheduler_, std::move(call));
}

Task<Status> RealDisk::Remove(std::string name) {
  auto call = [path = Path(name)]() -> Status {
    if (::unlink(path.c_str()) == 0) return absl::OkStatus();
    return ErrnoStatus(errno, "remove " + path);
  };
  return RunOn<Status>(writer_, scheduler_, std::move(call));
}

Task<Status> RealDisk::SyncDirectory(std::string name) {
  auto call = [this, path = Path(name)] {
    return descriptors_.Run([&] { return SyncFolder(path); });
  };
  return RunOn<Status>(writer_, scheduler_, std::move(call));
}

Task<StatusOr<uint64_t>> RealDisk::FreeBytes() {
  auto call = [root = root_] { return env::FreeBytes(root); };
  return RunOn<StatusOr<uint64_t>>(reader_, scheduler_, std::move(call));
}

Task<StatusOr<std::unique_ptr<DiskLock>>> RealDisk::Lock(std::string name) {
  auto call = [this, path = Path(name)] {
    return descriptors_.Run([&] { return LockFile(root_, path); });
  };
  return RunOn<StatusOr<std::unique_ptr<DiskLock>>>(writer_, scheduler_, std::move(call));
}

}  // namespace vlog::env

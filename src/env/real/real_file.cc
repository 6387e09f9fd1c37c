#include "env/real/real_file.h"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "env/real/posix_files.h"

namespace vlog::env {
namespace {

size_t BytesIn(const BytesList& data) {
  size_t bytes = 0;
  for (const Bytes& part : data) bytes += part.size();
  return bytes;
}

// What the direct writes that follow a write of the thread need.
struct DirectStart {
  std::shared_ptr<DirectTail> tail;
  Bytes last_block;
};

class RealFile final : public File, public std::enable_shared_from_this<RealFile> {
 public:
  RealFile(DiskPaths& paths, int fd, std::string name, FileFacts facts)
      : paths_(paths),
        fd_(std::make_shared<Descriptor>(fd)),
        name_(std::move(name)),
        facts_(facts) {}

  Task<Status> Write(uint64_t offset, BytesList data, Durability durability) override {
    return WriteOnThread(shared_from_this(), offset, std::move(data), durability, tail_ != nullptr);
  }

  Task<Status> WriteTail(uint64_t offset, BytesList data) override {
    return WriteEitherWay(shared_from_this(), offset, std::move(data));
  }

  Task<StatusOr<Bytes>> Read(uint64_t offset, size_t length) override {
    std::optional<Bytes> cached;
    if (std::shared_ptr<DirectTail> tail = SharedTail()) cached = tail->Read(offset, length);
    if (!cached) cached = ReadCached(fd_->get(), offset, length);
    if (cached) co_return *std::move(cached);
    auto call = [fd = fd_, name = name_, offset, length] {
      return ReadAll(fd->get(), offset, length, name);
    };
    auto pending = paths_.RunOn<StatusOr<Bytes>>(paths_.reader, std::move(call));
    co_return co_await std::move(pending);
  }

  Task<StatusOr<Bytes>> ReadUncached(uint64_t offset, size_t length) override {
    auto call = [fd = fd_, name = name_, offset, length] {
      // The kernel evicts only the folios that lie wholly inside the range.
      constexpr uint64_t kFolio = 2 << 20;
      auto from = static_cast<off_t>(offset / kFolio * kFolio);
      auto to = static_cast<off_t>(((offset + length) / kFolio + 1) * kFolio);
      ::posix_fadvise(fd->get(), from, to - from, POSIX_FADV_DONTNEED);
      ::posix_fadvise(fd->get(), 0, 0, POSIX_FADV_RANDOM);  // turns read-ahead off
      StatusOr<Bytes> data = ReadAll(fd->get(), offset, length, name);
      ::posix_fadvise(fd->get(), 0, 0, POSIX_FADV_NORMAL);
      ::posix_fadvise(fd->get(), from, to - from, POSIX_FADV_DONTNEED);
      return data;
    };
    return paths_.RunOn<StatusOr<Bytes>>(paths_.reader, std::move(call));
  }

  Task<Status> Sync() override {
    Invalidate(0);
    auto call = [fd = fd_, name = name_] {
      Status synced = SyncFd(fd->get(), name);
      // After a failed sync, of this process or another, the page cache goes on showing what the
      // disk does not have. All pages are clean now: without them the disk itself is read.
      if (synced.ok()) ::posix_fadvise(fd->get(), 0, 0, POSIX_FADV_DONTNEED);
      return synced;
    };
    return paths_.RunOn<Status>(paths_.writer, std::move(call));
  }

  Task<StatusOr<uint64_t>> Size() override {
    auto call = [fd = fd_, name = name_]() -> StatusOr<uint64_t> {
      StatusOr<FileFacts> facts = FactsOf(fd->get(), name);
      VLOG_RETURN_IF_ERROR(facts);
      return facts->size;
    };
    return paths_.RunOn<StatusOr<uint64_t>>(paths_.reader, std::move(call));
  }

  bool IsRemoved() override {
    const StatusOr<FileFacts> now = FactsOf(fd_->get(), name_);
    // Some file systems count no links.
    return facts_.links > 0 && now.ok() && now->links == 0;
  }

 private:
  using Self = std::shared_ptr<RealFile>;

  // That of this file, whichever of its handles writes.
  std::shared_ptr<DirectTail> SharedTail() const {
    std::shared_ptr<DirectTail> tail = tail_ != nullptr ? tail_ : paths_.tail.lock();
    return tail != nullptr && tail->id() == facts_.id ? tail : nullptr;
  }

  void Invalidate(uint64_t offset) {
    if (std::shared_ptr<DirectTail> tail = SharedTail()) tail->Invalidate(offset);
  }

  // `uncached`: direct writes will follow, which would have to evict the pages first.
  static Task<Status> WriteOnThread(Self self, uint64_t offset, BytesList data,
                                    Durability durability, bool uncached) {
    size_t bytes = BytesIn(data);
    auto call = [fd = self->fd_, name = self->name_, offset, bytes, data = std::move(data),
                 durability, uncached] {
      Status written = WriteAll(fd->get(), offset, data, name);
      if (!written.ok() || durability == Durability::kBuffered) return written;
      written = SyncFd(fd->get(), name);
      if (written.ok() && uncached) {
        ::posix_fadvise(fd->get(), static_cast<off_t>(offset), static_cast<off_t>(bytes),
                        POSIX_FADV_DONTNEED);
      }
      return written;
    };
    self->Invalidate(offset);
    auto place = self->on_thread_.insert(offset);
    auto pending = self->paths_.RunOn<Status>(self->paths_.writer, std::move(call));
    Status written = co_await std::move(pending);
    self->on_thread_.erase(place);
    if (written.ok() && bytes > 0) self->facts_.size = std::max(self->facts_.size, offset + bytes);
    co_return written;
  }

  // Only into blocks that exist, and never ahead of an earlier write to them.
  bool MayWriteDirectly(uint64_t offset, size_t bytes) const {
    uint64_t end = BlockAbove(offset + bytes);
    return tail_ != nullptr && tail_->EndsAt(offset) && end <= facts_.size &&
           (on_thread_.empty() || end <= *on_thread_.begin());
  }

  static Task<Status> WriteEitherWay(Self self, uint64_t offset, BytesList data) {
    size_t bytes = BytesIn(data);
    bool small = self->paths_.ring != nullptr && !self->refused_ && bytes > 0 &&
                 bytes <= DirectTail::kMostBytes;
    if (small && self->MayWriteDirectly(offset, bytes)) {
      Task<Status> direct = self->WriteDirectly(self->tail_->Stage(data), bytes);
      Status written = co_await std::move(direct);
      if (!absl::IsAborted(written)) co_return written;
    }
    self->Invalidate(0);
    Status written =
        co_await WriteOnThread(self, offset, std::move(data), Durability::kSynced, false);
    if (written.ok() && small && !self->refused_) co_await BeginDirect(self, offset + bytes);
    co_return written;
  }

  // kAborted: the thread may try the same write.
  Task<Status> WriteDirectly(DirectTail::Blocks blocks, size_t bytes) {
    auto start = [self = shared_from_this(), blocks, bytes](async::Completer<Status> completer) {
      // If the ring does not take it, the completer is needed again.
      auto shared = std::make_shared<async::Completer<Status>>(std::move(completer));
      auto ended = [self, shared, bytes, expected = blocks.data.size()](int64_t result) {
        self->paths_.queue->OnEvent([&] { (*shared)(self->Judge(result, expected, bytes)); });
      };
      if (self->paths_.ring->Write(self->tail_->fd(), blocks.data, blocks.offset, ended)) return;
      self->refused_ = true;
      self->paths_.queue->Post([shared] {
        (*shared)(absl::AbortedError("the write could not be submitted to io_uring"));
      });
    };
    return async::Completer<Status>::Await(paths_.scheduler, std::move(start));
  }

  Status Judge(int64_t result, size_t expected, size_t bytes) {
    if (std::cmp_equal(result, expected)) {
      tail_->Advance(bytes);
      return absl::OkStatus();
    }
    tail_->Invalidate(0);
    switch (result >= 0 ? EAGAIN : -result) {
      case EINVAL:
      case EOPNOTSUPP:
      case EPERM:
      case EACCES:
        refused_ = true;
        return absl::AbortedError("the kernel rejected a direct (O_DIRECT) write");
      case EAGAIN:
      case EINTR:
      case ECANCELED:
      case ENOMEM:
      case ENOSPC:
      case EDQUOT:
      case EFBIG:
        return absl::AbortedError("a direct (O_DIRECT) write did not complete");
      default:
        // It may be the sync that has failed, and a second one could report success.
        return absl::InternalError(
            absl::StrCat("write and sync ", name_, ": ", std::strerror(static_cast<int>(-result))));
    }
  }

  // After an error the next write uses the thread too.
  static Task<void> BeginDirect(Self self, uint64_t end) {
    if (BlockAbove(end + 1) > self->facts_.size) co_return;
    auto call = [fd = self->fd_, name = self->name_, id = self->facts_.id, tail = self->tail_,
                 end]() -> StatusOr<DirectStart> {
      StatusOr<Bytes> last = ReadAll(fd->get(), BlockBelow(end), end - BlockBelow(end), name);
      VLOG_RETURN_IF_ERROR(last);
      if (tail != nullptr) return DirectStart{tail, *std::move(last)};
      StatusOr<std::shared_ptr<DirectTail>> opened = DirectTail::Open(name, id);
      VLOG_RETURN_IF_ERROR(opened);
      ::posix_fadvise(fd->get(), static_cast<off_t>(BlockAbove(end)), 0, POSIX_FADV_DONTNEED);
      return DirectStart{*std::move(opened), *std::move(last)};
    };
    DiskPaths& paths = self->paths_;
    paths.opened_direct = true;
    auto pending = paths.RunOn<StatusOr<DirectStart>>(paths.writer, std::move(call));
    StatusOr<DirectStart> start = co_await std::move(pending);
    self->refused_ = absl::IsUnimplemented(start.status());
    if (!start.ok()) co_return;
    paths.tail = self->tail_ = start->tail;
    self->tail_->Begin(end, start->last_block.view());
  }

  DiskPaths& paths_;
  const std::shared_ptr<Descriptor> fd_;
  const std::string name_;
  FileFacts facts_;                    // the size is a lower bound
  std::multiset<uint64_t> on_thread_;  // offsets of the writes that the thread has not ended
  std::shared_ptr<DirectTail> tail_;
  bool refused_ = false;  // direct writes do not work for this file
};

}  // namespace

std::shared_ptr<File> NewRealFile(DiskPaths& paths, int fd, std::string name, FileFacts facts) {
  return std::make_shared<RealFile>(paths, fd, std::move(name), facts);
}

}  // namespace vlog::env

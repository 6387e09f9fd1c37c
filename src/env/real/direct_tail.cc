#include "env/real/direct_tail.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "base/check.h"
#include "env/real/fork_guard.h"

namespace vlog::env {
namespace {

constexpr size_t kTailBufferBytes = size_t{1} << 20;
constexpr size_t kKeptForReaders = kTailBufferBytes / 4;  // when the buffer is full

// The descriptor for direct writes holds a lock on one byte far beyond the end. The kernel releases
// it when the descriptor's last write has ended.
struct flock WriterMark(short type) {
  struct flock mark {};
  mark.l_type = type;
  mark.l_whence = SEEK_SET;
  mark.l_start = off_t{1} << 62;
  mark.l_len = 1;
  return mark;
}

}  // namespace

StatusOr<std::shared_ptr<DirectTail>> DirectTail::Open(const std::string& path, FileId id) {
  int fd = OpenHiddenFromChildren(
      [&] { return ::open(path.c_str(), O_WRONLY | O_DIRECT | O_DSYNC | O_CLOEXEC); });
  if (fd < 0 && errno == EINVAL)
    return absl::UnimplementedError("the file system does not support O_DIRECT for " + path);
  if (fd < 0) return ErrnoStatus(errno, "open " + path);
  auto tail = std::make_shared<DirectTail>(fd, id);
  StatusOr<FileFacts> facts = FactsOf(fd, path);
  VLOG_RETURN_IF_ERROR(facts);
  struct flock mark = WriterMark(F_WRLCK);
  if (facts->id != id || ::fcntl(fd, F_OFD_SETLK, &mark) != 0) {
    return absl::UnimplementedError(
        path + " was replaced, or cannot be locked for direct (O_DIRECT) writes");
  }
  return tail;
}

Status DirectTail::AwaitOrphans(int fd, const std::string& path) {
  constexpr int kMostMillis = 60'000;
  for (int waited = 0; waited < kMostMillis; ++waited) {
    struct flock mark = WriterMark(F_RDLCK);
    bool held = ::fcntl(fd, F_OFD_GETLK, &mark) == 0 && mark.l_type != F_UNLCK;
    if (!held || mark.l_start != WriterMark(F_RDLCK).l_start) return absl::OkStatus();
    ::usleep(1000);
  }
  return absl::UnavailableError("an earlier process's write to " + path +
                                " is still in flight after a minute; check the disk");
}

DirectTail::DirectTail(int fd, FileId id)
    : fd_(fd),
      id_(id),
      buffer_(static_cast<char*>(std::aligned_alloc(kBlockBytes, kTailBufferBytes)), std::free) {
  VLOG_CHECK(buffer_ != nullptr, "there is memory for the end of a file");
}

// A child that was forked meanwhile would keep the lock.
DirectTail::~DirectTail() {
  struct flock mark = WriterMark(F_UNLCK);
  ::fcntl(fd_.get(), F_OFD_SETLK, &mark);
  StopHiding(fd_.get());
}

void DirectTail::Begin(uint64_t end, std::string_view last) {
  base_ = BlockBelow(end);
  end_ = end;
  valid_ = last.size() == end_ - base_;
  if (valid_) last.copy(buffer_.get(), last.size());
}

DirectTail::Blocks DirectTail::Stage(const BytesList& data) {
  if (BlockAbove(end_ + kMostBytes) - base_ > kTailBufferBytes) {
    uint64_t base = BlockBelow(end_) - kKeptForReaders;
    std::memmove(buffer_.get(), buffer_.get() + (base - base_), end_ - base);
    base_ = base;
  }
  uint64_t end = end_;
  for (const Bytes& part : data)
    end += part.view().copy(buffer_.get() + (end - base_), part.size());
  std::memset(buffer_.get() + (end - base_), 0, BlockAbove(end) - end);
  uint64_t from = BlockBelow(end_);
  return {from, std::string_view(buffer_.get() + (from - base_), BlockAbove(end) - from)};
}

std::optional<Bytes> DirectTail::Read(uint64_t offset, size_t length) const {
  if (!valid_ || offset < base_ || offset > end_ || length > end_ - offset) return std::nullopt;
  return Bytes::CopyOf(std::string_view(buffer_.get() + (offset - base_), length));
}

}  // namespace vlog::env

// The end of a file that is written with O_DIRECT. Such a write covers whole blocks, so the last
// block is kept here and written again with what follows. It also bypasses the page cache, so the
// bytes before that block are kept for readers that follow the writer.
//
//   file     | ......... | kept for readers | last block: old, new, zeros | prepared blocks |
//                        base_                               end_
#ifndef VLOG_ENV_REAL_DIRECT_TAIL_H_
#define VLOG_ENV_REAL_DIRECT_TAIL_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/status.h"
#include "env/real/posix_files.h"

namespace vlog::env {

// Thread rule: one thread at a time.
class DirectTail {
 public:
  // Larger writes are faster through the page cache.
  static constexpr size_t kMostBytes = size_t{64} << 10;

  // Opens `path`, which must still be the file `id`, for direct and synced writes. Blocks.
  // kUnimplemented: the file system has none.
  static StatusOr<std::shared_ptr<DirectTail>> Open(const std::string& path, FileId id);
  // A direct write can outlive the process that started it, even after SIGKILL. This blocks until
  // the file `fd` has none of another process left. REQUIRES: no live process has a DirectTail on
  // it.
  static Status AwaitOrphans(int fd, const std::string& path);

  DirectTail(int fd, FileId id);
  ~DirectTail();

  int fd() const { return fd_.get(); }
  FileId id() const { return id_; }

  // The file is durable up to `end`, and `last` holds its bytes from the last block boundary on.
  void Begin(uint64_t end, std::string_view last);
  // The file changes, or is to be read from the medium, from `offset` on.
  void Invalidate(uint64_t offset) { valid_ = valid_ && offset >= end_; }
  bool EndsAt(uint64_t offset) const { return valid_ && offset == end_; }

  struct Blocks {
    uint64_t offset;
    std::string_view data;  // valid until the next Stage() or Begin()
  };
  // What to write so that `data` follows the end. REQUIRES: it has at most kMostBytes.
  Blocks Stage(const BytesList& data);
  // So many of the staged bytes are durable.
  void Advance(size_t bytes) { end_ += bytes; }

  // A copy of the range, if all of it is kept.
  std::optional<Bytes> Read(uint64_t offset, size_t length) const;

 private:
  const Descriptor fd_;
  const FileId id_;
  const std::unique_ptr<char, void (*)(void*)> buffer_;
  uint64_t base_ = 0;  // the offset of the buffer in the file; a block boundary
  uint64_t end_ = 0;
  bool valid_ = false;
};

inline uint64_t BlockBelow(uint64_t offset) { return offset / kBlockBytes * kBlockBytes; }
inline uint64_t BlockAbove(uint64_t offset) { return BlockBelow(offset + kBlockBytes - 1); }

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_DIRECT_TAIL_H_

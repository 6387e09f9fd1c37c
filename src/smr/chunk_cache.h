// Bounds the records of a replica's own snapshot that wait in memory behind a backlog. Pure.
#ifndef VLOG_SMR_CHUNK_CACHE_H_
#define VLOG_SMR_CHUNK_CACHE_H_

#include <cstddef>
#include <deque>
#include <utility>

#include "base/ids.h"

namespace vlog::smr {

class ChunkCache {
 public:
  // Whether the replica may keep the acknowledged records below `end` until it applies them. It
  // reads the others from the log.
  bool Admit(Lsn end, size_t bytes, Lsn applied) {
    for (; !held_.empty() && held_.front().first <= applied; held_.pop_front())
      bytes_ -= held_.front().second;
    if (bytes_ + bytes > kMostBytes) return false;
    held_.emplace_back(end, bytes);
    bytes_ += bytes;
    return true;
  }

 private:
  static constexpr size_t kMostBytes = 16 << 20;  // twice the largest window

  std::deque<std::pair<Lsn, size_t>> held_;
  size_t bytes_ = 0;
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_CHUNK_CACHE_H_

#include "virtuallog/chain_keeping.h"

#include <algorithm>
#include <iterator>

namespace vlog::virtuallog {
namespace {

Lsn OlderThan(const Marks& times, WallTime now, Duration age) {
  return times.Before(now.unix_millis - Millis(age));
}

// At least `bytes` lie above the result.
Lsn BeyondBytes(const Marks& sizes, uint64_t bytes) {
  auto total = static_cast<uint64_t>(sizes.last().at);
  if (bytes == 0 || total < bytes) return Lsn();
  return sizes.Before(static_cast<int64_t>(total - bytes) + 1);
}

}  // namespace

void Marks::Add(Mark mark) {
  if (!all.empty() && mark.lsn <= all.back().lsn) return;
  all.push_back({std::max(mark.at, last().at), mark.lsn});
}

void Marks::Add(const Marks& more) {
  for (const Mark& mark : more.all) Add(mark);
}

Lsn Marks::Before(int64_t at) const {
  auto later =
      std::partition_point(all.begin(), all.end(), [at](const Mark& each) { return each.at < at; });
  return later == all.begin() ? Lsn() : std::prev(later)->lsn;
}

void Marks::Thin(int64_t finest) {
  std::vector<Mark> kept;
  for (size_t i = 0; i < all.size(); ++i) {
    bool inner = !kept.empty() && i + 1 < all.size();
    bool spare = inner && all[i + 1].at - kept.back().at <=
                              std::max(finest, (last().at - all[i + 1].at) / kMarksPerLimit);
    if (!spare) kept.push_back(all[i]);
  }
  all = std::move(kept);
}

void Marks::DropUpTo(Lsn lsn) {
  Lsn newest = last().lsn;
  std::erase_if(all, [&](const Mark& each) { return each.lsn <= lsn && each.lsn != newest; });
}

uint64_t Keeping::byte_limit() const {
  uint64_t local = archive ? archive->options.local_bytes : 0;
  uint64_t kept = retention.keep_bytes;
  return local == 0 || kept == 0 ? local + kept : std::min(local, kept);
}

Lsn Keeping::Expired(WallTime now) const {
  Lsn by_size = BeyondBytes(sizes, retention.keep_bytes);
  if (retention.keep_for == Duration(0)) return by_size;
  return std::max(by_size, OlderThan(times, now, retention.keep_for));
}

Lsn Keeping::Evictable(WallTime now) const {
  if (!archive) return floor;
  return std::max({floor, OlderThan(times, now, archive->options.local_for),
                   BeyondBytes(sizes, archive->options.local_bytes)});
}

bool Keeping::Unsaved(Lsn tail, bool sealed) const {
  return archive &&
         (archive->end < tail || archive->saved_floor < floor || (sealed && !archive->saved_seal));
}

}  // namespace vlog::virtuallog

// Where a feed gets its records: recent ones from memory, and the others from the journal.
#include <algorithm>

#include "loglets/on_nodes/feeds.h"

namespace vlog::loglets::on_nodes {
namespace {

constexpr size_t kMostCachedBytes = size_t{8} << 20;

size_t CachedBytesOf(const storage::Entry& entry) {
  return 2 * sizeof(entry) + entry.meta.size() + entry.payload.size();
}

uint64_t EndOfEntry(const storage::Entry& entry) { return entry.first + entry.count; }

}  // namespace

void Feed::Remember(const storage::Entry& entry) {
  if (entry.count == 0) return;
  if (!cache_.empty() && EndOfEntry(cache_.back()) != entry.first) DropCache();
  cached_bytes_ += CachedBytesOf(cache_.emplace_back(entry));
  TrimCache(0);
}

void Feed::DropCache() { TrimCache(UINT64_MAX); }

void Feed::TrimCache(uint64_t passed) {
  while (!cache_.empty() &&
         (EndOfEntry(cache_.front()) <= passed || cached_bytes_ > kMostCachedBytes)) {
    cached_bytes_ -= CachedBytesOf(cache_.front());
    cache_.pop_front();
  }
  account_.Set(cached_bytes_);
}

bool Feed::Fill(const storage::Entry& entry, Offset limit, Chunk* chunk) const {
  const size_t before = chunk->batches.size();
  for (StoredBatch& stored : source_->BatchesOf(entry)) {
    if (stored.end() <= chunk->from) continue;
    const bool follows = chunk->batches.empty() ? stored.first <= chunk->from
                                                : stored.first == chunk->batches.back().end();
    if (!follows || stored.first >= limit) return false;
    chunk->batches.push_back(std::move(stored));
  }
  return chunk->batches.size() > before;
}

Feed::Chunk Feed::FromCache(const Reader& reader, Offset limit,
                            std::pair<uint64_t, uint64_t> place) const {
  Chunk chunk{.from = reader.demand.from, .position = place.first};
  if (cache_.empty() || place.first < cache_.front().first) return chunk;
  size_t bytes = 0;
  for (auto entry = std::ranges::upper_bound(cache_, place.first, {}, EndOfEntry);
       entry != cache_.end() && entry->first < place.second && Fill(*entry, limit, &chunk);
       ++entry) {
    bytes += CreditFor(entry->payload.size());
    if (bytes > std::min<uint64_t>(reader.credit(), kMostPushBytes)) break;
  }
  return chunk;
}

uint64_t Feed::DurableEnd(storage::StreamId stream) const {
  const storage::Stream* found = feeds_.context_.journal.streams().Find(stream);
  return found == nullptr ? 0 : found->state->end();
}

Task<void> Feed::Load(std::weak_ptr<Feed> weak, uint64_t number) {
  const std::shared_ptr<Feed> self = weak.lock();
  if (self == nullptr || !self->readers_.contains(number)) co_return;
  // The read of another subscriber may have served this one meanwhile.
  Reader& reader = self->readers_.at(number);
  const Standing standing = self->source_->Stand();
  const Offset limit = LimitOf(reader, standing);
  Chunk chunk{.from = reader.demand.from, .from_disk = true};
  uint64_t end = 0;
  if (standing.trim <= chunk.from && chunk.from < limit && reader.credit() >= reader.needs)
    std::tie(chunk.position, end) = self->source_->Locate(chunk.from, limit);
  end = std::min(end, self->DurableEnd(standing.stream));
  if (chunk.position >= end) {
    reader.loads_since = Instant::Max();
    self->Changed();
    co_return;
  }
  const size_t bytes = std::min<uint64_t>(reader.credit(), kMostPushBytes);
  const StatusOr<storage::JournalRead> read =
      co_await self->feeds_.context_.journal.Read(standing.stream, chunk.position, end, bytes);
  if (!self->readers_.contains(number)) co_return;
  reader.loads_since = Instant::Max();
  for (size_t i = 0;
       read.ok() && i < read->entries.size() && self->Fill(read->entries[i], limit, &chunk);)
    ++i;
  if (chunk.batches.empty()) {
    self->Remove(number, absl::UnavailableError("the replica cannot read the next record"));
    co_return;
  }
  if (reader.demand.from != chunk.from) self->Changed();
  self->Pump(std::move(chunk));
}

}  // namespace vlog::loglets::on_nodes

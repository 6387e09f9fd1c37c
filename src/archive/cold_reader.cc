#include "archive/cold_reader.h"

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "base/user_text.h"

namespace vlog::archive {
namespace {

using virtuallog::ArchivedRun;

constexpr size_t kDecoders = 2;
constexpr size_t kMostFetches = 8;  // for each store, so that a hung one delays only its readers
constexpr uint64_t kMostReadBytes = (1 << 20) + (32 << 10);
constexpr size_t kRunBytes = 32 << 10;  // a reader gets about what it asks for
// Most records are read once, so occasional readers would otherwise fill the whole cache.
constexpr Duration kKeepUnused = std::chrono::minutes(1);
// Finished row groups serve only readers that follow closely. They get a quarter of the cache, so
// that a replay neither fills it nor evicts the row groups of slower readers.
constexpr uint64_t kFinishedShare = 4;
constexpr Duration kKeepFinished = std::chrono::seconds(3);
constexpr Duration kExpireEvery = std::chrono::seconds(1);

std::string KeyOf(const pb::File& file, uint64_t offset) {
  return absl::StrCat(file.path(), "@", offset);
}

std::vector<ArchivedRun> RunsOf(Rows rows) {
  Bytes payloads(std::move(rows.payloads));
  std::vector<ArchivedRun> runs;
  RecordCursor cursor(payloads.view());
  size_t begin = 0;
  size_t end = 0;
  for (size_t row = 0; cursor.Next(); ++row) {
    RecordId id = rows.id(row);
    if (runs.empty() || id.writer != runs.back().writer ||
        id.seq != runs.back().first + runs.back().count ||
        end - begin + cursor.payload().size() >= kRunBytes) {
      if (!runs.empty()) runs.back().body = payloads.Slice(begin, end - begin);
      runs.push_back({id.writer, id.seq});
      begin = end;
    }
    ++runs.back().count;
    end += RecordBytes(cursor.payload().size());
  }
  runs.back().body = payloads.Slice(begin, end - begin);
  return runs;
}

ArchivedRun WithoutFirst(ArchivedRun run, uint64_t records) {
  RecordCursor cursor(run.body.view());
  size_t bytes = 0;
  for (uint64_t i = 0; i < records && cursor.Next(); ++i)
    bytes += RecordBytes(cursor.payload().size());
  return {run.writer, run.first + records, static_cast<uint32_t>(run.count - records),
          run.body.Slice(bytes, run.body.size() - bytes)};
}

}  // namespace

ColdReader::ColdReader(env::Env& env, uint64_t cache_bytes)
    : scheduler_(env.scheduler()),
      cache_bytes_(cache_bytes),
      active_{cache_bytes, kKeepUnused},
      finished_{cache_bytes / kFinishedShare, kKeepFinished},
      fetched_(env.scheduler()),
      decoders_(env, kDecoders) {}

void ColdReader::Close() {
  closed_ = true;
  scheduler_.CancelTimer(expiry_);
  decoders_.Close();
}

ColdReader::Loaded ColdReader::Decode(const pb::File& file,
                                      const std::optional<pb::Index::Group>& group,
                                      const Bytes& data) {
  auto block = std::make_shared<Block>();
  if (group) {
    StatusOr<Rows> rows = DecodeRows(*group, data.view());
    VLOG_RETURN_IF_ERROR(rows);
    block->bytes = rows->payloads.size();
    block->runs = RunsOf(*std::move(rows));
  } else {
    StatusOr<pb::Index> index = DecodeIndex(file, data.view());
    VLOG_RETURN_IF_ERROR(index);
    block->index = *std::move(index);
    block->bytes = block->index.SpaceUsedLong();
  }
  constexpr uint64_t kEntryBytes = 1024;
  block->bytes += kEntryBytes + block->runs.capacity() * sizeof(ArchivedRun);
  return std::shared_ptr<const Block>(std::move(block));
}

Task<ColdReader::Loaded> ColdReader::Fetch(std::shared_ptr<Table> table, pb::File file,
                                           std::optional<pb::Index::Group> group) {
  uint64_t offset = group ? group->offset() : file.index_offset();
  uint64_t size = group ? group->size() : file.index_size();
  StatusOr<Bytes> data = co_await table->Get(file.path(), offset, size);
  if (!data.ok()) {
    co_return WithCauses(
        Annotate(data.status(), absl::StrCat("records [", file.begin(), ", ", file.end(), ")")),
        kCauseArchivedRecords);
  }
  auto decode = [file, group, data = *std::move(data)](size_t) {
    return Decode(file, group, data);
  };
  Loaded block = co_await decoders_.Run<Loaded>(std::move(decode));
  if (!block.ok()) co_return table->Corrupt(block.status(), file);
  co_return block;
}

Task<ColdReader::Loaded> ColdReader::Load(std::shared_ptr<Table> table, pb::File file,
                                          std::optional<pb::Index::Group> group) {
  std::string key = KeyOf(file, group ? group->offset() : file.index_offset());
  size_t& fetching = fetching_[table->store()->Url("")];
  while (!cache_.contains(key) && fetching == kMostFetches) {
    Status waited = co_await fetched_.Wait();
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  std::shared_ptr<Entry> entry = cache_[key];
  if (entry != nullptr) {
    Touch(key, active_);
    while (!entry->block) {
      Status waited = co_await fetched_.Wait();
      VLOG_CO_RETURN_IF_ERROR(waited);
    }
    co_return *entry->block;
  }
  entry = cache_[key] = std::make_shared<Entry>();
  ++fetching;
  auto fetch = [&] { return Fetch(table, file, group); };
  Loaded block = co_await RereadIfCorrupt(fetch);
  --fetching;
  entry->block = block;
  fetched_.NotifyAll();
  if (!block.ok()) {
    cache_.erase(key);
    co_return block;
  }
  Touch(key, active_);
  Evict();
  co_return block;
}

void ColdReader::Touch(const std::string& key, Queue& queue) {
  auto found = cache_.find(key);
  if (found == cache_.end() || !found->second->block) return;
  Entry& entry = *found->second;
  uint64_t bytes = (**entry.block)->bytes;
  if (entry.queue != nullptr) {
    entry.queue->keys.erase(entry.used);
    entry.queue->bytes -= bytes;
  }
  entry.queue = &queue;
  entry.used = queue.keys.insert(queue.keys.end(), key);
  entry.used_at = scheduler_.Now();
  queue.bytes += bytes;
}

void ColdReader::Evict() {
  EvictFrom(finished_);
  EvictFrom(active_);
  scheduler_.CancelTimer(expiry_);
  if (closed_ || cache_.empty()) return;
  expiry_ = scheduler_.StartTimer(scheduler_.Now() + kExpireEvery, [this] { Evict(); });
}

void ColdReader::EvictFrom(Queue& queue) {
  for (; !queue.keys.empty(); queue.keys.pop_front()) {
    const Entry& oldest = *cache_.at(queue.keys.front());
    bool fits = queue.bytes <= queue.most_bytes && active_.bytes + finished_.bytes <= cache_bytes_;
    bool newest = &queue == &active_ && queue.keys.size() == 1;
    if ((fits || newest) && scheduler_.Now() - oldest.used_at < queue.keep_unused) return;
    queue.bytes -= (**oldest.block)->bytes;
    cache_.erase(queue.keys.front());
  }
}

Task<StatusOr<std::vector<ArchivedRun>>> ColdReader::Read(std::shared_ptr<Table> table,
                                                          pb::File file, Lsn from,
                                                          uint64_t max_bytes) {
  Loaded index = co_await Load(table, file, std::nullopt);
  VLOG_CO_RETURN_IF_ERROR(index);
  const auto& groups = (*index)->index.groups();
  pb::Index::Group group = *std::find_if(
      groups.begin(), groups.end(), [from](const auto& each) { return Lsn(each.end()) > from; });
  Loaded block = co_await Load(table, file, group);
  VLOG_CO_RETURN_IF_ERROR(block);
  std::vector<ArchivedRun> runs;
  Lsn at(group.begin());
  uint64_t bytes = 0;
  for (const ArchivedRun& run : (*block)->runs) {
    // A large record travels alone, so that the reply fits a frame.
    if (!runs.empty() && bytes + run.body.size() > std::min(max_bytes, kMostReadBytes)) break;
    if (at + run.count > from) {
      runs.push_back(at < from ? WithoutFirst(run, from - at) : run);
      bytes += runs.back().body.size();
    }
    at += run.count;
  }
  if (at == Lsn(group.end())) Touch(KeyOf(file, group.offset()), finished_);
  co_return runs;
}

Task<StatusOr<std::string>> ColdReader::Explain(std::shared_ptr<Table> table, pb::File file,
                                                Lsn lsn) {
  Loaded index = co_await Load(table, file, std::nullopt);
  VLOG_CO_RETURN_IF_ERROR(index);
  std::string origin;
  for (const pb::Index::Segment& segment : (*index)->index.segments()) {
    if (Lsn(segment.base()) > lsn) break;
    std::string time = absl::FormatTime(
        "%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMillis(segment.made_at()), absl::UTCTimeZone());
    origin = absl::StrCat(", from segment ", segment.index(), " (", segment.kind(), ", made ", time,
                          " by ", segment.who(), ": ", segment.reason(), ")");
  }
  co_return Printable(table->Url(file.path()) + origin);
}

}  // namespace vlog::archive

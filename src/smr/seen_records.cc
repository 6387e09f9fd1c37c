#include "smr/seen_records.h"

#include "smr/image_records.h"

namespace vlog::smr {
namespace {

size_t MemoryOf(const virtuallog::RecordRun& run) {
  constexpr size_t kOverhead = 200;
  return run.body.size() + kOverhead;
}

}  // namespace

void SeenRecords::Add(const virtuallog::RecordRun& run, Lsn end) {
  run.ForEach([&](Lsn at, std::string_view record) {
    if (at >= end) return;
    const std::optional<ImageChunk> chunk = ChunkOf(DecodeRecord(record));
    if (chunk && chunk->number >= kFewChunks) record.remove_suffix(chunk->bytes.size());
    const RecordId id{run.first_id.writer, run.first_id.seq + (at - run.begin)};
    const bool continues =
        builder_ && at == open_.end && builder_->body_bytes() < kChunkBytes &&
        id == RecordId{open_.first_id.writer, open_.first_id.seq + builder_->count()};
    if (!continues) {
      FinishRun();
      builder_.emplace(id.writer, id.seq);
      open_.begin = at;
      open_.first_id = id;
    }
    builder_->Add(record);
    open_.end = at + 1;
  });
}

void SeenRecords::FinishRun() {
  if (!builder_) return;
  virtuallog::RecordRun& run = runs_.emplace(open_.begin, open_)->second;
  // The copy has no spare capacity.
  run.body = Bytes(std::string(std::move(*builder_).Finish().body.view()));
  builder_.reset();
  for (bytes_ += MemoryOf(run); bytes_ > kMostBytes; runs_.erase(std::prev(runs_.end())))
    bytes_ -= MemoryOf(runs_.rbegin()->second);
}

void SeenRecords::DropBelow(Lsn position) {
  FinishRun();
  for (; !runs_.empty() && runs_.begin()->second.end <= position; runs_.erase(runs_.begin()))
    bytes_ -= MemoryOf(runs_.begin()->second);
}

std::vector<virtuallog::RecordRun> SeenRecords::From(Lsn position) {
  FinishRun();
  std::vector<virtuallog::RecordRun> runs;
  for (const auto& [begin, run] : runs_) {
    if (begin > position) break;
    if (run.end > position) position = runs.emplace_back(run).end;
  }
  return runs;
}

}  // namespace vlog::smr

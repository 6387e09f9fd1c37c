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
    if (at >= end || (counts_ && Count(at, record))) return;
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

bool SeenRecords::Count(Lsn at, std::string_view record) {
  const std::optional<Record> ours = DecodeRecord(record);
  const auto kind = ours ? static_cast<RecordKind>(ours->kind) : RecordKind::kCommand;
  if (kind != RecordKind::kCommand && kind != RecordKind::kPart && kind != RecordKind::kTick)
    return false;
  const auto next = spans_.lower_bound(at);
  const bool continues = next != spans_.begin() && std::prev(next)->second.end == at;
  CommandSpan& span = continues ? std::prev(next)->second : spans_[at];
  span.end = at + 1;
  span.bytes += record.size();
  span.foreign_records += ours ? 0 : 1;
  if (ours) span.time = std::max(span.time, ours->time);
  return true;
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
  spans_.erase(spans_.begin(), spans_.lower_bound(position));
  FinishRun();
  for (; !runs_.empty() && runs_.begin()->second.end <= position; runs_.erase(runs_.begin()))
    bytes_ -= MemoryOf(runs_.begin()->second);
}

std::vector<virtuallog::RecordRun> SeenRecords::From(Lsn position) {
  FinishRun();
  std::vector<virtuallog::RecordRun> runs;
  for (const auto& [begin, run] : runs_) {
    while (spans_.contains(position)) position = spans_.at(position).end;
    if (begin > position) break;
    if (run.end > position) position = runs.emplace_back(run).end;
  }
  return runs;
}

}  // namespace vlog::smr

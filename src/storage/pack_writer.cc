#include "storage/pack_writer.h"

#include <algorithm>
#include <utility>

namespace vlog::storage {
namespace {

// Read or written at once; a group commit waits for at most one such write.
constexpr uint64_t kPackChunk = uint64_t{256} * 1024;

}  // namespace

PackWriter::PackWriter(JournalContents& contents, JournalReader& reader,
                       std::vector<uint64_t> inputs)
    : contents_(contents),
      reader_(reader),
      inputs_(std::move(inputs)),
      name_(contents.files.NextPack(inputs_)),
      index_(inputs_.front()) {}

Task<StatusOr<bool>> PackWriter::Step() {
  if (done_ == inputs_.size() || pending_bytes_ >= kPackChunk) {
    Status flushed = co_await Flush();
    VLOG_CO_RETURN_IF_ERROR(flushed);
    co_return done_ == inputs_.size();
  }
  Task<Status> step = input_ == nullptr ? OpenInput() : CopyChunk();
  Status stepped = co_await std::move(step);
  VLOG_CO_RETURN_IF_ERROR(stepped);
  if (wanted_.empty()) {
    input_ = nullptr;
    ++done_;
  }
  co_return false;
}

Task<Status> PackWriter::OpenInput() {
  uint64_t segment = inputs_[done_];
  StatusOr<std::shared_ptr<SegmentIndex>> index = co_await reader_.IndexOf(segment);
  VLOG_CO_RETURN_IF_ERROR(index);
  StatusOr<std::shared_ptr<env::File>> file =
      co_await contents_.files.Open(segment, env::OpenMode::kRead);
  VLOG_CO_RETURN_IF_ERROR(file);
  if (done_ == 0) {
    // The first group says where the file before it ends; see JournalReader::EndOfSegment().
    StatusOr<Bytes> data = co_await (*file)->Read(0, kGroupFrameBytes);
    VLOG_CO_RETURN_IF_ERROR(data);
    Frame frame;
    FrameState state = DecodeFrame(contents_.id, {segment, 0}, *data, &frame);
    header_.previous_end = {UINT64_MAX, 0};
    if (state == FrameState::kValid && frame.group) {
      header_.previous_end = frame.group->previous_end;
    }
  }
  input_ = *std::move(file);
  input_index_ = *std::move(index);
  offset_ = 0;
  for (const auto& [id, end] : input_index_->ends()) {
    const Stream* stream = contents_.streams.Find(id);
    if (stream != nullptr && stream->state->trim() < end) wanted_[id] = stream->state->trim();
  }
  co_return absl::OkStatus();
}

Task<Status> PackWriter::CopyChunk() {
  uint64_t nearest = UINT64_MAX;
  for (const auto& [id, next] : wanted_) {
    nearest = std::min(nearest, input_index_->Seek(id, next).value_or(0));
  }
  offset_ = std::max(offset_, nearest);
  StatusOr<Bytes> data = co_await input_->Read(offset_, kPackChunk);
  VLOG_CO_RETURN_IF_ERROR(data);
  if (data->size() == kPackChunk && ClaimedFrameBytes(data->view()) > kPackChunk) {
    StatusOr<uint64_t> size = co_await input_->Size();
    VLOG_CO_RETURN_IF_ERROR(size);
    uint64_t length = std::min(*size - offset_, ClaimedFrameBytes(data->view()));
    data = co_await input_->Read(offset_, length);
    VLOG_CO_RETURN_IF_ERROR(data);
  }
  uint64_t used = TakeFrames(*data);
  if (used == 0) co_return absl::DataLossError("a journal frame header is corrupt");
  offset_ += used;
  co_return absl::OkStatus();
}

uint64_t PackWriter::TakeFrames(const Bytes& data) {
  uint64_t used = 0;
  while (used < data.size() && !wanted_.empty()) {
    Frame frame;
    JournalPosition at{inputs_[done_], offset_ + used};
    FrameState state = DecodeFrame(contents_.id, at, data.Slice(used, data.size() - used), &frame);
    if (state == FrameState::kInvalid) break;
    used += frame.bytes;
    Entry& entry = frame.entry;
    auto next = wanted_.find(entry.stream);
    if (frame.group || entry.count == 0 || next == wanted_.end()) continue;
    uint64_t end = entry.first + entry.count;
    uint64_t last = input_index_->ends().at(entry.stream);
    // An entry beyond the indexed end belongs to a write that failed.
    if (end <= next->second || end > last) continue;
    next->second = end;
    if (end == last) wanted_.erase(next);
    // A copy, so that a small entry does not keep the whole chunk in memory.
    entry.payload = Bytes(std::string(entry.payload.view()));
    pending_bytes_ += frame.bytes;
    pending_.push_back(std::move(entry));
  }
  return used;
}

Task<Status> PackWriter::Flush() {
  if (output_ == nullptr) {
    StatusOr<std::shared_ptr<env::File>> file = co_await contents_.files.CreatePack(name_);
    VLOG_CO_RETURN_IF_ERROR(file);
    output_ = *std::move(file);
  }
  uint64_t at = written_;
  BytesList data = EncodeGroup(contents_.id, {name_.first, at}, header_, pending_);
  written_ += kGroupFrameBytes;
  for (const Entry& entry : pending_) {
    uint64_t bytes = EntryFrameBytes(entry);
    index_.Add(entry.stream, entry.first, entry.first + entry.count, written_, bytes);
    written_ += bytes;
  }
  pending_.clear();
  pending_bytes_ = 0;
  co_return co_await output_->Write(at, std::move(data), env::Durability::kSynced);
}

}  // namespace vlog::storage

#include "storage/scrub_pass.h"

#include <algorithm>

#include "storage/checkpoint.h"

namespace vlog::storage {
namespace {

constexpr uint64_t kScrubChunk = 512 * 1024;

bool IsMissingOrCorrupt(const Status& status) {
  return absl::IsNotFound(status) || absl::IsDataLoss(status);
}

}  // namespace

ScrubPass::ScrubPass(JournalContents& contents, JournalReader& reader, uint64_t from_segment)
    : contents_(contents), reader_(reader), end_(contents.durable_end), resume_at_(from_segment) {
  for (const auto& [id, stream] : contents.streams.streams()) {
    Span span{stream->state->trim(), stream->state->end()};
    if (span.from < span.to) unseen_.emplace(id, span);
  }
  for (uint64_t segment : contents.segments) files_ += segment <= end_.segment ? 1 : 0;
}

Task<Status> ScrubPass::Step() {
  if (!suspects_.empty()) return ReadSuspect();
  if (file_) return ReadChunk();
  resume_at_ = std::max(resume_at_, next_segment_);
  std::optional<uint64_t> next = NextFile();
  return next ? BeginFile(*next) : Finish();
}

void ScrubPass::Skip() {
  if (!suspects_.empty()) return suspects_.pop_front();
  if (std::optional<uint64_t> next = NextFile()) return EndFile(contents_.files.LastOf(*next));
  finished_ = true;
}

std::optional<uint64_t> ScrubPass::NextFile() const {
  auto done = [this](uint64_t segment) { return contents_.files.LastOf(segment) < next_segment_; };
  auto next = std::partition_point(contents_.segments.begin(), contents_.segments.end(), done);
  if (next == contents_.segments.end() || *next > end_.segment) return std::nullopt;
  return *next;
}

Task<Status> ScrubPass::BeginFile(uint64_t segment) {
  uint64_t last = contents_.files.LastOf(segment);
  Status begun = co_await CheckIndex(segment);
  VLOG_CO_RETURN_IF_ERROR(begun);
  Task<Status> next = last < resume_at_ ? TrustIndex(segment) : OpenData(segment);
  begun = co_await std::move(next);
  if (!begun.ok() && !IsMissingOrCorrupt(begun)) co_return begun;
  if (absl::IsNotFound(begun) && segment == contents_.active->segment()) {
    co_return absl::InternalError("the journal file " + contents_.files.DataNameOf(segment) +
                                  " was removed while it was written; replace this disk");
  }
  if (!file_) EndFile(last);
  co_return absl::OkStatus();
}

// A missing index is no damage, because a crash or a full disk can keep it from being written.
Task<Status> ScrubPass::CheckIndex(uint64_t segment) {
  StatusOr<Bytes> data = co_await contents_.files.ReadIndex(segment);
  bytes_ += data.ok() ? data->size() : 0;
  Status read = data.ok() ? DecodeIndexFile(contents_.id, data->view()).status() : data.status();
  if (absl::IsDataLoss(read)) {
    damage_.push_back({{}, {}, 0, contents_.files.IndexNameOf(segment)});
    reader_.Forget(segment);
    (void)co_await reader_.IndexOf(segment);  // rebuilds it
  }
  co_return IsMissingOrCorrupt(read) ? absl::OkStatus() : read;
}

Task<Status> ScrubPass::TrustIndex(uint64_t segment) {
  StatusOr<std::shared_ptr<SegmentIndex>> index = co_await reader_.IndexOf(segment);
  VLOG_CO_RETURN_IF_ERROR(index);
  for (const auto& [stream, end] : (*index)->ends()) {
    NoteSeen(stream, {(*index)->StartOf(stream).value_or(end), end});
  }
  co_return absl::OkStatus();
}

Task<Status> ScrubPass::OpenData(uint64_t segment) {
  OpenFile file;
  file.name = contents_.files.DataNameOf(segment);
  file.last = contents_.files.LastOf(segment);
  file.at = {segment, 0};
  bool pack = contents_.files.IsPack(segment);
  auto opened = co_await contents_.files.Open(segment, env::OpenMode::kRead);
  VLOG_CO_RETURN_IF_ERROR(opened);
  file.handle = *std::move(opened);
  StatusOr<uint64_t> size = co_await file.handle->Size();
  VLOG_CO_RETURN_IF_ERROR(size);
  StatusOr<std::optional<uint64_t>> end = std::optional(pack ? *size : end_.offset);
  if (!pack && segment != end_.segment) end = co_await reader_.EndOfSegment(segment);
  file.exact_limit = end.ok() && end->has_value();
  file.limit = file.exact_limit ? **end : *size;
  file_ = std::move(file);
  co_return absl::OkStatus();
}

Task<Status> ScrubPass::ReadChunk() {
  OpenFile& file = *file_;
  uint64_t asked = std::min(file.want > 0 ? file.want : kScrubChunk, file.limit - file.at.offset);
  Status bad_sector;
  StatusOr<Bytes> data = co_await ReadAroundBadSectors(file.handle, file.at.offset, asked,
                                                       ReadFrom::kMedium, &bad_sector);
  if (absl::IsDataLoss(data.status())) data = Bytes(std::string(asked, '\0'));
  VLOG_CO_RETURN_IF_ERROR(data);
  bytes_ += data->size();
  const std::vector<uint64_t>& segments = contents_.segments;
  if (!std::binary_search(segments.begin(), segments.end(), file.at.segment)) {
    file_.reset();  // it was recycled, or has become a part of a pack
    co_return absl::OkStatus();
  }
  bool last = data->size() < asked || file.at.offset + asked == file.limit;
  TakeFrames(*data);
  if (!last) co_return absl::OkStatus();
  if (file.exact_limit) NoteDamageUpTo(file.limit);
  EndFile(file.last);
  co_return absl::OkStatus();
}

void ScrubPass::TakeFrames(const Bytes& data) {
  OpenFile& file = *file_;
  file.want = 0;
  const uint64_t start = file.at.offset;
  while (file.at.offset - start + kFrameHeaderBytes <= data.size()) {
    uint64_t used = file.at.offset - start;
    std::string_view rest = data.view().substr(used);
    Frame frame;
    FrameState state = FrameState::kInvalid;
    if (MayBeFrame(rest)) {
      state = DecodeFrame(contents_.id, file.at, data.Slice(used, rest.size()), &frame);
      uint64_t claimed = ClaimedFrameBytes(rest);
      bool cut = claimed > rest.size() && claimed <= file.limit - file.at.offset;
      // A length counts only under an intact header, which sets frame.bytes.
      if (cut && (frame.bytes > 0 || rest.size() < kFrameHeaderBytes + UINT16_MAX)) {
        // A large frame is read with only the next headers, so that little is read twice.
        file.want = frame.bytes > kScrubChunk / 8 ? frame.bytes + 1024 : 0;
        return;
      }
    }
    if (state == FrameState::kValid) {
      NoteDamageUpTo(file.at.offset);
      file.valid_end = frame.end().offset;
    }
    file.at.offset += state == FrameState::kInvalid ? 8 : frame.bytes;
    const Entry& entry = frame.entry;
    if (state != FrameState::kValid || entry.count == 0) continue;
    NoteSeen(entry.stream, {entry.first, entry.first + entry.count});
    Stream* stream = contents_.streams.Find(entry.stream);
    if (stream == nullptr || stream->corrupt.empty()) continue;
    // The error has passed, or the file was put back.
    stream->corrupt.Remove(entry.first, entry.first + entry.count);
    stream->corrupt.Coarsen(kMostCorruptRanges);
  }
}

void ScrubPass::NoteDamageUpTo(uint64_t offset) {
  if (offset <= file_->valid_end) return;
  uint64_t segment = file_->at.segment;
  damage_.push_back({{segment, file_->valid_end}, {segment, offset}, 0, "", file_->name});
}

void ScrubPass::EndFile(uint64_t last) {
  next_segment_ = last + 1;
  files_done_ = std::min(files_done_ + 1, files_);
  file_.reset();
}

void ScrubPass::NoteSeen(StreamId stream, Span span) {
  auto found = unseen_.find(stream);
  if (found == unseen_.end()) return;
  Span& unseen = found->second;
  if (span.from > unseen.from)
    suspects_.push_back({stream, {unseen.from, std::min(span.from, unseen.to)}});
  unseen.from = std::max(unseen.from, span.to);
  if (unseen.from >= unseen.to) unseen_.erase(found);
}

Task<Status> ScrubPass::ReadSuspect() {
  const StreamId id = suspects_.front().first;
  Span& suspect = suspects_.front().second;
  const Stream* stream = contents_.streams.Find(id);
  std::pair<uint64_t, uint64_t> stored;
  if (stream != nullptr)
    stored = stream->state->NextStored(std::max(suspect.from, stream->state->trim()));
  uint64_t to = std::min(stored.second, suspect.to);
  if (stored.first >= to) {
    suspects_.pop_front();
    co_return absl::OkStatus();
  }
  suspect.from = stream->corrupt.NextOutside(stored.first);
  if (suspect.from > stored.first) co_return absl::OkStatus();
  StatusOr<JournalRead> read =
      co_await reader_.Read(id, stored.first, to, kScrubChunk, ReadFrom::kMedium);
  // The next step skips what is trimmed or known to be corrupt now.
  if (absl::IsOutOfRange(read.status()) || absl::IsDataLoss(read.status()))
    co_return absl::OkStatus();
  VLOG_CO_RETURN_IF_ERROR(read);
  for (const Entry& entry : read->entries) {
    suspect.from = entry.first + entry.count;
    bytes_ += EntryFrameBytes(entry);
  }
  co_return absl::OkStatus();
}

Task<Status> ScrubPass::Finish() {
  for (size_t i = 0; i < SegmentFiles::kCheckpoints; ++i) {
    StatusOr<Bytes> data = co_await contents_.files.ReadCheckpoint(i);
    Status read = data.ok() ? DecodeCheckpoint(contents_.id, data->view()).status() : data.status();
    if (!read.ok() && !IsMissingOrCorrupt(read)) co_return read;
    if (absl::IsDataLoss(read)) damage_.push_back({{}, {}, 0, SegmentFiles::CheckpointName(i)});
  }
  suspects_.assign(unseen_.begin(), unseen_.end());
  unseen_.clear();
  files_done_ = files_;
  finished_ = true;
  co_return absl::OkStatus();
}

}  // namespace vlog::storage

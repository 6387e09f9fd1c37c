// Reads everything that a journal holds, to report what is damaged.
#include "storage/journal_view.h"

namespace vlog::storage {

Task<StatusOr<std::vector<Damage>>> JournalView::Verify() {
  std::vector<Damage> damage;
  for (uint64_t segment : std::vector<uint64_t>(contents_.segments)) {
    if (segment > contents_.durable_end.segment) break;
    Status read = co_await VerifySegment(segment, &damage);
    if (absl::IsNotFound(read)) continue;  // recycled meanwhile
    VLOG_CO_RETURN_IF_ERROR(read);
    // None may be there: a crash or a full disk kept it from being written.
    StatusOr<Bytes> index = co_await contents_.files.ReadIndex(segment);
    if (absl::IsNotFound(index.status())) continue;
    VLOG_CO_RETURN_IF_ERROR(index);
    Status intact = DecodeIndexFile(contents_.id, index->view()).status();
    if (absl::IsDataLoss(intact))
      damage.push_back({{}, {}, 0, contents_.files.IndexNameOf(segment)});
  }
  for (size_t i = 0; i < SegmentFiles::kCheckpoints; ++i) {
    StatusOr<Bytes> checkpoint = co_await contents_.files.ReadCheckpoint(i);
    if (absl::IsNotFound(checkpoint.status())) continue;
    VLOG_CO_RETURN_IF_ERROR(checkpoint);
    if (DecodeCheckpoint(contents_.id, checkpoint->view()).ok()) continue;
    damage.push_back({{}, {}, 0, SegmentFiles::CheckpointName(i)});
  }
  co_return damage;
}

Task<Status> JournalView::VerifySegment(uint64_t segment, std::vector<Damage>* damage) {
  StatusOr<std::shared_ptr<env::File>> file =
      co_await contents_.files.Open(segment, env::OpenMode::kRead);
  VLOG_CO_RETURN_IF_ERROR(file);
  StatusOr<uint64_t> size = co_await (*file)->Size();
  VLOG_CO_RETURN_IF_ERROR(size);
  SegmentBytes bytes;
  bytes.start = {segment, 0};
  StatusOr<Bytes> data = co_await (*file)->Read(0, *size);
  VLOG_CO_RETURN_IF_ERROR(data);
  bytes.data = *std::move(data);
  JournalPosition expected = bytes.start;
  for (const Frame& frame : ValidFrames(contents_.id, bytes)) {
    if (frame.at >= contents_.durable_end) break;
    if (frame.at != expected) damage->push_back({expected, frame.at, 0});
    expected = frame.end();
  }
  // The last group of a closed segment is known by the next one's first group.
  JournalPosition end = contents_.durable_end;
  if (segment != end.segment) {
    StatusOr<std::optional<uint64_t>> closed = co_await reader_.EndOfSegment(segment);
    VLOG_CO_RETURN_IF_ERROR(closed);
    end = {segment, closed->value_or(contents_.files.IsPack(segment) ? *size : expected.offset)};
  }
  if (expected < end) damage->push_back({expected, end, 0});
  co_return absl::OkStatus();
}

}  // namespace vlog::storage

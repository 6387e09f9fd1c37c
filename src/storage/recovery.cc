#include "storage/recovery.h"

#include <algorithm>

namespace vlog::storage {
namespace {

struct Found {
  std::optional<Checkpoint> newest;  // none if there never was one
  uint64_t bytes = 0;
  CheckpointReach reach;
};

Task<StatusOr<Found>> FindCheckpoint(JournalContents* contents) {
  Found found;
  for (size_t number = 0; number < SegmentFiles::kCheckpoints; ++number) {
    StatusOr<Bytes> data = co_await contents->files.ReadCheckpoint(number);
    if (absl::IsNotFound(data.status()) || absl::IsDataLoss(data.status())) continue;
    VLOG_CO_RETURN_IF_ERROR(data);
    StatusOr<Checkpoint> checkpoint = DecodeCheckpoint(contents->id, data->view());
    if (!checkpoint.ok()) continue;
    found.reach[number] = checkpoint->at;
    if (found.newest && found.newest->at >= checkpoint->at) continue;
    found.newest = *std::move(checkpoint);
    found.bytes = data->size();
  }
  // Format 1 kept them in the index files.
  const std::vector<uint64_t>& segments = contents->segments;
  for (auto it = segments.rbegin(); it != segments.rend() && !found.newest; ++it) {
    StatusOr<Bytes> data = co_await contents->files.ReadIndex(*it);
    if (absl::IsNotFound(data.status())) continue;
    VLOG_CO_RETURN_IF_ERROR(data);
    StatusOr<Checkpoint> checkpoint = DecodeCheckpoint(contents->id, data->view());
    if (!checkpoint.ok()) continue;
    found.newest = *std::move(checkpoint);
    found.bytes = data->size();
  }
  co_return std::move(found);
}

// The bytes of every segment from `start` on.
Task<StatusOr<std::vector<SegmentBytes>>> ReadSegments(JournalContents* contents,
                                                       JournalPosition start) {
  std::vector<SegmentBytes> result;
  uint64_t expected = start.segment;
  for (uint64_t segment : contents->segments) {
    if (segment < start.segment) continue;
    // A pack lacks the entries that change the streams' states, so it counts as missing here.
    if (segment != expected++ || contents->files.IsPack(segment)) break;
    SegmentBytes bytes;
    bytes.start = {segment, segment == start.segment ? start.offset : 0};
    StatusOr<std::shared_ptr<env::File>> file =
        co_await contents->files.Open(segment, env::OpenMode::kRead);
    VLOG_CO_RETURN_IF_ERROR(file);
    StatusOr<uint64_t> size = co_await (*file)->Size();
    VLOG_CO_RETURN_IF_ERROR(size);
    if (*size > bytes.start.offset) {
      StatusOr<Bytes> data = co_await (*file)->Read(bytes.start.offset, *size - bytes.start.offset);
      VLOG_CO_RETURN_IF_ERROR(data);
      bytes.data = *std::move(data);
    }
    result.push_back(std::move(bytes));
  }
  if (result.empty() || result.front().start.segment != start.segment ||
      contents->segments.back() >= expected) {
    co_return NeedsRestore(absl::StrFormat("journal file %016x.seg is missing in %s",
                                           result.empty() ? start.segment : expected - 1,
                                           contents->files.directory()));
  }
  co_return std::move(result);
}

Status ApplyPlan(JournalContents* contents, Recovered* recovered, bool durable_only) {
  RecoveryPlan& plan = recovered->plan;

  size_t damage = 0;
  for (size_t i = 0; i < plan.frames.size(); ++i) {
    while (damage < plan.damage.size() && plan.damage_before[damage] <= i) {
      contents->streams.NoteDamage(plan.damage[damage++].lost_records);
    }
    const Frame& frame = plan.frames[i];
    if (frame.at.segment != contents->active->segment()) {
      recovered->unwritten.push_back(contents->active);
      contents->BeginSegment(frame.at.segment);
    }

    if (frame.group) continue;
    Status applied = contents->Apply(frame.entry, frame.at.offset);
    VLOG_RETURN_IF_ERROR(applied);
  }
  while (damage < plan.damage.size()) {
    contents->streams.NoteDamage(plan.damage[damage++].lost_records);
  }
  // Damage seals; a reader beside the writer decides nothing.
  if (!durable_only) contents->streams.SettleDamage();
  if (plan.end.segment > contents->active->segment()) {
    recovered->unwritten.push_back(contents->active);
    contents->BeginSegment(plan.end.segment);
  }
  contents->damage = plan.damage;
  contents->durable_end = plan.end;
  contents->ordinal = plan.ordinal;
  return absl::OkStatus();
}

}  // namespace

Task<StatusOr<Recovered>> Recover(JournalContents* contents,
                                  std::optional<JournalPosition> clean_end, bool durable_only) {
  StatusOr<Found> found = co_await FindCheckpoint(contents);
  VLOG_CO_RETURN_IF_ERROR(found);
  Recovered recovered;
  recovered.reach = found->reach;
  recovered.checkpoint_bytes = found->bytes;
  if (found->newest) {
    Checkpoint& checkpoint = *found->newest;
    Status restored = RestoreStreams(checkpoint, contents->segments.front(), &contents->streams);
    VLOG_CO_RETURN_IF_ERROR(restored);
    contents->active = std::make_shared<SegmentIndex>(std::move(checkpoint.index));
    contents->ordinal = checkpoint.ordinal;
    recovered.checkpoint = checkpoint.at;
  } else {
    // Without any checkpoint the journal must be whole from its first segment on.
    recovered.checkpoint = {1, 0};
    contents->active = std::make_shared<SegmentIndex>(1);
  }
  if (clean_end && *clean_end == recovered.checkpoint) {
    recovered.plan.synced = recovered.plan.end = recovered.plan.dropped_end = *clean_end;
    contents->durable_end = *clean_end;
    co_return std::move(recovered);
  }
  StatusOr<std::vector<SegmentBytes>> bytes = co_await ReadSegments(contents, recovered.checkpoint);
  VLOG_CO_RETURN_IF_ERROR(bytes);
  std::optional<JournalPosition> reader_synced;
  if (durable_only) reader_synced = clean_end.value_or(recovered.checkpoint);
  recovered.plan = PlanRecovery(contents->id, *bytes, contents->ordinal, reader_synced);
  Status applied = ApplyPlan(contents, &recovered, durable_only);
  VLOG_CO_RETURN_IF_ERROR(applied);
  co_return std::move(recovered);
}

}  // namespace vlog::storage

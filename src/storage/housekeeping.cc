// The journal's work in the background: segments made ready and recycled, checkpoints.
#include <algorithm>

#include "storage/compactor.h"
#include "storage/journal.h"
#include "storage/scrub_pass.h"

namespace vlog::storage {
namespace {

constexpr uint64_t kStretch = 256 * 1024;  // of blocks written ahead at once
// A segment is prepared ahead by as much as it holds, up to this, so that groups do not catch up
// with the zeros and wait for them.
constexpr uint64_t kMostAhead = 2 << 20;
// As many spare files are kept as segments were begun within this time.
constexpr Duration kSpareTime = std::chrono::seconds(10);
// Large groups pay for their own block allocation; writing zeros first would double the work.
constexpr uint64_t kSmallGroup = 64 * 1024;
constexpr Duration kIndexRetry = std::chrono::seconds(1);
// While the disk has no room for a segment, and nobody asks for one, it is looked at so often.
constexpr Duration kMakeRetry = std::chrono::seconds(1);
// Closed segments whose index is not written yet; with more of them, the writer waits for an index
// before it gets another segment, so that memory and the disk's garbage stay bounded.
constexpr size_t kMostClosed = 3;
// A checkpoint is worth writing when so many times its size was written since.
constexpr uint64_t kWorth = 4;
// The most that the checkpoints of an idle journal write in a second, on average.
constexpr uint64_t kIdleCheckpointRate = uint64_t{64} << 10;
// A checkpoint holds up the next entries for several writes, so a slow disk is idle only after the
// time of so many.
constexpr int64_t kIdleWrites = 20;
constexpr Duration kIdleCheckpointRetry = std::chrono::seconds(30);

}  // namespace

size_t Journal::SparesWanted() const {
  Instant now = env_.scheduler().Now();
  auto recent = std::count_if(rolled_.begin(), rolled_.end(),
                              [now](Instant at) { return now - at < kSpareTime; });
  return full_.ok() && MayWriteIndex() ? std::max<size_t>(recent, 1) : 1;
}

bool Journal::ExtensionDue() const {
  uint64_t ahead = std::clamp(write_end_.offset, kStretch / 2, kMostAhead);
  return last_group_bytes_ < kSmallGroup && written_blocks_ < capacity_ &&
         write_end_.offset >= failed_below_ && write_end_.offset + ahead > written_blocks_;
}

bool Journal::CheckpointDue() const {
  uint64_t apart = std::min(options_.checkpoint_bytes, options_.segment_bytes);
  // Both are there early: a full disk has room for one only in the place of another.
  bool lacks_one = std::min(reach_[0], reach_[1]) == JournalPosition();
  if (lacks_one && contents_.segments.size() > 2) return true;
  if (!stale_checkpoints_.empty()) return true;
  return checkpoint_for_space_ || since_checkpoint_ > std::max(apart, kWorth * checkpoint_bytes_);
}

// A full disk keeps its last space for what frees more.
Instant Journal::IdleCheckpointDue() const {
  if (!last_entry_at_ || !marked_dirty_ || !full_.ok()) return Instant::Max();
  const Duration write = std::max(last_write_time_, load_.Stalled(env_.scheduler().Now()));
  const Duration idle = std::max(options_.idle_checkpoint, kIdleWrites * write);
  return std::max({*last_entry_at_ + idle, idle_checkpoint_from_, index_retry_});
}

Task<void> Journal::HousekeepLoop() {
  while (stopped_.ok() && !writer_done_ && !env_.scheduler().stopping()) {
    for (auto& index : reader_.TakeRebuilt()) closed_.push_back(std::move(index));
    bool behind = closed_.size() > kMostClosed && MayWriteIndex();
    if (!next_ready_ && make_status_.ok() && !behind) {
      co_await MakeNextSegment();
    } else if (checkpoint_for_space_ && MayWriteIndex()) {
      co_await WriteCheckpoint();  // before what only takes space
    } else if (!closed_.empty() && MayWriteIndex()) {
      co_await WriteClosedIndex();
    } else if (CheckpointDue() && MayWriteIndex()) {
      co_await WriteCheckpoint();
    } else if (IdleCheckpointDue() <= env_.scheduler().Now()) {
      co_await WriteCheckpoint();
      const std::chrono::milliseconds pause(checkpoint_bytes_ * 1000 / kIdleCheckpointRate);
      idle_checkpoint_from_ = std::max(idle_checkpoint_from_, env_.scheduler().Now() + pause);
    } else if (reclaim_) {
      // A trim that comes meanwhile asks again.
      reclaim_ = false;
      bool more = co_await ReclaimOne();
      if (more) reclaim_ = true;
    } else if (contents_.files.spares() > SparesWanted()) {
      // A file that cannot be removed is found again when the journal is opened.
      (void)co_await contents_.files.DropSpare();
    } else if (ExtensionDue()) {
      co_await ExtendActive();
    } else if (CompactionDue() <= env_.scheduler().Now()) {
      co_await CompactStep();
    } else {
      Instant until = std::min(CompactionDue(), IdleCheckpointDue());
      if (!MayWriteIndex()) until = std::min(until, index_retry_);
      if (contents_.files.spares() > 1)
        until = std::min(until, env_.scheduler().Now() + kSpareTime);
      if (!full_.ok()) until = std::min(until, make_retry_);
      (void)co_await housekeeping_.Wait(until);
      // Space may have returned.
      if (!full_.ok() && env_.scheduler().Now() >= make_retry_) make_status_ = absl::OkStatus();
    }
  }
}

Task<void> Journal::MakeNextSegment() {
  uint64_t next = contents_.active->segment() + 1;
  // One that an earlier life had ready is there; whether durably, nobody knows.
  bool there = contents_.segments.back() >= next;
  Status made;
  if (there) {
    made = co_await env_.disk().SyncDirectory(contents_.files.directory());
  } else if (compactor_->reserve_in_use()) {
    made = absl::ResourceExhaustedError(
        "cannot create a journal file: compaction is using the last free space");
  } else {
    made = co_await contents_.files.Make(next);
    if (made.ok()) contents_.segments.push_back(next);
  }
  if (absl::IsResourceExhausted(made) && full_.ok()) compactor_->Wake();
  next_ready_ = made.ok();
  make_status_ = made;
  full_ = absl::IsResourceExhausted(made) ? made : absl::OkStatus();
  was_full_ = was_full_ || !full_.ok();
  make_retry_ = env_.scheduler().Now() + kMakeRetry;
  next_segment_.NotifyAll();
}

Task<void> Journal::ExtendActive() {
  std::shared_ptr<env::File> file = file_;
  uint64_t from = written_blocks_;
  uint64_t to = std::min(capacity_, from + kStretch);
  written_blocks_ = to;  // groups that are written meanwhile queue behind the zeros
  Status done = co_await contents_.files.WriteZeros(file, from, to);
  if (done.ok() && file == file_ && solid_blocks_ >= from) solid_blocks_ = to;
  if (!done.ok() && file == file_) failed_below_ = written_blocks_;
  // Without the blocks the next groups allocate their own; a failed sync shows there as well.
  if (absl::IsInternal(done)) StopForGood(std::vector<Pending>(), done);
}

Task<void> Journal::WriteClosedIndex() {
  std::shared_ptr<SegmentIndex> index = closed_.front();
  Status written =
      co_await contents_.files.WriteIndex(index->segment(), EncodeIndexFile(contents_.id, *index));
  if (NoteWritten(written)) closed_.pop_front();
}

Task<void> Journal::WriteCheckpoint() {
  Checkpoint checkpoint;
  checkpoint.at = last_end_;
  checkpoint.ordinal = contents_.ordinal;
  checkpoint.next_stream = contents_.streams.next_id();
  checkpoint.streams = EncodeStreams(contents_.streams);
  checkpoint.index = *contents_.active;
  std::string encoded = EncodeCheckpoint(contents_.id, checkpoint);
  uint64_t size = encoded.size();
  uint64_t covered = since_checkpoint_;
  const std::optional<Instant> last_entry_at = std::exchange(last_entry_at_, std::nullopt);
  size_t older = reach_[0] <= reach_[1] ? 0 : 1;
  if (reach_[0] == reach_[1] && !stale_checkpoints_.empty()) older = *stale_checkpoints_.begin();
  rewriting_ = stale_checkpoints_.erase(older) > 0;
  Status written = co_await contents_.files.WriteCheckpoint(older, encoded);
  if (absl::IsResourceExhausted(written) && checkpoint_for_space_ &&
      reach_[older] < reach_[1 - older]) {
    // The space that waits for this checkpoint is worth more than a second one that may rot.
    reach_[older] = JournalPosition();
    written = co_await contents_.files.WriteCheckpointInstead(older, encoded);
  }
  if (absl::IsResourceExhausted(written) && checkpoint_for_space_) {
    // Reused segments can take all other space, and without a checkpoint none of them is freed.
    Status dropped = co_await compactor_->UseReserve();
    if (dropped.ok()) written = co_await contents_.files.WriteCheckpoint(older, std::move(encoded));
  }
  // Without room for it, the newest one that there is must do for whoever wants space.
  if (checkpoint_for_space_) reclaim_ = true;
  if (std::exchange(rewriting_, false) && !written.ok()) stale_checkpoints_.insert(older);
  if (!NoteWritten(written)) {
    if (!last_entry_at_) last_entry_at_ = last_entry_at;
    idle_checkpoint_from_ = env_.scheduler().Now() + kIdleCheckpointRetry;
    co_return;
  }
  checkpoint_for_space_ = false;
  reach_[older] = checkpoint.at;
  checkpoint_bytes_ = size;
  since_checkpoint_ -= covered;
  compactor_->Wake();
  // A disk that was full may fill again before compaction has its turn.
  if (was_full_ && full_.ok()) (void)co_await compactor_->TopUpReserve();
}

bool Journal::NoteWritten(const Status& written) {
  if (written.ok()) return true;
  if (absl::IsInternal(written)) StopForGood(std::vector<Pending>(), written);
  // Full disk: an index can be made again by a scan, and a crash reads more; try again after a
  // while.
  index_retry_ = env_.scheduler().Now() + kIndexRetry;
  return false;
}

bool Journal::MayWriteIndex() const { return env_.scheduler().Now() >= index_retry_; }

void Journal::ReclaimSoon() {
  reclaim_ = trimmed_ = true;
  compactor_->Wake();
  housekeeping_.NotifyAll();
}

std::unique_ptr<ScrubPass> Journal::NewScrubPass(uint64_t from_segment) {
  return std::make_unique<ScrubPass>(contents_, reader_, from_segment);
}

void Journal::RewriteCheckpoints() {
  stale_checkpoints_ = {0, 1};
  housekeeping_.NotifyAll();
}

bool Journal::IsNeeded(const SegmentIndex& index) {
  for (const auto& [id, end] : index.ends()) {
    Stream* stream = contents_.streams.Find(id);
    if (stream == nullptr || stream->state->trim() >= end) continue;
    held_by_[index.segment()] = {id, end};
    return true;
  }
  return false;
}

uint64_t Journal::ReclaimableBelow() const {
  // What follows the older checkpoint is read again if the newer one rots. While the disk has no
  // room for another, the newest must do.
  JournalPosition needed =
      MayWriteIndex() ? std::min(reach_[0], reach_[1]) : std::max(reach_[0], reach_[1]);
  return needed.segment;
}

Task<bool> Journal::ReclaimOne() {
  std::vector<uint64_t> segments = contents_.segments;
  for (uint64_t segment : segments) {
    if (segment >= last_end_.segment) break;
    if (compactor_->Reads(segment)) continue;
    auto held = held_by_.find(segment);
    if (held != held_by_.end()) {
      Stream* stream = contents_.streams.Find(held->second.first);
      if (stream != nullptr && stream->state->trim() < held->second.second) continue;
    }
    StatusOr<std::shared_ptr<SegmentIndex>> index = co_await reader_.IndexOf(segment);
    if (!index.ok() || IsNeeded(**index)) continue;
    if (segment >= ReclaimableBelow()) {
      checkpoint_for_space_ = true;
      break;
    }
    std::erase(contents_.segments, segment);
    held_by_.erase(segment);
    reader_.Forget(segment);
    std::erase_if(closed_, [&](const auto& closed) { return closed->segment() == segment; });
    Status discarded = co_await contents_.files.Discard(segment, SparesWanted());
    if (absl::IsInternal(discarded)) StopForGood(std::vector<Pending>(), discarded);
    // Without a reserve, the next full disk may have no room for the checkpoint that frees it.
    if (was_full_ && full_.ok() && discarded.ok()) (void)co_await compactor_->TopUpReserve();
    // Space returned: a segment that could not be made may be tried again.
    make_status_ = absl::OkStatus();
    co_return discarded.ok();
  }
  co_return false;
}

// Only a life that has written compacts, because that has raised the format version.
Instant Journal::CompactionDue() const {
  return marked_dirty_ ? compactor_->due() : Instant::Max();
}

Task<void> Journal::CompactStep() {
  bool used_reserve = compactor_->reserve_in_use();
  std::vector<uint64_t> replaced = co_await compactor_->Step(ReclaimableBelow(), !full_.ok());
  const Status& stepped = compactor_->status();
  if (absl::IsInternal(stepped)) StopForGood(std::vector<Pending>(), stepped);
  if (used_reserve && !compactor_->reserve_in_use()) make_status_ = absl::OkStatus();
  // Trims of the inputs were skipped while they were copied.
  if (!replaced.empty() || !stepped.ok()) reclaim_ = true;
  for (uint64_t segment : replaced) {
    held_by_.erase(segment);
    std::erase_if(closed_, [segment](const auto& closed) { return closed->segment() == segment; });
  }
}

Task<void> Journal::CompactBeforeClose() {
  Instant deadline = env_.scheduler().Now() + options_.compact_at_close;
  // On a full disk, the reserve and the first pack may each fail once before the reserve is used.
  int errors = 0;
  while (trimmed_ && errors < 3 && stopped_.ok() && CompactionDue() != Instant::Max() &&
         env_.scheduler().Now() < deadline) {
    co_await CompactStep();
    errors += !compactor_->status().ok();
  }
  co_await compactor_->Abandon();
}

Task<void> Journal::ReclaimAll() {
  while (reclaim_ && stopped_.ok()) {
    reclaim_ = co_await ReclaimOne();
    if (checkpoint_for_space_ && MayWriteIndex()) co_await WriteCheckpoint();
  }
}

Task<uint64_t> Journal::CountFile(uint64_t below) {
  const uint64_t active = contents_.active->segment();
  auto after = std::ranges::lower_bound(contents_.segments, std::min(below, active + 1));
  if (after == contents_.segments.begin()) co_return 0;
  const uint64_t segment = *--after;
  StatusOr<std::shared_ptr<SegmentIndex>> index = contents_.active;
  if (segment != active) index = co_await reader_.IndexOf(segment);
  if (!index.ok() || !(*index)->sized()) co_return segment;
  for (const auto& [id, end] : (*index)->ends()) {
    Stream* stream = contents_.streams.Find(id);
    if (stream == nullptr || stream->size.positions >= stream->untrimmed()) continue;
    const uint64_t from = std::max(stream->state->trim(), (*index)->StartOf(id).value_or(0));
    // The newest positions are counted already.
    const uint64_t to = std::min(end, stream->state->end() - stream->size.positions);
    if (from < to)
      stream->Count(to - from, (*index)->BytesFrom(id, from) / (end - from) * (to - from));
  }
  co_return segment;
}

}  // namespace vlog::storage

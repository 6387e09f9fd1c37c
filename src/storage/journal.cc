#include "storage/journal.h"

#include <algorithm>

#include "storage/compactor.h"
#include "storage/group_limit.h"
#include "storage/state_room.h"

namespace vlog::storage {
namespace {

// About what a mark takes.
constexpr uint64_t kMarkBytes = 256;
// Of the written blocks of a full disk's last segment: what relief alone may use.
constexpr uint64_t kReliefBytes = 128 * 1024;
// States of cursors leave so much of the rest to control entries.
constexpr uint64_t kControlBytes = 64 * 1024;

}  // namespace

Journal::Journal(env::Env& env, std::string directory, JournalOptions options, StateFactory factory)
    : env_(env),
      options_(options),
      contents_(env, std::move(directory), options.segment_bytes, std::move(factory)),
      reader_(contents_),
      compactor_(std::make_unique<Compactor>(env.scheduler(), contents_, reader_)),
      work_(env.scheduler()),
      delivery_(env.scheduler()),
      housekeeping_(env.scheduler()),
      next_segment_(env.scheduler()),
      tasks_(env.scheduler()) {}

Journal::~Journal() = default;

size_t Journal::MaxEntryBytes() const {
  return options_.segment_bytes - kGroupFrameBytes - kFrameHeaderBytes - 1024;
}

size_t Journal::MostMarks() const {
  return std::clamp<uint64_t>(options_.segment_bytes / 4 / kMarkBytes, 1, 32);
}

StreamId Journal::CreateStream(const std::string& kind, const std::string& key, AppendDone done,
                               EntryClass entry_class) {
  StreamId id = contents_.streams.TakeId();
  Append(StreamTable::CreateEntry(id, kind, key), entry_class, std::move(done));
  return id;
}

void Journal::DropStream(StreamId stream, AppendDone done) {
  Append(StreamTable::DropEntry(stream), EntryClass::kRelief, std::move(done));
}

void Journal::Append(Entry entry, EntryClass entry_class, AppendDone done) {
  Status refused = stopped_;
  if (refused.ok() && closing_) refused = absl::CancelledError("the journal is closing");
  if (refused.ok() && entry.meta.size() > UINT16_MAX)
    refused = absl::InvalidArgumentError("the metadata of an entry is limited to 65535 bytes");
  if (refused.ok() && entry.payload.size() + entry.meta.size() > MaxEntryBytes()) {
    refused = absl::InvalidArgumentError(absl::StrCat(
        "an entry of ", entry.payload.size(), " bytes does not fit in a journal file of ",
        options_.segment_bytes, "; open the directory with a larger segment size"));
  }
  if (!refused.ok()) {
    env_.scheduler().Post([done = std::move(done), refused]() mutable { done(refused); });
    return;
  }
  if (queue_.empty()) work_.NotifyAll();
  queued_bytes_ += EntryFrameBytes(entry);
  queue_.push_back({std::move(entry), entry_class, std::move(done), env_.scheduler().Now()});
}

Task<Status> Journal::AppendControl(Entry entry, EntryClass entry_class) {
  auto start = [this, entry = std::move(entry),
                entry_class](async::Completer<Status> completer) mutable {
    Append(std::move(entry), entry_class, std::move(completer));
  };
  return async::Completer<Status>::Await(env_.scheduler(), std::move(start));
}

Task<void> Journal::WriteLoop() {
  group_limit_ = std::make_unique<GroupLimit>(options_.max_group_bytes);
  state_room_ = std::make_shared<StateRoom>(contents_.files.first_stretch() - 3 * kControlBytes);
  while (stopped_.ok() && !env_.scheduler().stopping()) {
    if (!queue_.empty()) {
      load_.Begin(queue_.front().since, env_.scheduler().Now());
      co_await WriteNextGroup(false);
      load_.End(env_.scheduler().Now());
      continue;
    }
    if (closing_) break;
    if (!mark_due_) {
      (void)co_await work_.Wait();
      continue;
    }
    Status woken = co_await work_.Wait(env_.scheduler().Now() + options_.idle_mark);
    if (!queue_.empty() || !absl::IsDeadlineExceeded(woken)) continue;
    load_.Begin(env_.scheduler().Now(), env_.scheduler().Now());
    co_await WriteNextGroup(true);
    load_.End(env_.scheduler().Now());
  }
  writer_done_ = true;
  housekeeping_.NotifyAll();
  delivery_.NotifyAll();
}

Task<void> Journal::WriteNextGroup(bool mark_only) {
  std::vector<Pending> group;
  Status ready = absl::OkStatus();
  if (!mark_only) {
    const Pending& first = queue_.front();
    ready = co_await PrepareToWrite(kGroupFrameBytes + EntryFrameBytes(first.entry),
                                    first.entry_class, state_room_->Admits(first.entry));
    if (ready.ok()) group = TakeGroup();
  } else {
    ready =
        co_await PrepareToWrite(kGroupFrameBytes + MostMarks() * kMarkBytes, EntryClass::kControl);
  }
  if (absl::IsResourceExhausted(ready) || absl::IsUnavailable(ready)) {
    if (mark_only) {
      mark_due_ = false;  // readers find out by themselves, and the next group says it
    } else {
      RefuseLowest(std::move(group), ready);
    }
    co_return;
  }
  if (!ready.ok()) {
    StopForGood(std::move(group), ready);
    co_return;
  }
  GroupHeader header;
  header.synced_up_to = last_end_;
  header.previous_end = last_end_;
  header.ordinal = contents_.ordinal;
  std::vector<Entry> entries;
  if (mark_only) entries = TakeMarks();
  entries.reserve(entries.size() + group.size());
  for (Pending& pending : group) entries.push_back(std::move(pending.entry));
  JournalPosition at = write_end_;
  BytesList data = EncodeGroup(contents_.id, at, header, entries);
  for (size_t i = 0; i < group.size(); ++i) group[i].entry = std::move(entries[i]);
  uint64_t bytes = 0;
  for (const Bytes& part : data) bytes += part.size();
  // Before it leaves: nobody writes zeros over it.
  written_blocks_ = std::max(written_blocks_, at.offset + bytes);
  last_group_bytes_ = bytes;
  const bool full = !mark_only && !queue_.empty() &&
                    bytes + EntryFrameBytes(queue_.front().entry) > group_limit_->bytes();
  const Instant began = env_.scheduler().Now();
  Status written = co_await file_->WriteTail(at.offset, std::move(data));
  if (written.ok()) written = CheckNotRemoved();
  if (written.ok()) {
    mark_due_ = !group.empty() || !unmarked_.empty();
    last_write_time_ = env_.scheduler().Now() - began;
    group_limit_->Wrote(bytes, full, last_write_time_);
    Complete(std::move(group), at, bytes);
  } else if (absl::IsResourceExhausted(written)) {
    failed_below_ = written_blocks_;
    // What control entries need is in the next segment, whose blocks are written.
    if (next_ready_) capacity_ = write_end_.offset;
    if (mark_only) mark_due_ = false;
    RefuseLowest(std::move(group), written);
  } else {
    StopForGood(std::move(group), written);
  }
}

uint64_t Journal::ControlEnd() const {
  uint64_t relief = std::min(kReliefBytes, options_.segment_bytes / 8);
  return solid_blocks_ - std::min(solid_blocks_, relief);
}

// Whether a group of this class may end there, in the active segment.
bool Journal::HasRoom(EntryClass entry_class, uint64_t end, bool state) const {
  // Data waits until there is room behind it for the others, should the disk be full: a further
  // segment, or blocks of this one, which has them from the start if it was recycled.
  if (next_ready_ || entry_class == EntryClass::kRelief) return true;
  if (solid_blocks_ >= end + std::min(contents_.files.first_stretch(), options_.segment_bytes / 2))
    return true;
  if (state && !full_.ok() && end + kControlBytes <= ControlEnd()) return true;
  return entry_class == EntryClass::kControl && (full_.ok() || end <= ControlEnd());
}

Task<Status> Journal::PrepareToWrite(uint64_t bytes, EntryClass entry_class, bool state) {
  if (!marked_dirty_) {
    Status dirty = co_await WriteMeta(std::nullopt);
    VLOG_CO_RETURN_IF_ERROR(dirty);
    marked_dirty_ = true;
    housekeeping_.NotifyAll();
  }
  for (;;) {
    uint64_t end = write_end_.offset + bytes;
    bool fits = end <= capacity_;
    if (fits && HasRoom(entry_class, end, state)) co_return absl::OkStatus();
    Status done = co_await AwaitNextSegment();
    VLOG_CO_RETURN_IF_ERROR(done);
    if (fits) continue;
    done = co_await Roll();
    VLOG_CO_RETURN_IF_ERROR(done);
    VLOG_CO_RETURN_IF_ERROR(stopped_);
  }
}

Task<Status> Journal::AwaitNextSegment() {
  VLOG_CO_RETURN_IF_ERROR(stopped_);
  if (next_ready_) co_return absl::OkStatus();
  bool again = absl::IsResourceExhausted(make_status_) || absl::IsUnavailable(make_status_);
  if (again) make_status_ = absl::OkStatus();  // space may have returned
  housekeeping_.NotifyAll();
  while (!next_ready_ && make_status_.ok()) {
    Status waited = co_await next_segment_.Wait();
    VLOG_CO_RETURN_IF_ERROR(waited);
    VLOG_CO_RETURN_IF_ERROR(stopped_);
  }
  co_return make_status_;
}

Task<Status> Journal::Roll() {
  uint64_t next = contents_.active->segment() + 1;
  StatusOr<std::shared_ptr<env::File>> file =
      co_await contents_.files.Open(next, env::OpenMode::kReadWrite);
  VLOG_CO_RETURN_IF_ERROR(file);
  StatusOr<uint64_t> size = co_await (*file)->Size();
  VLOG_CO_RETURN_IF_ERROR(size);
  closed_.push_back(contents_.active);
  reader_.Remember(contents_.active);
  contents_.BeginSegment(next);
  file_ = *file;
  written_blocks_ = solid_blocks_ = *size;
  failed_below_ = 0;
  capacity_ = options_.segment_bytes;
  write_end_ = {next, 0};
  next_ready_ = false;
  rolled_.push_back(env_.scheduler().Now());
  if (rolled_.size() > SegmentFiles::kMostSpares) rolled_.pop_front();
  housekeeping_.NotifyAll();
  co_return absl::OkStatus();
}

std::vector<Journal::Pending> Journal::TakeGroup() {
  std::vector<Pending> group;
  group.reserve(queue_.size());
  if (full_.ok()) state_room_->Reset();
  uint64_t most = std::min(group_limit_->bytes(), capacity_ - write_end_.offset);
  uint64_t bytes = kGroupFrameBytes;
  while (!queue_.empty()) {
    Pending& next = queue_.front();
    uint64_t size = EntryFrameBytes(next.entry);
    if (!group.empty() && bytes + size > most) break;
    // What the first one may use, others may not.
    const bool state = !full_.ok() && state_room_->Admits(next.entry);
    if (!group.empty() && !HasRoom(next.entry_class, write_end_.offset + bytes + size, state))
      break;
    if (state) state_room_->Charge(next.entry);
    bytes += size;
    queued_bytes_ -= size;
    group.push_back(std::move(next));
    queue_.pop_front();
  }
  return group;
}

std::vector<Entry> Journal::TakeMarks() {
  // Bounded like any group; what does not fit is in the next mark.
  std::vector<Entry> marks;
  while (!unmarked_.empty() && marks.size() < MostMarks()) {
    StreamId id = *unmarked_.begin();
    unmarked_.erase(unmarked_.begin());
    if (Stream* stream = contents_.streams.Find(id)) {
      marks.push_back(StreamTable::MarkEntry(*stream));
    }
  }
  return marks;
}

void Journal::Complete(std::vector<Pending> group, JournalPosition at, uint64_t bytes) {
  write_end_ = last_end_ = {at.segment, at.offset + bytes};
  solid_blocks_ = std::max(solid_blocks_, write_end_.offset);
  contents_.durable_end = last_end_;
  ++stats_.groups;
  stats_.entries += group.size();
  stats_.bytes += bytes;
  since_checkpoint_ += bytes;
  if (progress_ && !group.empty()) progress_(last_end_);
  // All is applied before anybody hears of it, so that a caller who looks finds it.
  for (Pending& pending : group) {
    contents_.ordinal += pending.entry.count;
    if (pending.entry.count > 0) unmarked_.insert(pending.entry.stream);
    Status applied = contents_.Apply(pending.entry, at.offset + kGroupFrameBytes);
    at.offset += EntryFrameBytes(pending.entry);
    VLOG_CHECK(applied.ok(), Message(applied));
  }
  // Told by a task of their own: the next group is on its way to the disk while the callers of this
  // one do what they do.
  if (delivered_.empty()) delivery_.NotifyAll();
  for (Pending& pending : group) delivered_.push_back(std::move(pending.done));
  const bool is_first = !group.empty() && !std::exchange(last_entry_at_, env_.scheduler().Now());
  if (is_first || CheckpointDue() || ExtensionDue()) housekeeping_.NotifyAll();
}

Task<void> Journal::DeliverLoop() {
  while (!writer_done_ || !delivered_.empty()) {
    Deliver();
    if (writer_done_) continue;
    Status waited = co_await delivery_.Wait();
    if (!waited.ok()) break;
  }
}

void Journal::Deliver() {
  while (!delivered_.empty()) {
    AppendDone done = std::move(delivered_.front());
    delivered_.pop_front();
    done(absl::OkStatus());
  }
}

void Journal::StopForGood(std::vector<Pending> group, const Status& why) {
  Deliver();
  if (stopped_.ok()) {
    stopped_ = absl::InternalError(
        "the journal has stopped after an error; fix the disk and reopen the data directory (" +
        Message(why) + ")");
  }
  Status unknown = absl::UnknownError(Message(stopped_));
  queued_bytes_ = 0;
  for (Pending& pending : group) pending.done(unknown);
  for (Pending& pending : std::exchange(queue_, {})) pending.done(stopped_);
  housekeeping_.NotifyAll();
  next_segment_.NotifyAll();
  work_.NotifyAll();
}

Task<Status> Journal::Close() {
  closing_ = true;
  work_.NotifyAll();
  housekeeping_.NotifyAll();
  co_await tasks_.Join();
  Deliver();
  VLOG_CO_RETURN_IF_ERROR(stopped_);
  if (env_.scheduler().stopping()) co_return absl::CancelledError("the process is stopping");
  for (Pending& pending : std::exchange(queue_, {})) {
    pending.done(absl::CancelledError("the journal is closing"));
  }
  // A life that wrote nothing leaves the files alone, unless it has settled what a crash left.
  if (!marked_dirty_ && !mark_due_) co_return absl::OkStatus();
  // What there is no room for can be made again.
  index_retry_ = Instant();
  for (auto& index : reader_.TakeRebuilt()) closed_.push_back(std::move(index));
  while (!closed_.empty() && MayWriteIndex()) co_await WriteClosedIndex();
  if (MayWriteIndex()) co_await WriteCheckpoint();
  co_await ReclaimAll();
  co_await CompactBeforeClose();
  while (contents_.files.spares() > 1) (void)co_await contents_.files.DropSpare();
  VLOG_CO_RETURN_IF_ERROR(stopped_);
  // Also where a full disk had no room for the checkpoint: no mark follows the last group, and this
  // takes no space.
  co_return co_await WriteMeta(last_end_);
}

}  // namespace vlog::storage

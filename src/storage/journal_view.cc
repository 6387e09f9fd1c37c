#include "storage/journal_view.h"

#include <algorithm>

#include "storage/recovery.h"
#include "storage/scrub_pass.h"
#include "storage/state_file.h"

namespace vlog::storage {
namespace {

constexpr uint64_t kViewChunk = 256 * 1024;
// A writer that lives and has room leaves a mark within JournalOptions::idle_mark.
constexpr Duration kPatience = std::chrono::milliseconds(30);
constexpr Duration kLook = std::chrono::milliseconds(5);

Status OpenAgain() {
  return absl::UnavailableError(
      "the journal file being read was recycled or is corrupt; reopen the data directory");
}

}  // namespace

JournalView::JournalView(env::Env& env, std::string directory, StateFactory factory)
    : scheduler_(env.scheduler()),
      contents_(env, std::move(directory), UINT64_MAX, std::move(factory)),
      reader_(contents_),
      refreshed_(env.scheduler()) {}

Task<StatusOr<std::unique_ptr<JournalView>>> JournalView::Open(env::Env& env, std::string directory,
                                                               StateFactory factory) {
  std::unique_ptr<JournalView> view(new JournalView(env, directory, std::move(factory)));
  StatusOr<std::unique_ptr<StateFile>> meta_file =
      co_await StateFile::Open(env, MetaFileName(directory), env::OpenMode::kRead);
  VLOG_CO_RETURN_IF_ERROR(meta_file);
  StatusOr<JournalMeta> meta = DecodeMeta((*meta_file)->value());
  VLOG_CO_RETURN_IF_ERROR(meta);
  JournalContents& contents = view->contents_;
  contents.id = meta->id;
  StatusOr<std::vector<uint64_t>> segments = co_await contents.files.List(true);
  VLOG_CO_RETURN_IF_ERROR(segments);
  if (segments->empty())
    co_return absl::NotFoundError("the journal is empty: its directory has no journal files");
  contents.segments = *std::move(segments);
  StatusOr<Recovered> recovered = co_await Recover(&contents, meta->clean_end, true);
  VLOG_CO_RETURN_IF_ERROR(recovered);
  for (auto& index : recovered->unwritten) view->reader_.Remember(std::move(index));
  view->scan_end_ = view->last_end_ = view->synced_ = contents.durable_end;
  Status fresh = co_await view->Refresh();
  VLOG_CO_RETURN_IF_ERROR(fresh);
  while (view->in_doubt()) {
    Status slept = co_await env.scheduler().Sleep(kLook);
    VLOG_CO_RETURN_IF_ERROR(slept);
    fresh = co_await view->Refresh();
    VLOG_CO_RETURN_IF_ERROR(fresh);
  }
  co_return std::move(view);
}

// What seems lost may have been moved into a pack by the writer.
Task<StatusOr<JournalRead>> JournalView::Read(StreamId stream, uint64_t from, uint64_t to,
                                              size_t max_bytes) {
  for (;;) {
    std::map<uint64_t, PackName> packs = contents_.files.packs();
    StatusOr<JournalRead> read = co_await reader_.Read(stream, from, to, max_bytes);
    if (!read.ok() || !read->entries.empty()) co_return read;
    StatusOr<std::vector<uint64_t>> listed = co_await Relist();
    VLOG_CO_RETURN_IF_ERROR(listed);
    if (packs == contents_.files.packs()) co_return read;
  }
}

Task<StatusOr<std::vector<Damage>>> JournalView::Verify() {
  ScrubPass pass(contents_, reader_, 0);
  while (!pass.done()) {
    Status stepped = co_await pass.Step();
    VLOG_CO_RETURN_IF_ERROR(stepped);
  }
  co_return pass.TakeDamage();
}

Task<StatusOr<std::vector<uint64_t>>> JournalView::Relist() {
  std::map<uint64_t, PackName> packs = contents_.files.packs();
  StatusOr<std::vector<uint64_t>> segments = co_await contents_.files.List(true);
  VLOG_CO_RETURN_IF_ERROR(segments);
  if (packs != contents_.files.packs()) {
    reader_.FilesChanged(contents_.segments);
    contents_.segments = *segments;
  }
  co_return segments;
}

Task<Status> JournalView::Refresh() {
  while (refreshing_) {
    Status waited = co_await refreshed_.Wait();
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  refreshing_ = true;
  Status taken = co_await TakeNew();
  refreshing_ = false;
  refreshed_.NotifyAll();
  co_return taken;
}

Task<Status> JournalView::TakeNew() {
  for (;;) {
    StatusOr<bool> more = co_await TakeGroup();
    VLOG_CO_RETURN_IF_ERROR(more);
    if (!*more) more = co_await EnterNextSegment();
    VLOG_CO_RETURN_IF_ERROR(more);
    if (!*more) break;
  }
  Status settled = co_await SettleDoubt();
  VLOG_CO_RETURN_IF_ERROR(settled);
  co_return ApplyDurable();
}

Task<Status> JournalView::SettleDoubt() {
  Instant now = scheduler_.Now();
  if (!in_doubt()) {
    if (!seen_.empty()) doubt_end_ = seen_.back().frame.end();
    doubt_since_ = now;
    co_return absl::OkStatus();
  }
  if (now < doubt_since_ + kPatience) co_return absl::OkStatus();
  // A group behind it would have been its mark: it is still the last one.
  JournalPosition begin{doubt_end_.segment, seen_.back().group_offset};
  JournalPosition end = std::exchange(doubt_end_, JournalPosition());
  VLOG_CHECK(begin.segment == scan_end_.segment, "file_ holds the last group");
  Status synced = co_await file_->Sync();
  // Not certain, then: not shown. The next look begins the doubt again.
  if (!synced.ok()) co_return absl::OkStatus();
  StatusOr<std::vector<Seen>> again = co_await ReadGroup(begin);
  VLOG_CO_RETURN_IF_ERROR(again);
  if (!again->empty() && again->back().frame.end() == end) {
    synced_ = std::max(synced_, end);
    co_return absl::OkStatus();
  }
  // Its writer's sync had failed: the disk never had it.
  while (!seen_.empty() && seen_.back().frame.at >= begin) {
    if (seen_.back().frame.group) last_end_ = seen_.back().frame.group->previous_end;
    seen_.pop_back();
  }
  scan_end_ = begin;
  co_return absl::OkStatus();
}

Task<StatusOr<bool>> JournalView::TakeGroup() {
  if (file_ == nullptr) {
    if (contents_.files.IsPack(scan_end_.segment)) co_return OpenAgain();
    StatusOr<std::shared_ptr<env::File>> file =
        co_await contents_.files.Open(scan_end_.segment, env::OpenMode::kRead);
    if (absl::IsNotFound(file.status())) co_return OpenAgain();
    VLOG_CO_RETURN_IF_ERROR(file);
    file_ = *file;
  }
  StatusOr<std::vector<Seen>> group = co_await ReadGroup(scan_end_);
  VLOG_CO_RETURN_IF_ERROR(group);
  if (group->empty()) co_return false;
  scan_end_ = last_end_ = group->back().frame.end();
  std::move(group->begin(), group->end(), std::back_inserter(seen_));
  co_return true;
}

Task<StatusOr<std::vector<JournalView::Seen>>> JournalView::ReadGroup(JournalPosition start) {
  std::vector<Seen> group;
  StatusOr<Bytes> data = co_await file_->Read(start.offset, kViewChunk);
  // A bad sector may lie beyond the group.
  if (absl::IsDataLoss(data.status())) data = co_await file_->Read(start.offset, kGroupFrameBytes);
  VLOG_CO_RETURN_IF_ERROR(data);
  Frame frame;
  FrameState state = DecodeFrame(contents_.id, start, *data, &frame);
  if (state != FrameState::kValid || !frame.group) co_return std::move(group);
  // True even if the rest of the group never comes.
  synced_ = std::max(synced_, frame.group->synced_up_to);
  uint64_t group_bytes = frame.bytes + frame.group->body_bytes;
  if (group_bytes > data->size()) {
    data = co_await file_->Read(start.offset, group_bytes);
    VLOG_CO_RETURN_IF_ERROR(data);
  }
  // A group counts as a whole: it may be only half written yet.
  uint64_t used = 0;
  while (used < group_bytes && used < data->size()) {
    JournalPosition at{start.segment, start.offset + used};
    Frame next;
    if (DecodeFrame(contents_.id, at, data->Slice(used, data->size() - used), &next) !=
        FrameState::kValid) {
      break;
    }
    used += next.bytes;
    group.push_back({std::move(next), start.offset});
  }
  if (used != group_bytes) group.clear();
  co_return std::move(group);
}

Task<StatusOr<bool>> JournalView::EnterNextSegment() {
  for (uint64_t next = scan_end_.segment + 1;; ++next) {
    if (contents_.files.IsPack(next)) co_return OpenAgain();
    StatusOr<std::shared_ptr<env::File>> file =
        co_await contents_.files.Open(next, env::OpenMode::kRead);
    if (absl::IsNotFound(file.status())) {
      // The writer has the next segment ready before it needs it, unless its disk is full or that
      // one is long gone.
      if (next > scan_end_.segment + 1) co_return false;
      StatusOr<std::vector<uint64_t>> listed = co_await Relist();
      VLOG_CO_RETURN_IF_ERROR(listed);
      bool made_since = std::binary_search(listed->begin(), listed->end(), next);
      if (listed->empty() || (listed->back() > next && !made_since)) co_return OpenAgain();
      co_return false;
    }
    VLOG_CO_RETURN_IF_ERROR(file);
    StatusOr<Bytes> data = co_await (*file)->Read(0, kGroupFrameBytes);
    VLOG_CO_RETURN_IF_ERROR(data);
    Frame frame;
    JournalPosition start{next, 0};
    FrameState state = DecodeFrame(contents_.id, start, *data, &frame);
    // A writer passes over a segment for whose first group the disk had no room.
    if (state != FrameState::kValid || !frame.group) continue;
    if (frame.group->previous_end == last_end_) {
      synced_ = std::max(synced_, frame.group->synced_up_to);
      file_ = *file;
      scan_end_ = start;
      std::vector<uint64_t>& segments = contents_.segments;
      if (!std::binary_search(segments.begin(), segments.end(), next)) segments.push_back(next);
      co_return true;
    }
    // The rest of this segment was written meanwhile, or it is not what it was.
    StatusOr<bool> more = co_await TakeGroup();
    if (more.ok() && !*more) co_return OpenAgain();
    co_return more;
  }
}

Status JournalView::ApplyDurable() {
  while (!seen_.empty() && seen_.front().frame.at < synced_) {
    Seen seen = std::move(seen_.front());
    seen_.pop_front();
    if (seen.frame.at.segment != contents_.active->segment()) {
      reader_.Remember(contents_.active);
      contents_.BeginSegment(seen.frame.at.segment);
    }
    contents_.durable_end = seen.frame.end();
    if (seen.frame.group) continue;
    Status applied = contents_.Apply(seen.frame.entry, seen.frame.at.offset);
    VLOG_RETURN_IF_ERROR(applied);
  }
  return absl::OkStatus();
}

bool IsFileGone(const Status& status) { return status == OpenAgain(); }

}  // namespace vlog::storage

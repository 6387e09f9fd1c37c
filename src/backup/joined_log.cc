#include "backup/joined_log.h"

#include <algorithm>
#include <optional>
#include <utility>

namespace vlog::backup {
namespace {

class JoinedLog final : public keep::LogSource {
 public:
  using Item = StatusOr<virtuallog::ReadItem>;
  JoinedLog(std::unique_ptr<keep::LogSource> disks, ArchivedPart archive)
      : disks_(std::move(disks)), archive_(archive) {}

  Task<Status> Align() {
    StatusOr<Extent> stored = co_await archive_.source->Measure();
    VLOG_CO_RETURN_IF_ERROR(stored);
    StatusOr<Extent> local = co_await disks_->Measure();
    VLOG_CO_RETURN_IF_ERROR(local);
    extent_ = *local;
    archive_end_ = stored->tail;
    confirmed_ = local->confirmed;
    StatusOr<bool> foreign = co_await Differ(std::min(confirmed_, archive_end_));
    VLOG_CO_RETURN_IF_ERROR(foreign);
    if (*foreign || (extent_.ended && archive_end_ > extent_.tail)) {
      archive_end_ = std::min(archive_end_, archive_.known_end);
      archive_.floor = Lsn();
      stored->ended.reset();
    }
    StatusOr<bool> superseded = co_await Differ(std::min(extent_.tail, archive_end_));
    VLOG_CO_RETURN_IF_ERROR(superseded);
    if (*superseded || stored->ended) extent_.tail = confirmed_;
    disks_end_ = extent_.tail;
    extent_.tail = std::max(extent_.tail, archive_end_);
    extent_.confirmed = std::max(confirmed_, archive_end_);
    if (stored->ended && extent_.tail == archive_end_) extent_.ended = stored->ended;
    co_return absl::OkStatus();
  }

  SegmentIndex born() const override { return disks_->born(); }
  Task<StatusOr<Extent>> Measure() override { co_return extent_; }
  void Seek(Lsn to) override { next_ = to; }

  Task<Item> Next() override {
    Item item = virtuallog::ReadItem{{}, virtuallog::Gap{next_, archive_.floor}};
    if (next_ >= archive_.floor) item = co_await ReadEither();
    if (item.ok()) next_ = item->gap ? item->gap->end : item->runs.back().end;
    co_return item;
  }

 private:
  static bool IsLost(const Item& item) {
    return item.ok() && item->gap && item->gap->why == virtuallog::Gap::Why::kDataLoss;
  }

  Task<Item> ReadEither() {
    bool unsure = next_ >= confirmed_ && next_ < archive_end_;
    Lsn end = next_ < confirmed_ ? confirmed_ : disks_end_;
    Item local = co_await Read(disks_.get(), next_, end);
    if (!local.ok() || next_ >= archive_end_) co_return local;
    if (!IsLost(local) && (local->gap || !unsure)) co_return local;
    Item stored = co_await Read(archive_.source, next_, archive_end_);
    if (!stored.ok() || !stored->gap) co_return stored;
    // The disks' records are not confirmed here, so the gap stands.
    Lsn gap_end = std::min(stored->gap->end, local->gap ? local->gap->end : kMaxLsn);
    co_return virtuallog::ReadItem{
        {}, virtuallog::Gap{next_, gap_end, virtuallog::Gap::Why::kDataLoss}};
  }

  static Task<Item> Read(keep::LogSource* source, Lsn at, Lsn end) {
    Item item =
        virtuallog::ReadItem{{}, virtuallog::Gap{at, kMaxLsn, virtuallog::Gap::Why::kDataLoss}};
    if (at >= end) co_return item;
    source->Seek(at);
    item = co_await source->Next();
    if (item.ok()) keep::CutRuns(end, &item->runs);
    if (IsLost(item)) item->gap->end = std::min(item->gap->end, end);
    co_return item;
  }

  // Whether both have the record before `end`, and it is not the same.
  Task<StatusOr<bool>> Differ(Lsn end) {
    if (end == Lsn()) co_return false;
    Item local = co_await Read(disks_.get(), Lsn(end.value() - 1), end);
    VLOG_CO_RETURN_IF_ERROR(local);
    Item stored = co_await Read(archive_.source, Lsn(end.value() - 1), end);
    VLOG_CO_RETURN_IF_ERROR(stored);
    co_return !local->gap && !stored->gap && local->runs[0].first_id != stored->runs[0].first_id;
  }

  const std::unique_ptr<keep::LogSource> disks_;
  ArchivedPart archive_;
  Extent extent_;
  Lsn confirmed_;  // by the disks
  Lsn disks_end_;
  Lsn archive_end_;
  Lsn next_;
};

}  // namespace

Task<StatusOr<std::unique_ptr<keep::LogSource>>> JoinArchive(std::unique_ptr<keep::LogSource> disks,
                                                             ArchivedPart archive) {
  auto joined = std::make_unique<JoinedLog>(std::move(disks), archive);
  Status aligned = co_await joined->Align();
  VLOG_CO_RETURN_IF_ERROR(aligned);
  co_return std::move(joined);
}

}  // namespace vlog::backup

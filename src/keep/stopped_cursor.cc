#include "keep/stopped_cursor.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "virtuallog/consumer_log.h"

namespace vlog::keep {
namespace {

using virtuallog::ConsumerState;

class StoppedCursor final : public LogSource {
 public:
  StoppedCursor(LogSource* table, virtuallog::RecordRun stop)
      : table_(table), stop_(std::move(stop)) {}

  Task<StatusOr<Extent>> Measure() override {
    StatusOr<Extent> extent = co_await table_->Measure();
    if (extent.ok()) extent->tail = extent->confirmed = stop_.end;
    co_return extent;
  }

  Task<StatusOr<virtuallog::ReadItem>> Next() override {
    StatusOr<virtuallog::ReadItem> item = virtuallog::ReadItem{{stop_}};
    if (next_ >= stop_.begin) co_return item;
    item = co_await table_->Next();
    VLOG_CO_RETURN_IF_ERROR(item);
    // The table may go on beyond the moment that is restored.
    CutRuns(stop_.begin, &item->runs);
    if (std::optional<virtuallog::Gap>& gap = item->gap) {
      next_ = gap->end = std::min(gap->end, stop_.begin);
    } else {
      next_ = item->runs.back().end;
    }
    co_return item;
  }

  void Seek(Lsn to) override { table_->Seek(next_ = to); }

 private:
  LogSource* const table_;
  const virtuallog::RecordRun stop_;
  Lsn next_;
};

// Stray records may follow the newest state.
Task<StatusOr<std::optional<ConsumerState>>> FindNewestState(TableRestore* table) {
  const Lsn first = table->restored().origin.keeping.floor;
  std::optional<ConsumerState> newest;
  Lsn end = table->restored().origin.base;
  for (uint64_t span = 1; !newest && end > first; span *= 2) {
    const Lsn from(end.value() - std::min(span, end - first));
    table->Seek(from);
    for (Lsn next = from; next < end;) {
      StatusOr<virtuallog::ReadItem> item = co_await table->Next();
      VLOG_CO_RETURN_IF_ERROR(item);
      const std::optional<virtuallog::Gap>& gap = item->gap;
      next = gap ? gap->end : item->runs.back().end;
      CutRuns(end, &item->runs);
      for (const virtuallog::RecordRun& run : item->runs) {
        run.ForEach([&newest](Lsn, std::string_view record) {
          if (auto state = virtuallog::DecodeState(record); state.ok()) newest = *std::move(state);
        });
      }
    }
    end = from;
  }
  co_return newest;
}

}  // namespace

Task<StatusOr<std::unique_ptr<LogSource>>> StopCursor(TableRestore* table) {
  const StatusOr<std::optional<ConsumerState>> found = co_await FindNewestState(table);
  VLOG_CO_RETURN_IF_ERROR(found);
  const std::optional<ConsumerState>& state = *found;
  if (!state) co_return std::unique_ptr<LogSource>();
  co_return std::make_unique<StoppedCursor>(
      table, virtuallog::StopRecordOf(*state, table->restored().origin.base));
}

}  // namespace vlog::keep

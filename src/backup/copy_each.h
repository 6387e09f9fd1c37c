// Copies many logs at a time, so that they share their fsyncs and round trips.
#ifndef VLOG_BACKUP_COPY_EACH_H_
#define VLOG_BACKUP_COPY_EACH_H_

#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "async/for_each.h"
#include "backup/manifest.h"

namespace vlog::backup {

// A copy of a live log holds one read of about 1 MiB, and shares the read-ahead of its process.
inline constexpr size_t kLogsAtOnce = 32;

// No summary: the log is left out.
using CopyOutcome = StatusOr<std::optional<SavedLog>>;
using CopyAt = std::function<Task<CopyOutcome>(size_t index)>;

class EachCopy {
 public:
  // `tell` gets the summaries in the order of their indexes.
  EachCopy(CopyAt copy, std::function<void(const SavedLog&)> tell, size_t at_once = kLogsAtOnce)
      : copy_(std::move(copy)), tell_(std::move(tell)), at_once_(at_once) {}

  // Copies the logs from where the last call ended up to `end`. After an error no further copy
  // begins, and it returns that of the lowest index.
  Task<Status> RunTo(async::Scheduler* scheduler, size_t end) {
    const async::IndexedWork work = [this, first = told_](size_t i) { return Copy(first + i); };
    co_await async::ForEach(scheduler, end - told_, at_once_, work);
    co_return ended_.empty() ? absl::OkStatus() : ended_.begin()->second.status();
  }

 private:
  Task<void> Copy(size_t index) {
    if (failed_) co_return;
    CopyOutcome outcome = co_await copy_(index);
    failed_ = failed_ || !outcome.ok();
    ended_.emplace(index, std::move(outcome));
    for (auto next = ended_.begin(); next != ended_.end() && next->first == told_; ++told_) {
      if (!next->second.ok()) break;
      if (const std::optional<SavedLog>& saved = *next->second) tell_(*saved);
      next = ended_.erase(next);
    }
  }

  const CopyAt copy_;
  const std::function<void(const SavedLog&)> tell_;
  const size_t at_once_;
  std::map<size_t, CopyOutcome> ended_;  // and not told yet
  size_t told_ = 0;
  bool failed_ = false;
};

}  // namespace vlog::backup

#endif  // VLOG_BACKUP_COPY_EACH_H_

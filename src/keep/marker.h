// Samples the tail and the size of a log, and writes those marks into its chain.
#ifndef VLOG_KEEP_MARKER_H_
#define VLOG_KEEP_MARKER_H_

#include <optional>

#include "keep/context.h"

namespace vlog::keep {

// Thread rule: the Env's executor, one call at a time. The context and the log outlive it.
class Marker {
 public:
  Marker(Context& context, virtuallog::SharedLog& log) : context_(context), log_(log) {}

  // Marks the tail, and counts the bytes of new records while a limit needs them.
  Task<Status> Sample();
  // Writes new marks if that is due, or with `now` in any case.
  Task<Status> Flush(bool now);

  // Another keeper may have begun to count from zero meanwhile.
  void ForgetSizes();

  // `keeping` with the marks that are not written yet.
  virtuallog::Keeping With(virtuallog::Keeping keeping) const;
  // The finest marks that are known for the records that are not archived.
  virtuallog::Marks Times(const virtuallog::Keeping& keeping) const;
  // Of the last sample.
  Lsn tail() const { return tail_; }
  WallTime time() const { return time_; }
  bool counting() const { return counted_ && counted_->lsn < tail_; }

 private:
  Task<Status> Count();

  Context& context_;
  virtuallog::SharedLog& log_;
  Lsn tail_;
  WallTime time_;
  virtuallog::Marks times_;  // one for each sample; dropped once written and archived
  virtuallog::Marks sizes_;
  std::optional<virtuallog::Mark> counted_;
  bool counts_all_ = false;  // also evicted records, for the retention
  std::optional<Instant> flushed_at_;
};

}  // namespace vlog::keep

#endif  // VLOG_KEEP_MARKER_H_

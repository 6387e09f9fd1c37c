// Copies records into one sealed segment on the nodes, and reads it back.
//
// The loglet's ID and the batches follow from the records alone, so any process can continue an
// interrupted copy. Only a chain makes the segment count.
#ifndef VLOG_KEEP_REFILL_H_
#define VLOG_KEEP_REFILL_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "keep/context.h"
#include "keep/log_source.h"

namespace vlog::keep {

// Thread rule: the Env's executor, one call at a time. The context and the source outlive it.
// After an error it is not called again.
class Refill final : private LogSink {
 public:
  struct Order {
    std::string log;
    virtuallog::Segment segment;  // with its index, base, reason and author
    Lsn end;
    std::string content;  // equal only for the same records
    loglets::Policy policy;
  };
  Refill(Context& context, LogSource& source, Order order)
      : context_(context), source_(source), order_(std::move(order)) {}

  // Works for about a second, and reports `done`, the progress and the gaps. Errors are those of
  // the source and of loglets::Filler, and kAborted: the copy does not read back.
  Task<StatusOr<virtuallog::KeepReply>> Step();
  const virtuallog::Segment& segment() const { return order_.segment; }

 private:
  Lsn position() const override { return position_; }
  Task<Status> Write(std::vector<virtuallog::RecordRun> runs) override;
  Task<Status> Skip(virtuallog::Gap gap) override;

  Task<Status> Begin();
  Task<Status> Fill(Instant until);
  Task<Status> ReadBack();
  void EndBatch();
  Task<Status> Flush();
  LogletId id() const { return {order_.log, segment().index, segment().made.id}; }
  Offset OffsetOf(Lsn lsn) const { return Offset(lsn - segment().base); }

  Context& context_;
  LogSource& source_;
  Order order_;
  loglets::LogletKind* kind_ = nullptr;
  std::unique_ptr<loglets::Filler> filler_;
  Lsn position_;
  std::optional<BatchBuilder> batch_;  // ends at position_
  RecordId next_id_;                   // that would continue it
  std::vector<loglets::StoredBatch> batches_;
  std::shared_ptr<loglets::Loglet> filled_;
  Lsn checked_;
  Instant stalled_since_ = Instant::Max();  // the verification
  virtuallog::KeepReply progress_;
};

}  // namespace vlog::keep

#endif  // VLOG_KEEP_REFILL_H_

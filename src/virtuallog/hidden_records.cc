#include "virtuallog/hidden_records.h"

#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "env/inspector.h"
#include "virtuallog/reconciler_core.h"
#include "virtuallog/swap_guard.h"

namespace vlog::virtuallog {
namespace {

// A writer's later appends wait behind the one whose copies it waits for.
constexpr Duration kCopiesTimeout = std::chrono::seconds(3);

}  // namespace

bool HasCopies(const LogContext& context, SegmentIndex index) {
  const Segment* segment = context.chain()->Find(index);
  return segment == nullptr || segment->least_copies == 0 ||
         HasCopies(segment->least_copies, NeedsOfProposal(context.factory(), segment->made),
                   context.chain()->policy());
}

Task<bool> AwaitCopies(LogContext& context, SegmentIndex segment) {
  const Instant until =
      context.env().scheduler().Now() + context.round_trip().Handover(kCopiesTimeout);
  // Only a chain in which the segment is sealed has its mark. A node that answers for a writer may
  // not have seen that chain yet.
  if (context.chain()->last().index <= segment) (void)co_await context.Refresh();
  if (context.chain()->last().index <= segment) co_return false;
  for (Status changed; changed.ok() && !HasCopies(context, segment);)
    changed = co_await context.AwaitChange(context.version(), until);
  co_return HasCopies(context, segment);
}

Task<StatusOr<Lsn>> FindFirstHidden(LogContext& context, Lsn tail) {
  const std::shared_ptr<const Chain> chain = context.chain();
  for (const Segment& segment : chain->segments()) {
    if (segment.least_copies == 0 || HasCopies(context, segment.index)) continue;
    const StatusOr<std::shared_ptr<loglets::Loglet>> loglet = co_await context.Open(segment);
    VLOG_CO_RETURN_IF_ERROR(loglet);
    const Offset end = EndIn(*chain, segment).value_or(Offset());
    const Offset committed = co_await (*loglet)->FindCommitted(end);
    if (committed < end) co_return std::min(tail, segment.base + committed.value());
  }
  co_return tail;
}

std::string DescribeRepairAt(const LogContext& context, Lsn position) {
  const Segment* segment = context.chain()->Find(position);
  if (segment == nullptr || HasCopies(context, segment->index)) return "";
  return absl::StrCat(
      "the record at LSN ", position.value(), " waits for the repair of segment ",
      segment->index.value(),
      ", which was sealed with too few replicas; unless 'vlog status' shows a "
      "re-replication, start the nodes that are down, free disk space or add a node");
}

env::Acknowledgement LogContext::ToInspect(const Segment& segment, Offset offset,
                                           RecordId first) const {
  env::Acknowledgement batch{IdOf(segment), segment.made.kind, segment.made.params, offset, first};
  batch.after_seal = segment.index < chain_->last().index;
  batch.marked = segment.least_copies > 0;
  batch.accepted_copies = batch.marked ? chain_->policy().least_copies : 0;
  return batch;
}

}  // namespace vlog::virtuallog

// Learns of the trims and the deletion that had returned when a reader started. The replica that it
// reads may have missed them, and so may its chain.
//
// A trim is in the chain, or on a quorum of the first segment's replicas. The check reads the chain
// and hears from a replica of every such quorum, both beside the reader's first read. If those do
// not answer, it makes do with the answers that it has, so that one replica can still serve reads.
#ifndef VLOG_VIRTUALLOG_TRIM_CHECK_H_
#define VLOG_VIRTUALLOG_TRIM_CHECK_H_

#include <memory>
#include <optional>

#include "virtuallog/log_context.h"

namespace vlog::virtuallog {

// Thread rule: the context's. The context outlives its tasks.
class TrimCheck {
 public:
  // For a reader that started at `since`, and needs nothing below `from`.
  static std::shared_ptr<TrimCheck> Begin(LogContext& context, Lsn from, Instant since);
  TrimCheck(LogContext& context, Lsn from, Instant since);  // for Begin()

  // From its return on, the chain and Loglet::TrimHint() show what the check has learned. Records
  // that were read before may have been trimmed if they are below the result.
  static Task<Lsn> Await(std::shared_ptr<TrimCheck> self);

 private:
  static Task<void> ReadChain(std::shared_ptr<TrimCheck> self);
  static Task<void> AskReplicas(std::shared_ptr<TrimCheck> self, Segment first);
  // Starts AskReplicas() unless that is needless or was done for the present first segment.
  static void AskIfNeeded(const std::shared_ptr<TrimCheck>& self);

  LogContext& context_;
  const Lsn from_;
  const Instant since_;
  Instant deadline_;
  Instant chain_deadline_;
  bool chain_read_ = false;
  size_t asking_ = 0;
  std::optional<Proposal> asked_;  // the first segment, as it was then
  Lsn hint_;
  async::Event progressed_;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_TRIM_CHECK_H_

// Makes this process the owner of a log's active segment, if its loglet type has owners. Ownership
// saves a round trip and is no lock: a second writer ends the segment, and a node orders the next.
#ifndef VLOG_VIRTUALLOG_CLAIMER_H_
#define VLOG_VIRTUALLOG_CLAIMER_H_

#include <deque>

#include "async/task.h"
#include "base/ids.h"
#include "base/time.h"
#include "virtuallog/chain.h"
#include "virtuallog/log_context.h"

namespace vlog::virtuallog {

class Reconfigurer;

// No claim is granted on a longer chain.
inline constexpr size_t kMostSegmentsForClaims = 1000;

// Thread rule: the context's. The context and the reconfigurer outlive it.
class Claimer {
 public:
  Claimer(LogContext& context, Reconfigurer& reconfigurer)
      : context_(context), reconfigurer_(reconfigurer), ended_(context.env().scheduler()) {}

  // A batch of this process was acknowledged. Once nobody else has appended for 2^n seconds, the
  // next segment is claimed; n owned segments have ended unplanned in the last hour.
  void OnAcknowledged(const Segment& segment, Offset first, uint32_t count);

  // Claims at once, and waits for the outcome until `deadline`. A refusal is no error.
  Task<void> Claim(Instant deadline);

 private:
  bool IsClaimable(const Segment& segment) const;
  size_t CountLostClaims();
  void Begin(SegmentIndex replaces);
  Task<void> Run(SegmentIndex replaces);

  LogContext& context_;
  Reconfigurer& reconfigurer_;
  std::optional<SegmentIndex> watched_;  // the next four are about this segment
  bool claimable_ = false;
  Offset next_;
  Instant alone_since_;
  Duration wait_{0};
  std::optional<SegmentIndex> owned_;  // the last segment that this process has claimed
  std::deque<Instant> lost_;           // when such segments were found to have ended unplanned
  bool claiming_ = false;
  async::Event ended_;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_CLAIMER_H_

#include "virtuallog/claimer.h"

#include <algorithm>

#include "async/cancellation.h"
#include "base/backoff.h"
#include "virtuallog/reconfigurer.h"

namespace vlog::virtuallog {
namespace {

constexpr Duration kFirstClaimWait = std::chrono::seconds(1);
constexpr Duration kClaimMemory = std::chrono::hours(1);
constexpr size_t kMostClaimDoublings = 12;
// After a refusal that only an operator can lift.
constexpr Duration kRefusedClaimWait = std::chrono::minutes(1);

std::string OwnerOf(const loglets::LogletFactory& factory, const Segment& segment) {
  StatusOr<loglets::LogletKind*> kind = factory.KindOf(segment.made);
  return kind.ok() && (*kind)->ownable() ? (*kind)->NeedsOf(segment.made.params).owner : "";
}

Task<Status> RefreshForClaim(LogContext* context, Duration wait) {
  VLOG_CO_CANCELLABLE(async::Detach(&context->tasks(), RefreshForClaim(context, wait)));
  co_await context->RefreshWithin(wait);
  co_return absl::OkStatus();
}

}  // namespace

bool Claimer::IsClaimable(const Segment& segment) const {
  StatusOr<loglets::LogletKind*> kind = context_.factory().KindOf(segment.made);
  return kind.ok() && (*kind)->ownable() && owned_ != segment.index && !context_.read_only();
}

// The chain shows the claims of all processes, but forgets those that were trimmed.
size_t Claimer::CountLostClaims() {
  Instant now = context_.env().scheduler().Now();
  std::shared_ptr<const Chain> chain = context_.chain();
  if (owned_ && *owned_ < chain->last().index) {
    const Segment* next = chain->Find(SegmentIndex(owned_->value() + 1));
    if (next == nullptr || next->made.fail_overs > 0) lost_.push_back(now);
    owned_.reset();
  }
  while (!lost_.empty() && now - lost_.front() > kClaimMemory) lost_.pop_front();
  const std::vector<Segment>& segments = chain->segments();
  int64_t since =
      context_.env().WallNow().unix_millis - kClaimMemory / std::chrono::milliseconds(1);
  size_t lost = 0;
  size_t oldest = segments.size() - std::min(segments.size(), kMostSegmentsForClaims);
  for (size_t i = segments.size() - 1; i > oldest && segments[i].made_at.unix_millis > since; --i) {
    bool unplanned = segments[i].made.fail_overs > 0;
    if (unplanned && !OwnerOf(context_.factory(), segments[i - 1]).empty()) ++lost;
  }
  return std::max(lost, lost_.size());
}

void Claimer::OnAcknowledged(const Segment& segment, Offset first, uint32_t count) {
  if (watched_ != segment.index) {
    watched_ = segment.index;
    claimable_ = IsClaimable(segment) && OwnerOf(context_.factory(), segment).empty();
    next_ = kMaxOffset;
    if (claimable_)
      wait_ = kFirstClaimWait * (1 << std::min(CountLostClaims(), kMostClaimDoublings));
  }
  if (!claimable_) return;
  Instant now = context_.env().scheduler().Now();
  // A writer that appends rarely would only pay for the heartbeats of an owner.
  const bool rare = now - alone_since_ > wait_ + context_.round_trip().Nested(kFirstClaimWait);
  // On a slow quorum, the swap stalls the log for long and the saved hop is not noticed.
  const bool slow = context_.round_trip().write_latency() > Duration(0);
  if (std::exchange(next_, first + count) != first || rare || slow) alone_since_ = now;
  if (now - alone_since_ >= wait_) Begin(segment.index);
}

void Claimer::Begin(SegmentIndex replaces) {
  if (context_.closing() || std::exchange(claiming_, true)) return;
  context_.tasks().Spawn(Run(replaces));
}

Task<void> Claimer::Run(SegmentIndex replaces) {
  Status claimed = absl::AbortedError("superseded: another reconfiguration finished first");
  Segment last = context_.chain()->last();
  if (last.index == replaces) {
    ReconfigureRequest request;
    request.reason = "claimed by a writer";
    request.replaces = replaces;
    request.claim = (*context_.factory().KindOf(last.made))->NewClaim();
    if (request.claim != 0) claimed = co_await reconfigurer_.Reconfigure(std::move(request));
  }
  last = context_.chain()->last();
  if (claimed.ok() && last.index.value() == replaces.value() + 1 && !last.is_marker()) {
    owned_ = last.index;
    // The log servers must hear the owner, also if it has nothing to append yet.
    (void)co_await context_.Open(last);
  } else if (watched_ == replaces) {
    bool refused = absl::IsPermissionDenied(claimed) || absl::IsInvalidArgument(claimed);
    wait_ = Backoff{refused ? kRefusedClaimWait : Duration(0), kClaimMemory}.Following(wait_);
    next_ = kMaxOffset;
  }
  claiming_ = false;
  ended_.NotifyAll();
}

Task<void> Claimer::Claim(Instant deadline) {
  if (!IsClaimable(context_.chain()->last()) && owned_ != context_.chain()->last().index) co_return;
  // An idle process may not have heard that its segment has ended.
  Duration left = deadline - context_.env().scheduler().Now();
  const auto caller = co_await boost::asio::this_coro::cancellation_state;
  left = std::min(left, context_.round_trip().Nested(kFirstClaimWait));
  (void)co_await RefreshForClaim(&context_, left);
  if (async::IsCancelled(caller)) co_return;
  if (IsClaimable(context_.chain()->last())) Begin(context_.chain()->last().index);
  while (claiming_) {
    Status waited = co_await async::WaitOrCancel(&ended_, deadline);
    if (!waited.ok()) break;
  }
}

}  // namespace vlog::virtuallog

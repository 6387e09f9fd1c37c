// How a reader waits for the repair of hidden records.
#include <algorithm>

#include "base/backoff.h"
#include "virtuallog/hidden_records.h"
#include "virtuallog/reader_impl.h"

namespace vlog::virtuallog {
namespace {

// Between two looks at whether the hidden records were trimmed or lost.
constexpr Backoff kRepairLook{std::chrono::milliseconds(300), std::chrono::seconds(5)};

}  // namespace

Task<StatusOr<std::optional<ReadItem>>> Reader::Impl::AwaitRepair(
    std::shared_ptr<loglets::Loglet> loglet, Segment segment, Instant deadline, What what) {
  if (loglet != nullptr) {
    const Lsn position = next_;
    StatusOr<std::optional<ReadItem>> gap =
        co_await ReadSegment(loglet, segment, loglet->TailHint(), /*only_gap=*/true);
    if (gap.ok() && gap->has_value() && what == What::kLook) next_ = position;
    if (gap.ok() ? gap->has_value() : !env::IsTransient(gap.status())) co_return gap;
    repair_pause_ = kRepairLook.Following(repair_pause_);
    repair_look_at_ = context_.env().scheduler().Now() + repair_pause_;
  }
  if (context_.closing()) co_return absl::CancelledError("the log is closing");
  if (stops_waiting_ || context_.version() != repair_version_) co_return std::nullopt;
  context_.outage().Read(absl::UnavailableError(DescribeRepairAt(context_, next_)));
  const Status woken = co_await context_.news().Wait(std::min(deadline, repair_look_at_));
  if (absl::IsCancelled(woken)) co_return woken;
  co_return std::nullopt;
}

}  // namespace vlog::virtuallog

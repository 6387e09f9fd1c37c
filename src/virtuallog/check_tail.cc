#include "virtuallog/check_tail.h"

#include "base/send_window.h"

namespace vlog::virtuallog {

Task<StatusOr<Lsn>> CheckTail(LogContext& context, Reconfigurer& reconfigurer) {
  for (;;) {
    if (context.deleted()) co_return context.Deleted();
    Segment last = context.chain()->last();
    if (last.is_marker()) co_return last.base;
    // The check tells the hints, which saves a distant client a round trip.
    if (DistanceOf(context.round_trip()) > Duration(0)) context.OpenAtOnce(last);
    StatusOr<std::shared_ptr<loglets::Loglet>> opened = co_await context.Open(last);
    VLOG_CO_RETURN_IF_ERROR(opened);
    std::shared_ptr<loglets::Loglet> loglet = *opened;
    StatusOr<loglets::Tail> tail = co_await loglet->CheckTail();
    VLOG_CO_RETURN_IF_ERROR(tail);
    if (!tail->sealed) co_return last.base + tail->offset.value();
    StatusOr<bool> ends = co_await context.EndsSealed(last.index);
    VLOG_CO_RETURN_IF_ERROR(ends);
    if (*ends) co_return last.base + tail->offset.value();
    // Only the chain knows where a sealed segment ends.
    Status helped = co_await reconfigurer.Help(last.index);
    VLOG_CO_RETURN_IF_ERROR(helped);
  }
}

}  // namespace vlog::virtuallog

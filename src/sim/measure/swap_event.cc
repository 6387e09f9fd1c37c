#include "sim/measure/swap_event.h"

#include <utility>

#include "sim/scenario/parse.h"
#include "sim/trace/placement.h"

namespace vlog::measure {

Task<Status> RunSwap(virtuallog::SharedLog* log, SwapEvent event) {
  constexpr int kAttemptsOnOneSegment = 5;
  Status done = absl::AbortedError("the swap was stopped before it began");
  for (int attempts = 0; attempts < kAttemptsOnOneSegment && absl::IsAborted(done);) {
    const std::shared_ptr<const virtuallog::Chain> chain = log->known_chain();
    if (event.attempt && !event.attempt(chain->last())) break;
    virtuallog::ReconfigureRequest request;
    request.kind = event.swap.kinds.front();
    request.placement = trace::PlacementOf(event.swap.place);
    request.policy = trace::PolicyOf(event.swap.place, request.kind, chain->policy());
    request.reason = event.reason_prefix + scenario::Print(scenario::Event(event.swap));
    request.allow_fewer_copies = true;  // the experiment asks for this swap
    request.replaces = chain->last().index;
    request.times = event.times;
    done = co_await log->Reconfigure(std::move(request));
    if (log->known_chain()->last().index == chain->last().index) ++attempts;
  }
  co_return done;
}

}  // namespace vlog::measure

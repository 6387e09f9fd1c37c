// The rules that are checked while a scenario runs: availability, and where a swap puts the log.
#include "registry/lookup.h"
#include "sim/runner/experiment_run.h"
#include "sim/runner/swap_rule.h"

namespace vlog::testing {
namespace {

constexpr Duration kSampleEvery = std::chrono::milliseconds(50);

}  // namespace

void Experiment::JudgeProtocolErrors() {
  for (const std::string& error : nodes_.TakeProtocolErrors()) {
    if (!options_.kinds.allow_protocol_errors) report_.Fail("protocol error", error);
  }
}

void Experiment::JudgeAvailability() {
  Duration at = world().now() - seen_.start();
  if (std::exchange(report_.failed, seen_.failed()) != seen_.failed()) {
    availability_.OnFailure(at, "an append", seen_.last_failure(), &report_);
  }
  if (world().now() < next_sample_) return;
  next_sample_ = world().now() + kSampleEvery;
  counters_.Sample(world().now() - seen_.start());
  bool may_serve = !lifecycle_.busy() && MayServe(scenario_, *clients_, faults_, seen_);
  availability_.Look({at, faults_.any() || lifecycle_.busy(), may_serve, seen_.acked()}, &report_);
  for (const std::string& stall : nodes_.TakeStalls()) {
    if (!options_.kinds.allow_stalls) availability_.OnStall(at, stall, &report_);
  }
  for (; swaps_judged_ < Swaps().size() && Swaps()[swaps_judged_].result; ++swaps_judged_) {
    const Status& result = *Swaps()[swaps_judged_].result;
    // Of competing swaps, one may lose.
    if (!result.ok() && !absl::IsAborted(result)) {
      availability_.OnFailure(at, "a swap", result, &report_);
    }
    const auto begun = swap_starts_.extract(swaps_judged_);
    if (begun && result.ok() && availability_.AllAreFit(at)) JudgePlacement(begun.mapped());
  }
}

void Experiment::JudgePlacement(const SwapStart& start) {
  const auto made = seen_.segments().find(SegmentIndex(start.last.index.value() + 1));
  if (made == seen_.segments().end()) return;
  const virtuallog::Proposal& next = made->second.segment.made;
  // Another swap may have come first, and a program's own loglet type places itself.
  if (!next.reason.starts_with(start.reason) || !registry::TypeOf(next.kind, next.params) ||
      Swaps()[swaps_judged_].segment != made->first || scenario_.log.place.strict_zones ||
      start.place.strict_zones || (next.policy && next.policy->strict_zones))
    return;
  if (!scenario_.zones.empty() && !roles_.NeedsOf(made->second.segment).parts.empty()) return;
  const std::string change = FindUnnamedChange(start.place, roles_.NeedsOf(start.last),
                                               start.leader, roles_.NeedsOf(made->second.segment));
  if (!change.empty())
    Fail(kSwapRule, "'" + start.reason + "' changed more than it names: " + change);
}

}  // namespace vlog::testing

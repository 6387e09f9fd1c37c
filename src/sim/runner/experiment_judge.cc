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

bool Experiment::IsClientWell(uint32_t number) {
  return clients_->IsUp(number) && !faults_.IsFrozen(clients_->LifeOf(number)) &&
         !faults_.IsCutOff(clients_->HostOf(number));
}

bool Experiment::MayAppend() {
  using loglets::Operation;
  bool waits = false;
  for (uint32_t writer = 1; writer <= scenario_.write.writers && !waits; ++writer)
    waits = IsClientWell(writer) && seen_.HasOpenAppends(clients_->HostOf(writer));
  if (!waits || seen_.segments().empty()) return false;
  const loglets::Needs needs = roles_.NeedsOf(seen_.segments().rbegin()->second.segment);
  if (!HasWellReplicas(faults_, needs, Operation::kAppend)) return false;
  if (HasWellReplicas(faults_, needs, Operation::kFailover)) return true;
  // The segment cannot be replaced, and a fault may have interrupted its seal. But once it has
  // taken appends under the present faults, nothing may stop it.
  return scenario_.logs == 1 &&
         seen_.acked_sent_at() > faults_.changed_at() + availability_.stall_limit() / 10 &&
         faults_.HasSoundQuorum(client::NodesOf(needs.all_of), needs.all_of.size());
}

bool Experiment::MayServe(CallType type, const virtuallog::Chain& chain, Lsn position) {
  using loglets::Operation;
  const bool reads = type != CallType::kTailCheck &&
                     (type != CallType::kRead || scenario_.target == scenario::Target::kMachine);
  // The archive's store may be out.
  if (reads && faults_.any() && chain.keeping() != nullptr && position < chain.keeping()->evicted)
    return false;
  return std::ranges::all_of(chain.segments(), [&](const virtuallog::Segment& segment) {
    const std::optional<Lsn> end = chain.EndOf(segment.index);
    if (end && (!reads || *end <= position)) return true;
    const loglets::Needs needs = roles_.NeedsOf(segment);
    // A replica may learn only from a tail check or a seal that the last records are committed.
    return (end || HasWellReplicas(faults_, needs, Operation::kTailCheck)) &&
           (!reads || HasWellReplicas(faults_, needs, Operation::kRead)) &&
           (!reads || segment.least_copies == 0 || !faults_.any()) &&
           (type != CallType::kTrim || HasWellReplicas(faults_, needs, Operation::kTrim));
  });
}

void Experiment::JudgeCalls() {
  Chains chains;
  for (uint32_t number = 1; number <= scenario_.write.writers + scenario_.readers; ++number) {
    ClientWork* work = clients_->WorkOf(number);
    if (work == nullptr) continue;
    for (const CallType type :
         {CallType::kTailCheck, CallType::kRead, CallType::kDelivery, CallType::kTrim}) {
      const auto may_serve = [&] {
        if (lifecycle_.busy() || !IsClientWell(number)) return false;
        if (chains.empty()) chains = NewestChains();
        return MayServe(type, *chains.at(work->log().name()),
                        type == CallType::kDelivery ? work->position() : Lsn());
      };
      availability_.LookAtCalls(clients_->HostOf(number), type, &work->Sample(type), may_serve,
                                &report_);
    }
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
  Instant changed = lifecycle_.busy() ? world().now() : faults_.changed_at();
  if (faults_.any() && !seen_.segments().empty())
    changed = std::max(changed, seen_.segments().rbegin()->second.from);
  availability_.Look({at, faults_.any() || lifecycle_.busy(), !lifecycle_.busy() && MayAppend(),
                      seen_.acked(), changed - seen_.start()},
                     &report_);
  JudgeCalls();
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

#include "sim/runner/availability.h"

#include <variant>

#include "client/cluster_view.h"
#include "sim/runner/faults.h"
#include "sim/runner/play_result.h"

namespace vlog::testing {
namespace {

// Above timeouts.suspect_max and the failover that follows.
constexpr Duration kLocalStallLimit = std::chrono::seconds(5);
// For so long a leader goes on without a quorum by default.
constexpr Duration kLongestResignation = std::chrono::milliseconds(500);
// A failover takes up to 40 round trips, and a second one may follow.
constexpr int kStallRoundTrips = 80;

// For a message of 1 MiB from each writer and to each node over one link, and a few disk writes.
// A full link may cost one failover, after which the messages travel again.
Duration TransferTime(const scenario::Scenario& scenario) {
  uint64_t slowest = scenario.link_bytes_per_second;
  for (const scenario::TimedEvent& each : scenario.events) {
    const auto* throttle = std::get_if<scenario::Throttle>(&each.event);
    if (throttle != nullptr && (slowest == 0 || throttle->bytes_per_second < slowest))
      slowest = throttle->bytes_per_second;
  }
  const uint64_t bytes = uint64_t{scenario.write.writers + scenario.nodes} << 20;
  return std::chrono::seconds(slowest == 0 ? 0 : 2 * bytes / slowest) +
         std::chrono::floor<std::chrono::seconds>(20 * scenario.disks.latency.most);
}

}  // namespace

bool HasWellReplicas(const Faults& faults, const loglets::Needs& needs,
                     loglets::Operation operation) {
  // A type without quorums needs all of its nodes.
  if (needs.some_of.empty()) {
    return !needs.all_of.empty() &&
           faults.HasSoundQuorum(client::NodesOf(needs.all_of), needs.all_of.size());
  }
  return std::ranges::all_of(GroupsNeeded(needs, operation), [&](const loglets::Needs& group) {
    return faults.HasSoundQuorum(client::NodesOf(group.some_of), ReplicasNeeded(group, operation));
  });
}

Availability::Availability(const scenario::Scenario& scenario)
    : has_bottleneck_(TransferTime(scenario) > Duration(0)), may_overload_(has_bottleneck_) {
  Duration one_way =
      std::max(scenario.delay.most, scenario.zone_delay.value_or(scenario.delay).most);
  for (const scenario::TimedEvent& each : scenario.events) {
    if (const auto* slow = std::get_if<scenario::Slow>(&each.event)) one_way += slow->by.most;
  }
  const ProtocolLimits& limits = scenario.limits;
  stall_limit_ = std::max(limits.Timeout(kLocalStallLimit), kLocalStallLimit) +
                 limits.Resignation(kLongestResignation) - limits.Timeout(kLongestResignation) +
                 kStallRoundTrips * 2 * one_way + TransferTime(scenario);
}

void Availability::Look(const Sample& sample, RunReport* report) {
  interval_ = sample.at - std::exchange(looked_at_, sample.at);
  if (sample.changed_at >= Duration(0))
    unsettled_until_ = std::max(unsettled_until_, sample.changed_at + stall_limit_);
  if (sample.faulty) excused_until_ = sample.at + stall_limit_;
  if (!sample.may_serve || sample.acked != acked_) moved_at_ = sample.at;
  acked_ = sample.acked;
  if (sample.at - moved_at_ <= stall_limit_) return;
  report->Fail(kRule, "a connected majority acknowledged nothing for " +
                          Milliseconds(stall_limit_) + ", from " + Milliseconds(moved_at_) + " on");
}

void Availability::LookAtCalls(const std::string& host, CallType type, CallTally* calls,
                               const std::function<bool()>& may_serve, RunReport* report) const {
  const Status failure = std::exchange(calls->failure, absl::OkStatus());
  const auto call = [&] {
    return absl::StrCat(kCallNames.at(static_cast<size_t>(type)), " of ", host);
  };
  if (!failure.ok() && looked_at_ > unsettled_until_ && may_serve()) {
    report->Fail(kRule, absl::StrCat(call(), " failed at ", Milliseconds(looked_at_),
                                     " although its replicas were well: ", Message(failure)));
  }
  const bool served = std::exchange(calls->served, false);
  const bool waits = calls->open > 0 || calls->waited > Duration(0);
  if (served || (waits && !may_serve())) {
    calls->waited = Duration(0);
  } else if (calls->open > 0) {
    calls->waited += interval_;
  }
  if (calls->waited <= stall_limit_) return;
  report->Fail(kRule,
               absl::StrCat(call(), " was not served for ", Milliseconds(stall_limit_), " up to ",
                            Milliseconds(looked_at_), ", although its replicas were well"));
}

void Availability::OnEvent(Duration at, const scenario::Event& event) {
  bool harmless = std::holds_alternative<scenario::Swap>(event) ||
                  std::holds_alternative<scenario::Phase>(event) ||
                  std::holds_alternative<scenario::End>(event) ||
                  std::holds_alternative<scenario::Heal>(event);
  if (!harmless) excused_until_ = at + stall_limit_;
  if (!harmless && !std::holds_alternative<scenario::Trim>(event))
    unsettled_until_ = at + stall_limit_;
}

bool Availability::AllAreFit(Duration at) const {
  // A node whose fault keeps returning stays impaired for up to five minutes.
  constexpr Duration kLongestImpairment = std::chrono::minutes(5);
  return !has_bottleneck_ &&
         (excused_until_ < Duration(0) || at > excused_until_ + kLongestImpairment);
}

void Availability::OnStall(Duration at, const std::string& what, RunReport* report) {
  if (at <= excused_until_ || std::exchange(may_overload_, false)) return;
  report->Fail("stall", "at " + Milliseconds(at) + " and without a fault, " + what);
}

void Availability::OnFailure(Duration at, const std::string& what, const Status& why,
                             RunReport* report) const {
  if (at <= excused_until_) return;
  report->Fail(kRule,
               what + " failed at " + Milliseconds(at) + " without a fault: " + Message(why));
}

}  // namespace vlog::testing

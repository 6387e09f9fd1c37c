#include "sim/runner/run_events.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "sim/scenario/parse.h"
#include "virtuallog/log_options.h"

namespace vlog::testing {
namespace {

using trace::RunEvent;

RunEvent::Source SourceOfSegment(const virtuallog::Proposal& made) {
  const bool by_node =
      made.who.size() > 1 && made.who[0] == 'n' && absl::ascii_isdigit(made.who[1]);
  if (made.fail_overs > 0 || by_node) return RunEvent::Source::kCluster;
  const bool planned = made.reason.starts_with("swap to ") || made.reason.starts_with("policy ") ||
                       absl::StrContains(made.reason, " of node ");
  return planned ? RunEvent::Source::kPlan : RunEvent::Source::kClient;
}

class EventLister {
 public:
  EventLister(const Observations& seen, const RoleFinder& roles)
      : seen_(seen),
        roles_(roles),
        end_(std::max(seen.meter().times().end, seen.meter().pauses().last_ack())) {}

  // The first leader of a segment belongs to the swap or failover that has made it.
  void AddElections() {
    for (const SeenElection& election : seen_.elections()) {
      const auto segment = seen_.segments().find(election.loglet.segment);
      if (segment == seen_.segments().end() ||
          segment->second.segment.made.id != election.loglet.proposal)
        continue;
      const auto next = std::next(segment);
      if (next != seen_.segments().end() && next->second.from <= election.at) continue;
      if (!first_leaders_.contains(segment->first) || election.at <= segment->second.from) {
        if (election.at <= end_) first_leaders_[segment->first] = election.node;
        continue;
      }
      Add(election.at, {.type = RunEvent::Type::kElection,
                        .source = RunEvent::Source::kCluster,
                        .text = "election in " + NameOf(segment->second.segment),
                        .leader = trace::LeaderName(election.node)});
    }
  }

  void AddPlan(const std::vector<SwapRun>& swaps, const std::vector<bool>& won) {
    size_t swap = 0;
    for (const SeenEvent& each : seen_.events()) {
      RunEvent event{.at = each.at - seen_.start(),
                     .type = trace::TypeOf(each.event),
                     .text = scenario::Print(each.event)};
      if (each.leader != 0) absl::StrAppend(&event.text, " (node ", each.leader, ")");
      if (event.type == RunEvent::Type::kSwap && swap < swaps.size()) {
        const SwapRun& run = swaps[swap];
        if (run.begun != Instant::Max()) event.host = Operators::HostOf(run.operator_number);
        if (won[swap++]) {
          event.leader = TakeSegment(run.segment, event.text);
        } else {
          event.type = RunEvent::Type::kOther;
          event.text += run.result && !run.result->ok() ? " (failed)" : " (unfinished)";
        }
      }
      events_.push_back(std::move(event));
    }
  }

  void AddOtherSegments() {
    for (const auto& [index, each] : seen_.segments()) {
      const virtuallog::Proposal& made = each.segment.made;
      const bool recreated = made.reason == virtuallog::Origin().reason;
      if (planned_.contains(index) || each.segment.is_marker() || recreated) continue;
      const bool failover = made.fail_overs > 0;
      Add(each.from, {.type = failover ? RunEvent::Type::kFailover : RunEvent::Type::kSwap,
                      .source = SourceOfSegment(made),
                      .text = absl::StrCat(failover ? "failover to " : "swap to ",
                                           NameOf(each.segment), " (", made.reason, ")"),
                      .leader = LeaderOf(each.segment)});
    }
  }

  void AddShutdowns(const std::vector<Trouble>& troubles) {
    for (const Trouble& trouble : troubles) {
      if (trouble.words != kShutDown) continue;
      Add(trouble.from, {.type = RunEvent::Type::kFault,
                         .source = RunEvent::Source::kCluster,
                         .text = absl::StrCat("node ", trouble.node, " shuts down")});
    }
  }

  std::vector<RunEvent> Take() { return std::move(events_); }

 private:
  static std::string NameOf(const virtuallog::Segment& segment) {
    return absl::StrCat(segment.made.kind, " segment ", segment.index.value());
  }

  void Add(Instant at, RunEvent event) {
    if (at <= seen_.start() || at > end_) return;
    event.at = at - seen_.start();
    events_.push_back(std::move(event));
  }

  // The chain names a sequencer or an owner, but of an elected leader only a wish.
  [[nodiscard]] std::string LeaderOf(const virtuallog::Segment& segment) const {
    if (const auto elected = first_leaders_.find(segment.index); elected != first_leaders_.end())
      return trace::LeaderName(elected->second);
    const loglets::Needs needs = roles_.NeedsOf(segment);
    return needs.all_of.empty() ? needs.owner : trace::LeaderName(needs.all_of.front().node);
  }

  // Finds the segment of a swap, which `last` or an earlier one is, and returns its leader.
  std::string TakeSegment(SegmentIndex last, const std::string& reason) {
    const auto& segments = seen_.segments();
    for (auto each = segments.upper_bound(last); each != segments.begin();) {
      const virtuallog::Segment& segment = (--each)->second.segment;
      if (segment.made.reason.starts_with(reason) && planned_.insert(segment.index).second)
        return LeaderOf(segment);
    }
    return "";
  }

  const Observations& seen_;
  const RoleFinder& roles_;
  const Instant end_;
  std::map<SegmentIndex, NodeId> first_leaders_;
  std::set<SegmentIndex> planned_;
  std::vector<RunEvent> events_;
};

}  // namespace

std::vector<RunEvent> ListEvents(const Observations& seen, const RoleFinder& roles,
                                 const std::vector<SwapRun>& swaps, const std::vector<bool>& won,
                                 const std::vector<Trouble>& troubles) {
  if (!seen.started()) return {};
  EventLister lister(seen, roles);
  lister.AddElections();
  lister.AddPlan(swaps, won);
  lister.AddOtherSegments();
  lister.AddShutdowns(troubles);
  return lister.Take();
}

}  // namespace vlog::testing

#include "vlog/bench/onlooker.h"

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "loglets/host.h"
#include "vlog/bench/segment_facts.h"
#include "vlog/console/wish.h"

namespace vlog::cli::bench {
namespace {

constexpr int kMostRestarts = 3;  // of one node
constexpr Duration kLeaderCheck = std::chrono::milliseconds(250);
constexpr char kProtocolStalled[] = "a replication protocol has stalled";

}  // namespace

void Onlooker::Look() {
  LookAtChain();
  MeasureStalls();
  if (means_.own != nullptr) LookAtNodes(means_.own->processes());
}

void Onlooker::LookAtChain() {
  const std::shared_ptr<const virtuallog::Chain> chain = log_.known_chain();
  const std::vector<virtuallog::Segment>& all = chain->segments();
  auto next = all.end();
  while (next != all.begin() && (segments_.empty() || (next - 1)->index > segments_.back().index))
    --next;
  for (; next != all.end(); ++next) {
    const virtuallog::Proposal& made = next->made;
    if (!segments_.empty()) segments_.back().end = next->base;
    if (!segments_.empty() && !healing_) {
      const bool planned = made.reason.starts_with(means_.reason);
      Note("segment", NodeId(),
           absl::StrCat(planned ? "segment " : "unplanned segment ", next->index.value(), " on ",
                        made.kind, made.reason.empty() ? "" : ": ", made.reason));
      DoneEvent& event = events_.back();
      event.from = segments_.back().kind;
      event.to = made.kind;
      event.segment = next->index;
      event.failover = made.fail_overs > 0;
      event.source = SourceOf(made);
      unmeasured_.emplace_back(events_.size() - 1, next->base);
    }
    const SegmentFacts facts = FactsOf(log_, *next);
    leader_ = facts.elects ? NodeId() : facts.leader;
    leader_seen_until_ = Instant();
    segments_.push_back(
        {next->index, next->base, std::nullopt, made.kind, made.reason, leader_, facts.owned});
  }
}

trace::RunEvent::Source Onlooker::SourceOf(const virtuallog::Proposal& made) const {
  using Source = trace::RunEvent::Source;
  if (made.reason.starts_with(means_.reason)) return Source::kPlan;
  if (made.fail_overs > 0) return Source::kCluster;
  for (const auto& [node, member] : means_.cluster->members().nodes) {
    const auto peer = means_.cluster->nodes().peers().To(node)->peer();
    if (peer != nullptr && peer->process == made.who) return Source::kCluster;
  }
  // A procedure names its node. Those of the plan run in processes of their own.
  const bool procedure = absl::StrContains(made.reason, " of node ");
  if (made.reason == kConsoleReason || (procedure && made.who == log_.env().ProcessName()))
    return Source::kConsole;
  return procedure && director_.has_run_procedures() ? Source::kPlan : Source::kClient;
}

Task<void> Onlooker::LookAtLeader(async::TaskGroup& calls) {
  async::Scheduler& scheduler = log_.env().scheduler();
  LookAtChain();
  if (healing_ || (scheduler.Now() < leader_seen_until_ && director_.Answers(leader_))) co_return;
  const virtuallog::Segment last = log_.known_chain()->last();
  const SegmentFacts facts = FactsOf(log_, last);
  leader_seen_until_ = Instant::Max();
  if (!facts.elects || facts.leader == NodeId()) co_return;
  const Answers answers = [this](NodeId node) { return director_.Answers(node); };
  const LogletId id{log_.name(), last.index, last.made.id};
  const Claims claims = co_await LeadersOf(*means_.cluster, id, facts.replicas, answers, calls);
  LookAtChain();
  leader_seen_until_ = Instant();
  if (segments_.back().index != last.index) co_return;
  if (claims.answered.contains(leader_) && std::ranges::count(claims.leaders, leader_) == 0)
    leader_life_ = Incarnation();
  if (claims.leaders.size() != 1) co_return;
  leader_seen_until_ = scheduler.Now() + kLeaderCheck;
  const NodeId before = std::exchange(leader_, claims.leaders.front());
  const Incarnation life = std::exchange(leader_life_, claims.answered.at(leader_));
  if (before == NodeId()) segments_.back().leader = leader_;
  if (before == NodeId() || (before == leader_ && life == leader_life_)) co_return;
  Note("election", leader_,
       absl::StrCat("election in ", last.made.kind, " segment ", last.index.value()));
  events_.back().leader = trace::LeaderName(leader_);
}

std::vector<DoneEvent> Onlooker::Events() const {
  // Another process can finish a swap whose operator was killed, so some of these remain.
  std::set<SegmentIndex> planned;
  for (const ChainSegment& segment : segments_) {
    if (segment.why.starts_with(means_.reason)) planned.insert(segment.index);
  }
  std::set<SegmentIndex> told;
  for (const DoneEvent& event : director_.done()) {
    const auto after = planned.upper_bound(event.segment);
    if (event.swap() && event.status.ok() && after != planned.begin())
      told.insert(planned.extract(std::prev(after)));
  }
  std::vector<DoneEvent> events = events_;
  std::erase_if(events, [&told](const DoneEvent& event) {
    return event.new_segment() && told.contains(event.segment);
  });
  return events;
}

void Onlooker::MeasureStalls() {
  std::erase_if(unmeasured_, [this](const std::pair<size_t, Lsn>& each) {
    const auto& [event, base] = each;
    if (meter_.acked_end() <= base) return false;
    events_[event].stall = meter_.recent_stalls().Across(base);
    return true;
  });
}

void Onlooker::LookAtNodes(local_cluster::LocalCluster& nodes) {
  for (const NodeId node : nodes.nodes()) {
    for (const std::string& line : nodes.TakeLogLines(node)) {
      const bool failed = absl::StrContains(line, loglets::kProtocolFailed);
      if (!failed && !absl::StrContains(line, kProtocolStalled)) continue;
      if (!logged_.emplace(node, failed).second) continue;
      const std::string what = absl::StrCat(
          "node ", node.value(), " logged: ", line.substr(line.find("a replication protocol")));
      const bool fails = failed && !means_.allows_protocol_errors;
      Note(failed ? "protocol error" : "stall", node, what,
           fails ? absl::InternalError(what) : Status());
    }
  }
  for (const auto& [node, why] : nodes.TakeExits()) {
    if (director_.IsBeingRemoved(node) && nodes.ExitedByItself(node)) continue;
    const int exits = ++exits_[node];
    const std::string text(absl::StripTrailingAsciiWhitespace(Message(why)));
    // Only the first exit of a node comes with its log.
    Note("exit", node, "unplanned exit: " + text.substr(0, text.find('\n')),
         exits == 1 ? absl::InternalError(text) : Status());
    // The log can be read back only while a majority serves.
    if (exits <= kMostRestarts) director_.Revive(node);
  }
}

void Onlooker::Note(const char* kind, NodeId node, std::string what, Status status) {
  DoneEvent event{kind, "", log_.env().scheduler().Now(), std::move(status), node};
  event.observed = std::move(what);
  event.source = trace::RunEvent::Source::kCluster;
  events_.push_back(std::move(event));
}

}  // namespace vlog::cli::bench

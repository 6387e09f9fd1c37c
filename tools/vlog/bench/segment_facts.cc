#include "vlog/bench/segment_facts.h"

#include "client/cluster_view.h"
#include "virtuallog/swap_guard.h"

namespace vlog::cli::bench {
namespace {

constexpr Duration kAnswer = std::chrono::milliseconds(500);
constexpr Duration kLeaderPoll = std::chrono::milliseconds(20);
constexpr Duration kLeaderTimeout = std::chrono::seconds(5);

// The nodes that say of themselves that they lead the loglet.
Task<std::vector<NodeId>> LeadersOf(client::Cluster& cluster, LogletId id) {
  std::vector<NodeId> leaders;
  for (const auto& [node, member] : cluster.members().nodes) {
    Instant deadline = cluster.env().scheduler().Now() + kAnswer;
    StatusOr<server::NodeStatus> status = co_await cluster.nodes().StatusOf(node, deadline);
    if (!status.ok()) continue;
    for (const server::LogletStatus& hosted : status->loglets) {
      bool leads = hosted.loglet.id == id && hosted.loglet.role == "leader";
      if (leads) leaders.push_back(node);
    }
  }
  co_return std::move(leaders);
}

}  // namespace

SegmentFacts FactsOf(virtuallog::SharedLog& log, const virtuallog::Segment& segment) {
  const loglets::Needs whole = NeedsOfProposal(log.factory(), segment.made);
  const loglets::Needs& needs = whole.groups()[0];
  SegmentFacts facts;
  facts.leader = needs.all_of.empty() ? needs.first_leader : needs.all_of.front().node;
  facts.elects = needs.all_of.empty() && needs.owner.empty();
  facts.replicas = client::NodesWithCopies(needs);
  facts.copies = static_cast<uint32_t>(facts.replicas.size());
  facts.write_quorum = static_cast<uint32_t>(needs.acknowledging());
  return facts;
}

Task<StatusOr<NodeId>> FindLeader(client::Cluster& cluster, virtuallog::SharedLog& log) {
  async::Scheduler& scheduler = cluster.env().scheduler();
  Instant end = scheduler.Now() + kLeaderTimeout;
  while (scheduler.Now() < end) {
    virtuallog::Segment last = log.known_chain()->last();
    SegmentFacts facts = FactsOf(log, last);
    if (facts.copies > 0 && !facts.elects) co_return facts.leader;
    LogletId id{log.name(), last.index, last.made.id};
    std::vector<NodeId> leaders = co_await LeadersOf(cluster, std::move(id));
    if (leaders.size() == 1) co_return leaders.front();
    Status slept = co_await scheduler.Sleep(kLeaderPoll);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
  co_return absl::UnavailableError("the log has no leader, or several nodes claim to lead it");
}

}  // namespace vlog::cli::bench

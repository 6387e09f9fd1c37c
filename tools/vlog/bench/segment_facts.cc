#include "vlog/bench/segment_facts.h"

#include <algorithm>
#include <memory>

#include "client/cluster_view.h"
#include "virtuallog/swap_guard.h"

namespace vlog::cli::bench {
namespace {

constexpr Duration kAnswer = std::chrono::milliseconds(500);
constexpr Duration kLeaderPoll = std::chrono::milliseconds(20);
constexpr Duration kLeaderTimeout = std::chrono::seconds(5);

// For the other replicas, once a majority and a leader have answered.
constexpr Duration kLastAnswers = std::chrono::milliseconds(20);

// Answers may arrive after their round.
struct LeaderRound {
  explicit LeaderRound(async::Scheduler& scheduler) : changed(scheduler) {}
  size_t open = 0;
  Claims claims;
  async::Event changed;
};

Task<void> AskWhetherItLeads(Task<StatusOr<server::NodeStatus>> call, NodeId node, LogletId id,
                             std::shared_ptr<LeaderRound> round) {
  const StatusOr<server::NodeStatus> status = co_await std::move(call);
  --round->open;
  round->changed.NotifyAll();
  if (!status.ok()) co_return;
  round->claims.answered[node] = status->identity.incarnation;
  for (const server::LogletStatus& hosted : status->loglets) {
    if (hosted.loglet.id == id && hosted.loglet.role == "leader")
      round->claims.leaders.push_back(node);
  }
}

}  // namespace

Task<Claims> LeadersOf(client::Cluster& cluster, LogletId id, std::vector<NodeId> replicas,
                       Answers answers, async::TaskGroup& calls) {
  async::Scheduler& scheduler = cluster.env().scheduler();
  const auto round = std::make_shared<LeaderRound>(scheduler);
  Instant deadline = scheduler.Now() + kAnswer;
  for (const NodeId node : replicas) {
    if (!answers(node)) continue;
    ++round->open;
    calls.Spawn(
        AskWhetherItLeads(server::AskStatus(cluster.nodes().peers().Beside(node), deadline, id.log),
                          node, id, round));
  }
  for (Status waited; waited.ok() && round->open > 0;) {
    if (!round->claims.leaders.empty() && 2 * round->claims.answered.size() > replicas.size())
      deadline = std::min(deadline, scheduler.Now() + kLastAnswers);
    waited = co_await round->changed.Wait(deadline);
  }
  co_return round->claims;
}

SegmentFacts FactsOf(virtuallog::SharedLog& log, const virtuallog::Segment& segment) {
  const loglets::Needs whole = NeedsOfProposal(log.factory(), segment.made);
  const loglets::Needs& needs = whole.groups()[0];
  SegmentFacts facts;
  facts.leader = needs.all_of.empty() ? needs.first_leader : needs.all_of.front().node;
  facts.elects = needs.all_of.empty() && needs.owner.empty();
  facts.owned = !needs.owner.empty();
  facts.replicas = client::NodesWithCopies(needs);
  facts.copies = static_cast<uint32_t>(facts.replicas.size());
  facts.write_quorum = static_cast<uint32_t>(needs.acknowledging());
  return facts;
}

Task<StatusOr<NodeId>> FindLeader(client::Cluster& cluster, virtuallog::SharedLog& log,
                                  Answers answers, async::TaskGroup& calls) {
  async::Scheduler& scheduler = cluster.env().scheduler();
  Instant end = scheduler.Now() + kLeaderTimeout;
  while (scheduler.Now() < end) {
    virtuallog::Segment last = log.known_chain()->last();
    SegmentFacts facts = FactsOf(log, last);
    if (facts.copies > 0 && !facts.elects) co_return facts.leader;
    LogletId id{log.name(), last.index, last.made.id};
    const Claims claims =
        co_await LeadersOf(cluster, std::move(id), facts.replicas, answers, calls);
    if (claims.leaders.size() == 1) co_return claims.leaders.front();
    Status slept = co_await scheduler.Sleep(kLeaderPoll);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
  co_return absl::UnavailableError("the log has no leader, or several nodes claim to lead it");
}

}  // namespace vlog::cli::bench

#include "loglets/on_nodes/census.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "async/event.h"

namespace vlog::loglets::on_nodes {
namespace {

// Answers may come after the census has ended.
struct Asked {
  explicit Asked(async::Scheduler& scheduler) : heard(scheduler) {}
  void Take(NodeId node, const StatusOr<rpc::Reply>& reply) {
    result.late.erase(node);
    heard.NotifyAll();
    StatusOr<NodeAnswer> answer = absl::UnavailableError(Message(reply.status()));
    if (reply.ok()) answer = DecodeNodeAnswer(reply->header);
    if (answer.ok() && answer->isolated && !takes_isolated)
      answer = absl::UnavailableError("it cannot reach a majority of the nodes");
    if (answer.ok()) {
      result.nodes[node] = *answer;
    } else {
      absl::StrAppend(&result.refusals, "; node ", node.value(), ": ", Message(answer.status()));
    }
  }

  async::Event heard;
  CensusResult result;
  bool takes_isolated = false;
};

}  // namespace

Task<StatusOr<CensusResult>> TakeCensus(env::Env& env, rpc::Peers& peers, CensusRequest request) {
  async::Scheduler& scheduler = env.scheduler();
  auto asked = std::make_shared<Asked>(scheduler);
  asked->takes_isolated = request.takes_isolated;
  Instant deadline = scheduler.Now() + peers.round_trip().Nested(request.patience);
  Duration stragglers = request.trip.value_or(peers.round_trip()).Silence(request.stragglers);
  for (NodeId node : request.nodes) {
    asked->result.late.insert(node);
    auto answered = [asked, node](StatusOr<rpc::Reply> reply) { asked->Take(node, reply); };
    rpc::Call call(request.method, std::string(), rpc::Payload(), deadline);
    peers.Share(node, std::move(call),
                request.enough ? peers.UnlessSilent(node, answered) : rpc::CallDone(answered));
  }
  while (!asked->result.late.empty()) {
    bool enough = request.enough && request.enough(asked->result.nodes);
    auto awaited = [&](NodeId node) {
      return asked->result.late.contains(node) && !peers.SeemsSilent(node);
    };
    if (enough && std::none_of(request.nodes.begin(), request.nodes.end(), awaited)) break;
    if (enough) deadline = std::min(deadline, scheduler.Now() + stragglers);
    Status waited = co_await asked->heard.Wait(deadline);
    if (absl::IsDeadlineExceeded(waited)) break;
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  for (auto& [node, answer] : asked->result.nodes) {
    answer.impaired = !peers.ImpairmentOf(node).empty();
    answer.unusable = peers.IsUnusable(node);
  }
  co_return asked->result;
}

}  // namespace vlog::loglets::on_nodes

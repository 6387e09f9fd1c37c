#include "client/kinds.h"

#include "admin/node_clocks.h"
#include "loglets/on_nodes/census.h"
#include "loglets/on_nodes/move_wire.h"
#include "loglets/sequencer/sequencer_kind.h"
#include "loglets/sequencer/wire.h"
#include "registry/lookup.h"

namespace vlog::client {
namespace {

Task<loglets::on_nodes::Census> AskLogServers(env::Env* env, rpc::Peers* peers,
                                              std::vector<NodeId> nodes) {
  loglets::on_nodes::CensusRequest request;
  request.method = loglets::sequencer::kNodeMethod;
  request.nodes = std::move(nodes);
  request.patience = request.stragglers = loglets::SequencerKindOptions().census;
  request.takes_isolated = true;
  request.enough = [](const auto&) { return true; };  // silent nodes are not waited for
  auto census = co_await loglets::on_nodes::TakeCensus(*env, *peers, std::move(request));
  co_return census.ok() ? census->nodes : loglets::on_nodes::Census();
}

Task<std::vector<NodeId>> FindFullNodes(env::Env* env, rpc::Peers* peers,
                                        std::vector<NodeId> nodes) {
  const auto census = co_await AskLogServers(env, peers, nodes);
  nodes.clear();
  for (const auto& [node, answer] : census) {
    if (answer.full) nodes.push_back(node);
  }
  co_return nodes;
}

Task<Status> CheckNodesServe(env::Env* env, rpc::Peers* peers, std::string kind, std::string params,
                             std::vector<NodeId> nodes) {
  // A type that only clients have registered may be a wrapper around the built-in ones.
  const std::optional<registry::LogletType> type = registry::TypeOf(kind, params);
  if (!type || registry::IsBuiltIn(kind)) co_return absl::OkStatus();
  const auto decoded = loglets::sequencer::DecodeParams(params);
  const bool routed = decoded.ok() && decoded->routed();
  if (!routed && !type->host) co_return absl::OkStatus();
  const auto census = co_await AskLogServers(env, peers, nodes);
  for (const NodeId node : nodes) {
    if (!census.contains(node)) {
      co_return absl::UnavailableError(
          absl::StrCat("node ", node.value(), " is unreachable, so it may lack the loglet type '",
                       kind, "'; start it, or name other nodes"));
    }
    const loglets::on_nodes::NodeAnswer& answer = census.at(node);
    // Older nodes list no types, and have no protocols.
    if (std::ranges::count(answer.added_types, kind) > 0 ||
        !(routed || peers->Speaks(node, kPushesRecords)))
      continue;
    co_return absl::InvalidArgumentError(
        absl::StrCat("the program of node ", node.value(), " lacks the loglet type '", kind,
                     "'; restart it with one that has the type, or name other nodes"));
  }
  co_return absl::OkStatus();
}

}  // namespace

bool IsNodeKind(const std::string& kind) { return registry::Find(kind) != nullptr; }

void RegisterKinds(env::Env& env, rpc::Peers& peers, std::vector<NodeId> nodes,
                   loglets::NodesInService in_service, loglets::LogletFactory* factory) {
  factory->services().round_trip = [&peers] { return peers.round_trip(); };
  factory->services().in_service = in_service;
  factory->services().full_nodes = [&env, &peers](std::vector<NodeId> asked) {
    return FindFullNodes(&env, &peers, std::move(asked));
  };
  factory->services().free_bytes = std::bind_front(server::AskFreeBytes, &env, &peers);
  factory->services().check_hosted = std::bind_front(CheckNodesServe, &env, &peers);
  factory->services().report_move =
      std::bind_front(loglets::on_nodes::SendMoveReport, &env.scheduler(), &peers,
                      loglets::on_nodes::kReportMoveMethod);
  const registry::ClientContext context{env, peers, std::move(nodes), std::move(in_service)};
  for (const registry::LogletType& type : registry::Types())
    factory->RegisterDefault(type.client(context));
  factory->services().learn_kind = [context](const std::string& name, const std::string& params) {
    const std::optional<registry::LogletType> type = registry::TypeOf(name, params);
    return type ? type->client(context) : nullptr;
  };
}

}  // namespace vlog::client

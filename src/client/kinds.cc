#include "client/kinds.h"

#include "loglets/isr/isr_kind.h"
#include "loglets/ledger/ledger_kind.h"
#include "loglets/on_nodes/census.h"
#include "loglets/paxos/paxos_kind.h"
#include "loglets/raft/raft_kind.h"
#include "loglets/sequencer/sequencer_kind.h"
#include "loglets/sequencer/wire.h"
#include "loglets/striped/striped_kind.h"

namespace vlog::client {
namespace {

Task<std::vector<NodeId>> FindFullNodes(env::Env* env, rpc::Peers* peers,
                                        std::vector<NodeId> nodes) {
  loglets::on_nodes::CensusRequest request;
  request.method = loglets::sequencer::kNodeMethod;
  request.nodes = std::exchange(nodes, {});
  request.patience = request.stragglers = loglets::SequencerKindOptions().census;
  request.enough = [](const auto&) { return true; };  // silent nodes are not waited for
  auto census = co_await loglets::on_nodes::TakeCensus(*env, *peers, std::move(request));
  if (!census.ok()) co_return nodes;
  for (const auto& [node, answer] : census->nodes) {
    if (answer.full) nodes.push_back(node);
  }
  co_return nodes;
}

}  // namespace

void RegisterKinds(env::Env& env, rpc::Peers& peers, std::vector<NodeId> nodes,
                   loglets::NodesInService in_service, loglets::LogletFactory* factory) {
  factory->services().round_trip = [&peers] { return peers.round_trip(); };
  factory->services().in_service = in_service;
  factory->services().full_nodes = [&env, &peers](std::vector<NodeId> asked) {
    return FindFullNodes(&env, &peers, std::move(asked));
  };
  if (in_service) nodes.clear();
  loglets::SequencerKindOptions sequencer;
  sequencer.nodes = nodes;
  sequencer.in_service = in_service;
  factory->RegisterDefault(loglets::NewLedgerKind(env, peers, sequencer));
  factory->RegisterDefault(loglets::NewIsrKind(env, peers, sequencer));
  factory->RegisterDefault(loglets::NewStripedKind(env, peers, sequencer));
  factory->Register(loglets::NewSequencerKind(env, peers, std::move(sequencer)));
  loglets::ElectingKindOptions electing;
  electing.nodes = std::move(nodes);
  electing.in_service = std::move(in_service);
  factory->Register(loglets::NewRaftKind(env, peers, electing));
  factory->Register(loglets::NewPaxosKind(env, peers, std::move(electing)));
}

}  // namespace vlog::client

#include "registry/built_in.h"
#include "loglets/electing/params.h"
#include "loglets/isr/isr_kind.h"
#include "loglets/ledger/ledger_kind.h"
#include "loglets/paxos/paxos_kind.h"
#include "loglets/raft/raft_kind.h"
#include "loglets/routed/routed_kind.h"
#include "loglets/sequencer/sequencer_kind_host.h"
#include "loglets/striped/layout_core.h"
#include "loglets/striped/striped_kind.h"
#include "registry/lookup.h"

namespace vlog::registry {
namespace {

namespace sequencer = loglets::sequencer;

template <typename Options, typename Make>
LogletType WithClient(std::string name, Make make, Traits traits) {
  LogletType type{std::move(name), [make](const ClientContext& context) {
                    Options options;
                    if (!context.in_service) options.nodes = context.nodes;
                    options.in_service = context.in_service;
                    return make(context.env, context.peers, std::move(options));
                  }};
  type.traits = traits;
  type.traits.lists_parts = true;
  type.traits.catches_up = true;
  return type;
}

template <typename Make>
LogletType OnLogServers(std::string name, Make make, Traits traits,
                        const std::string& protocol = "") {
  LogletType type = WithClient<loglets::SequencerKindOptions>(std::move(name), make, traits);
  type.traits.catches_up = protocol.empty();  // A protocol may leave members out.
  type.restored_params = [traits, protocol](Replica self) {
    sequencer::Params params{{self}, 1, {self.node, Incarnation(1), self.disk}};
    params.min_in_sync = traits.in_sync ? 1 : 0;
    params.protocol = protocol;
    return traits.pool ? loglets::striped::EncodeParts({params, params}) : EncodeParams(params);
  };
  return type;
}

template <typename Make>
LogletType Electing(std::string name, Make make, decltype(LogletType::host) host) {
  LogletType type = WithClient<loglets::ElectingKindOptions>(std::move(name), make, {});
  type.host = std::move(host);
  type.restored_params = [](Replica self) {
    return loglets::electing::EncodeParams({{{self, Incarnation(1)}}, 1, self.node});
  };
  return type;
}

}  // namespace

std::deque<LogletType> BuiltInTypes() {
  auto striped = [](auto& env, auto& peers, auto options) {
    return loglets::NewStripedKind(env, peers, options);
  };
  std::deque<LogletType> types = {
      OnLogServers(loglets::kSequencerKind, loglets::NewSequencerKind, {}),
      Electing("paxos", loglets::NewPaxosKind, [] { return loglets::NewPaxosHostable(); }),
      Electing("raft", loglets::NewRaftKind, [] { return loglets::NewRaftHostable(); }),
      OnLogServers(kLedgerKind, loglets::NewLedgerKind, {.owned = true}),
      OnLogServers(kIsrKind, loglets::NewIsrKind, {.in_sync = true}),
      OnLogServers(kStripedKind, striped, {.pool = true})};
  types.front().host = [] { return loglets::NewSequencerHostable({}, Protocols()); };
  return types;
}

LogletType ProtocolType(const std::string& name, loglets::Quorum quorum) {
  auto make = [name, quorum](auto& env, auto& peers, auto options) {
    return loglets::NewRoutedKind(name, quorum, env, peers, options);
  };
  return OnLogServers(name, make, {.in_sync = quorum == loglets::Quorum::kAll}, name);
}

}  // namespace vlog::registry

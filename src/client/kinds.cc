#include "client/kinds.h"

#include "admin/cluster_services.h"
#include "registry/lookup.h"

namespace vlog::client {

bool IsNodeKind(const std::string& kind) { return registry::Find(kind) != nullptr; }

void RegisterKinds(env::Env& env, rpc::Peers& peers, std::vector<NodeId> nodes,
                   loglets::NodesInService in_service, loglets::LogletFactory* factory) {
  server::FillClusterServices(env, peers, in_service, &factory->services());
  const registry::ClientContext context{env, peers, std::move(nodes), std::move(in_service)};
  for (const registry::LogletType& type : registry::Types())
    factory->RegisterDefault(type.client(context));
  factory->services().learn_kind = [context](const std::string& name, const std::string& params) {
    const std::optional<registry::LogletType> type = registry::TypeOf(name, params);
    return type ? type->client(context) : nullptr;
  };
}

}  // namespace vlog::client

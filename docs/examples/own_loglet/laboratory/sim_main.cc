// The laboratory with the single kind: plays scenario files as vlog-sim does.
#include "sim/runner/sim_main.h"
#include "client/kinds.h"
#include "server/kinds.h"
#include "single_host.h"
#include "single_kind.h"
#include "single_wire.h"

namespace {

std::vector<std::unique_ptr<vlog::loglets::HostableKind>> HostableKinds() {
  auto kinds = vlog::server::HostableKinds();
  kinds.push_back(single::NewHostableKind());
  return kinds;
}

void RegisterKinds(vlog::env::Env& env, vlog::rpc::Peers& peers, std::vector<vlog::NodeId> nodes,
                   vlog::loglets::NodesInService in_service,
                   vlog::loglets::LogletFactory* factory) {
  vlog::client::RegisterKinds(env, peers, nodes, in_service, factory);
  factory->Register(single::NewLogletKind(env, peers, nodes, in_service));
}

}  // namespace

int main(int argc, char** argv) {
  vlog::testing::LabKinds kinds;
  kinds.hosted = HostableKinds;
  kinds.clients = RegisterKinds;
  // For `when seal reaches 1` and for drawings.
  kinds.messages = {{single::kHelloMethod, "hello"},   {single::kPrepareMethod, "prepare"},
                    {single::kAppendMethod, "append"}, {single::kTailMethod, "tail"},
                    {single::kReadMethod, "read"},     {single::kTrimMethod, "trim"},
                    {single::kSealMethod, "seal"}};
  return vlog::testing::SimMain(argc, argv, std::move(kinds));
}

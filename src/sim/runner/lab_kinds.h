// The kinds of loglets that an experiment may use, as nodes host them and as clients use them.
#ifndef VLOG_SIM_RUNNER_LAB_KINDS_H_
#define VLOG_SIM_RUNNER_LAB_KINDS_H_

#include <map>
#include <string>

#include "client/kinds.h"
#include "server/kinds.h"
#include "sim/world/node_world.h"

namespace vlog::testing {

struct Bucket;
struct SimMachine;
struct SimService;
class Workload;
struct WorkloadContext;
// By the name after `run`.
using Workloads = std::map<std::string, std::function<std::unique_ptr<Workload>(WorkloadContext)>>;
// All but kv.
Workloads BuiltInWorkloads();

// By default those of registry/registry.h.
struct LabKinds {
  NodeWorld::MakeKinds hosted = server::HostableKinds;
  NodeWorld::ClientKinds clients = client::RegisterKinds;
  // What the methods of other kinds are called, for `when MESSAGE reaches N` and for drawings.
  std::map<rpc::Method, std::string> messages = {};
  Workloads workloads = BuiltInWorkloads();
  std::function<keep::Driver(Bucket&)> archiver = {};  // see WithArchives() in simulate.h
  const SimMachine* machine = nullptr;                 // set by SimulateMachine()
  std::string loglet = {};                             // --loglet
  bool allow_stalls = false;                           // --allow-stalls
  bool allow_protocol_errors = false;                  // --allow-protocol-errors
  const SimService* service = nullptr;                 // set by SimulateService()
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_LAB_KINDS_H_

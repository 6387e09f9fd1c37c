// The loglet types that run on nodes: the built-in ones, and those that this program adds. Nodes,
// members, clients, backups, the programs of programs.h, the simulator and the contract suite all
// take their types from here.
//
// Thread rule: register at the start of main(), before anything else of the library runs.
#ifndef VLOG_REGISTRY_REGISTRY_H_
#define VLOG_REGISTRY_REGISTRY_H_

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>
#include "loglets/host.h"
#include "loglets/kind.h"
#include "loglets/replicator.h"

namespace vlog::registry {

// What the client's half of a type is made from. The Env and the peers outlive it.
struct ClientContext {
  env::Env& env;
  rpc::Peers& peers;
  std::vector<NodeId> nodes;           // those known now
  loglets::NodesInService in_service;  // null: all of `nodes`
};

// What holds for every loglet of a type. LogletKind::NeedsOf() describes a single one.
struct Traits {
  bool in_sync = false;  // all replicas acknowledge; see Needs::min_in_sync
  bool pool = false;     // the named nodes are a pool, of which each part takes some
  bool owned = false;    // a client may order the records, and commits without telling the nodes
  bool lists_parts = false;  // nodes hold no loglet of a segment but those in Needs::groups()
  // Without faults, each replica of an open loglet reaches its committed tail, as
  // KindHost::Loglets() shows. The simulator checks that.
  bool catches_up = false;
};

struct LogletType {
  // Up to 32 lower-case letters, digits, '-' and '_', beginning with a letter. Chains store it.
  std::string name;
  std::function<std::unique_ptr<loglets::LogletKind>(const ClientContext&)> client;
  // Null if the host of another type serves it.
  std::function<std::unique_ptr<loglets::HostableKind>()> host = {};
  // Optional: the names of its methods, for scenario files and diagrams.
  std::map<rpc::Method, std::string> messages = {};
  // Optional: the parameters of a new loglet on the first node of a restored cluster, in its first
  // incarnation. Without them a restored log continues on a sequencer segment.
  std::function<std::string(Replica)> restored_params = {};
  Traits traits = {};
};

// Both fail with kInvalidArgument if the name is invalid or taken, or a function is missing.
Status RegisterProtocol(const std::string& name, loglets::Quorum quorum,
                        loglets::NewReplicator make);
Status RegisterType(LogletType type);

// The built-in types, the default first, and then the added ones.
const std::deque<LogletType>& Types();
// Null if there is none of this name.
const LogletType* Find(const std::string& name);

}  // namespace vlog::registry

#endif  // VLOG_REGISTRY_REGISTRY_H_

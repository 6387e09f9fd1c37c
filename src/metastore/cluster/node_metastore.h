// The metastore of a process that votes: a node, or a client without a certificate.
//
// A cluster has one home for each chain. Attach writes the engine's id into the cluster's
// directory, and then the cluster's id into the engine's root. Detach closes the root, makes each
// register final on the engine together with its next acceptors, and clears the id. Any node that
// meets a final register continues it at the same version, so an interrupted detach blocks nothing.
#ifndef VLOG_METASTORE_CLUSTER_NODE_METASTORE_H_
#define VLOG_METASTORE_CLUSTER_NODE_METASTORE_H_

#include <functional>
#include <memory>

#include "metastore/paxos/paxos_metastore.h"

namespace vlog::metastore {

class EngineMetastore;
using ClusterMetastoreOptions = PaxosMetastoreOptions;

// What a node with engine.url adds. It outlives the metastore.
struct NodeEngine {
  EngineMetastore* chains = nullptr;
  std::function<std::map<NodeId, std::string>()> addresses;  // of the nodes
  // Whether a chain still has, or plans, a segment on the engine.
  std::function<bool(const std::string& chain)> uses_engine;
};

std::unique_ptr<ClusterMetastore> NewClusterMetastore(env::Env& env, rpc::Peers& peers,
                                                      ClusterMetastoreOptions options,
                                                      const NodeEngine* engine = nullptr);

}  // namespace vlog::metastore

#endif  // VLOG_METASTORE_CLUSTER_NODE_METASTORE_H_

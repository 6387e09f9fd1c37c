// A node's view of who belongs to its cluster, and where they listen.
#ifndef VLOG_SERVER_MEMBER_TABLE_H_
#define VLOG_SERVER_MEMBER_TABLE_H_

#include <map>
#include <string>

#include "admin/node_wire.h"
#include "metastore/paxos/acceptor_server.h"
#include "rpc/peers.h"

namespace vlog::server {

// Follows the newest log catalog that the node's own acceptor or any peer knows, so that nodes
// without a vote follow it too, and keeps the addresses in rpc::Peers current.
//
// A configured address always wins, with no fallback, because a cluster that has moved and a copy
// of it look the same. The catalog supplies the rest. A voter or founder that is in neither is
// found through the configuration of a peer.
//
// Thread rule: the Env's executor. Peers and acceptor outlive it.
class MemberTable {
 public:
  MemberTable(rpc::Peers& peers, const metastore::AcceptorServer& acceptor,
              std::map<NodeId, std::string> configured)
      : peers_(peers), acceptor_(acceptor), configured_(std::move(configured)) {}

  // Possibly old, never wrong. It has no voters until the node has joined.
  const Roster& roster();
  const std::map<NodeId, std::string>& configured() const { return configured_; }
  // Takes what a peer of this cluster has answered.
  void Hear(const Origin& origin);

 private:
  void Adopt(Roster roster);

  rpc::Peers& peers_;
  const metastore::AcceptorServer& acceptor_;
  const std::map<NodeId, std::string> configured_;
  Roster roster_;
  Version decoded_;  // of the acceptor's catalog
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_MEMBER_TABLE_H_

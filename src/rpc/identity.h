// Who this process is, as the first frame of each connection tells the peer.
#ifndef VLOG_RPC_IDENTITY_H_
#define VLOG_RPC_IDENTITY_H_

#include <memory>
#include <string>

#include "base/ids.h"
#include "base/protocol.h"
#include "rpc/disk_life.h"

namespace vlog::rpc {

struct Identity {
  ClusterId cluster;        // 0: not known yet; matches any
  NodeId node;              // 0: a client
  Incarnation incarnation;  // the node's boot number; 0: a client
  DiskId disk;              // 0: a client
  uint64_t instance = 0;    // random, one a process (Env::RandomId())
  std::string process;      // Env::ProcessName(), for messages
  Protocols protocols;      // that it speaks
  DiskPast past;            // of a node whose disk remembers its lives
  // What this node has written ends there in its journal, or at 1 while that is nothing; 0 or null
  // before it serves, and for others. The node keeps it up to date, and every new connection to a
  // node begins with it.
  std::shared_ptr<const uint64_t> reached;
  // Tells apart clusters that were bootstrapped separately with one ID. Null or 0: not known yet.
  // A node sets it when it joins, and it never changes after that.
  std::shared_ptr<const uint64_t> cluster_incarnation;
  std::string zone;  // node.zone
  // Of a connection beside the first to a node. It gives way at the connection limits.
  bool secondary = false;
  // The same object as `cluster_incarnation`, for a client that learns it from the first node that
  // knows it. Such a client sends other nodes nothing but discovery calls.
  std::shared_ptr<uint64_t> learned_incarnation = nullptr;
};

// The process of a node has not served yet, and will announce it when it does.
inline bool IsStarting(const Identity& who) {
  return who.past.begin > 0 && who.reached != nullptr && *who.reached == 0;
}

}  // namespace vlog::rpc

#endif  // VLOG_RPC_IDENTITY_H_

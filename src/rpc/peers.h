// One channel to each node, made when it is first asked for.
#ifndef VLOG_RPC_PEERS_H_
#define VLOG_RPC_PEERS_H_

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "rpc/channel.h"
#include "rpc/dispatcher.h"

namespace vlog::rpc {

class RemoteChannel;

struct PeersOptions {
  ChannelLimits limits;
  KeepAlive keep_alive;
};

// Calls to the node itself go straight to its dispatcher: no socket, but still asynchronous, in
// order, and by the same limits.
//
// Thread rule: the scheduler's executor. Env and dispatcher outlive it.
class Peers {
 public:
  // `local` is null for clients.
  Peers(env::Env& env, Identity identity, Dispatcher* local, PeersOptions options);
  ~Peers();

  // Where `node` listens. A changed address closes the connection to the old one; the channel stays
  // and makes another.
  void SetAddress(NodeId node, env::Address address);
  // The same for an address from the cluster; one that was given to SetAddress() stays.
  void LearnAddress(NodeId node, env::Address address);
  // As LearnAddress(), but only if there is no address yet or the last attempt there failed.
  void SuggestAddress(NodeId node, env::Address address);
  std::optional<env::Address> AddressOf(NodeId node) const;
  // Nodes that have left the cluster. Their addresses are forgotten, unless SetAddress() gave them.
  void SetRemoved(const std::vector<NodeId>& nodes);
  // The member table: this node and all that have an address, without the removed ones. Sorted.
  std::vector<NodeId> Nodes() const;
  // Channel::last_error(), without making a channel.
  Status LastErrorOf(NodeId node) const;
  // The disk that `node` has as the cluster's register says, whether or not it answers; 0: it was
  // not asked yet.
  void SetDisk(NodeId node, DiskId disk) { disks_[node] = disk; }
  DiskId DiskOf(NodeId node) const;
  // Never null. Calls to a node without an address fail with kUnavailable (kUnreachable) until it
  // gets one.
  std::shared_ptr<Channel> To(NodeId node);
  // The same for calls that need no order with others. While much is unanswered on a client's
  // connection they take one beside it: appends that wait for room on a disk must not hold up the
  // trim that makes it.
  std::shared_ptr<Channel> Beside(NodeId node);
  // Connects to `node`, and again whenever the connection is lost, although nobody calls: so that
  // its life or death is noticed. The node itself needs none.
  void KeepConnected(NodeId node);
  // Tells the nodes how far this one has got (Identity::reached).
  void TellReached();

  const Identity& identity() const { return identity_; }
  // For tests: channels that are kept.
  size_t channels() const { return channels_.size(); }
  // What was heard of the nodes, also by a server that was given this.
  PeerHealth& health() { return health_; }
  // The node is connected, and nothing was heard of it for much longer than usual. Only a hint whom
  // to ask last, or not to wait for.
  bool SeemsSilent(NodeId node) const;
  RoundTrip round_trip() const { return health_.round_trip(); }

 private:
  std::shared_ptr<RemoteChannel> NewRemote(NodeId node);
  RemoteChannel& RemoteTo(NodeId node);
  void MakeRoom();
  void Redirect(NodeId node, const env::Address& address);

  env::Env& env_;
  Identity identity_;
  PeersOptions options_;
  PeerHealth health_;
  std::map<NodeId, env::Address> addresses_;
  std::set<NodeId> configured_;  // by SetAddress()
  std::set<NodeId> removed_;
  std::map<NodeId, DiskId> disks_;
  std::map<NodeId, std::shared_ptr<RemoteChannel>> channels_;
  std::map<NodeId, std::shared_ptr<RemoteChannel>> beside_;  // of clients, made when needed
  std::shared_ptr<Channel> local_;                           // null for clients
};

// The short-cut by itself: a channel to a dispatcher of this process.
std::shared_ptr<Channel> NewLocalChannel(env::Env& env, Identity identity, Dispatcher& dispatcher,
                                         ChannelLimits limits);

}  // namespace vlog::rpc

#endif  // VLOG_RPC_PEERS_H_

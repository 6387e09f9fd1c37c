// Asks nodes about themselves and their cluster: for command lines and tests.
#ifndef VLOG_ADMIN_NODE_CLIENT_H_
#define VLOG_ADMIN_NODE_CLIENT_H_

#include <memory>
#include <string>
#include <vector>

#include "admin/node_status.h"
#include "rpc/peers.h"

namespace vlog::server {

// With the loglets of one log, of none for "", or with up to 100,000 for rpc::kAllLogs.
rpc::Call StatusCall(Instant deadline, const std::string& logs);
// Errors as rpc::Channel; kInvalidArgument: the node's version answers something else.
Task<StatusOr<NodeStatus>> AskStatus(std::shared_ptr<rpc::Channel> channel, Instant deadline,
                                     std::string logs = "");
Task<StatusOr<Members>> AskMembers(std::shared_ptr<rpc::Channel> channel, Instant deadline);

class MemberFollower;

// Finds a cluster by the address of any of its nodes, and follows its membership from then on.
//
// Thread rule: the Env's executor. The Env outlives it.
class NodeClient {
 public:
  // `cluster`: 0: whatever the first seed that answers belongs to.
  NodeClient(env::Env& env, std::vector<env::Address> seeds, ClusterId cluster = ClusterId());
  ~NodeClient();

  // Asks the seeds in turn, one more whenever those before it are silent, until one answers. From
  // then on peers() knows the nodes' addresses, and only nodes of that cluster are talked to.
  //   kUnavailable       none answers; the message says why, seed by seed
  //   kPermissionDenied  the same, and one of them because of a certificate
  //   kAborted           a seed answers that belongs to another cluster or speaks another version
  //   kInvalidArgument   there are no seeds
  Task<StatusOr<Members>> FindMembers(Instant deadline);

  // The status of one node. REQUIRES: FindMembers() was OK. Errors as AskStatus().
  Task<StatusOr<NodeStatus>> StatusOf(NodeId node, Instant deadline);

  // The members as they are known now. The four below REQUIRE: FindMembers() was OK.
  const Members& members() const;
  // Asks for them now, rather than within a minute or after the next failure.
  Task<void> Refresh();
  // Makes a node known to this client that has started at `address` and is not a member yet.
  Task<Status> Introduce(NodeId node, env::Address address);
  // `lost` is called once, with kDataLoss, if a majority of the voters turns out to be rolled back
  // or to belong to another incarnation of the cluster. No connection is made after that.
  void OnLost(std::function<void(const Status&)> lost);

  // For whatever else is asked of the cluster. REQUIRES: FindMembers() was OK.
  rpc::Peers& peers() { return *peers_; }

 private:
  rpc::Identity IdentityIn(ClusterId cluster);

  env::Env& env_;
  const std::vector<env::Address> seeds_;
  const ClusterId cluster_;
  std::unique_ptr<rpc::Peers> peers_;
  std::shared_ptr<MemberFollower> follower_;
};

}  // namespace vlog::server

#endif  // VLOG_ADMIN_NODE_CLIENT_H_

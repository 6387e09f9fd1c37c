// A node of a cluster inside the application, and the cluster's logs as a Store. Its wire and disk
// formats are vlogd's, so members and daemons mix and `vlog` operates both.
#ifndef VLOG_MEMBER_MEMBER_H_
#define VLOG_MEMBER_MEMBER_H_

#include <memory>
#include <string>

#include "client/cluster.h"
#include "client/cluster_admin.h"
#include "member/member_options.h"
#include "store/store.h"

namespace vlog {

// The node has a thread of its own, so a slow Apply() causes no failover. The library installs no
// signal handler. Close() and the destructor close the replicas, then the node.
class Member final : public Store {
 public:
  // Returns when the cluster serves. A new cluster needs all its nodes and later starts a majority;
  // meanwhile standard error says which ones are awaited.
  //   kInvalidArgument     a wrong option, or the directory of another node or cluster
  //   kNotFound            the directory is empty, and neither `init` nor `replace_disk` is set
  //   kAlreadyExists       `init` on a formatted directory, or the directory or address is in use
  //   kFailedPrecondition  the cluster knows another disk of this node, and needs `replace_disk`
  //   kUnavailable         the patience ran out
  //   kCancelled           MemberOptions::stop_token, or the cancellation of AwaitStart()
  static StatusOr<std::unique_ptr<Member>> Start(const MemberOptions& options);

  // Returns the failure of the node, such as a broken disk, or of a replica from OpenReplica() that
  // has stopped for another cause than kCauseProgramOutdated. OK: the member is being closed.
  Status Wait();

  // Start(), Wait() and Close() for coroutines, on any serial executor. The first two can be
  // cancelled. The member outlives its calls.
  static Task<StatusOr<std::unique_ptr<Member>>> AwaitStart(MemberOptions options);
  Task<Status> AwaitEnd();
  Task<Status> AwaitClose();
  // The cluster on `executor`, which must be serial, with this member's identity and permissions.
  // It reaches this node in memory. Close it before the member. Errors as Cluster::Connect().
  Task<StatusOr<std::unique_ptr<client::Cluster>>> Connect(boost::asio::any_io_executor executor);

  // See client/cluster_admin.h. With TLS, the changes of nodes need the `operate` permission.
  StatusOr<client::ClusterStatus> ReadStatus();
  StatusOr<client::Notes> AddNode(uint64_t node, const std::string& address = "");
  StatusOr<client::Notes> DrainNode(uint64_t node);
  StatusOr<client::Notes> RemoveNode(uint64_t node, bool allow_fewer_copies = false);
  StatusOr<client::Notes> SetReplication(const std::string& log,
                                         const client::Replication& replication);

  using Store::Store;
};

}  // namespace vlog

#endif  // VLOG_MEMBER_MEMBER_H_
